using System.Buffers.Binary;
using System.Diagnostics;
using System.Text;
using Coordination.Bench.Native;
using Coordination.Protocol;

namespace Coordination.Bench.Load;

/// <summary>One contender of a <see cref="LockContest"/>. It always waits for exactly one reply or watch event.</summary>
internal sealed class LockContender(WireSession session, string parent) : IDisposable
{
    private readonly byte[] _create = RequestFrames.Frame(
        OpCode.Create, new CreateRequest($"{parent}/n-", [], [.. Acl.Open], CreateMode.EphemeralSequential), Serial(Step.Creating));

    private readonly byte[] _list = RequestFrames.Frame(
        OpCode.GetChildren, new GetChildrenRequest(parent, Watch: false), Serial(Step.Listing));

    private string _name = "";
    private Step _step;
    private long _startedAt;

    private enum Step
    {
        None,
        Creating,
        Listing,
        Watching,
        Waiting,
        Deleting,
    }

    public int Descriptor => session.Descriptor;

    /// <summary>Joins the lock's queue.</summary>
    public void Begin()
    {
        _startedAt = Stopwatch.GetTimestamp();
        Ask(Step.Creating, _create);
    }

    /// <summary>Reads the available frames and performs the next step of the lock recipe.</summary>
    /// <param name="latency">Receives the time from joining the queue to acquiring the lock.</param>
    /// <param name="mayContinue">Whether to join the queue again after releasing the lock.</param>
    /// <returns>Whether this contender has finished.</returns>
    public bool React(LatencyHistogram latency, bool mayContinue)
    {
        session.Receive();
        while (session.TryTake(out ReadOnlySpan<byte> frame))
        {
            if (BinaryPrimitives.ReadInt32BigEndian(frame) == WellKnownXid.Notification)
            {
                if (_step == Step.Waiting)
                    Ask(Step.Listing, _list);
                continue;
            }

            if (Advance(frame, latency, mayContinue))
                return true;
        }

        return false;
    }

    public void Dispose() => session.Dispose();

    private static int Serial(Step step) => (int)step;

    private bool Advance(ReadOnlySpan<byte> frame, LatencyHistogram latency, bool mayContinue)
    {
        var reader = new JuteReader(frame);
        ErrorCode error = reader.Read<ReplyHeader>().Error;
        if (error != ErrorCode.Ok && !(_step == Step.Watching && error == ErrorCode.NoNode))
            throw new IOException($"{_step}: {error}.");

        switch (_step)
        {
            case Step.Creating:
                _name = reader.ReadStringOrEmpty();
                Ask(Step.Listing, _list);
                return false;
            case Step.Listing:
                CheckPosition(ref reader, latency);
                return false;
            case Step.Watching:
                if (error == ErrorCode.NoNode)
                    Ask(Step.Listing, _list);
                else
                    _step = Step.Waiting;
                return false;
            default:
                if (mayContinue)
                    Begin();
                return !mayContinue;
        }
    }

    /// <summary>If this contender is first in the queue, releases the lock immediately. Otherwise, watches its predecessor.</summary>
    private void CheckPosition(ref JuteReader reader, LatencyHistogram latency)
    {
        ReadOnlySpan<char> own = _name.AsSpan(parent.Length + 1);
        string? before = null;
        foreach (string name in reader.ReadStrings() ?? [])
        {
            if (own.SequenceCompareTo(name) > 0 && string.CompareOrdinal(name, before) > 0)
                before = name;
        }

        if (before is null)
        {
            latency.Record((long)Stopwatch.GetElapsedTime(_startedAt).TotalNanoseconds);
            Ask(Step.Deleting, RequestFrames.Frame(OpCode.Delete, new DeleteRequest(_name, -1), Serial(Step.Deleting)));
            return;
        }

        Ask(Step.Watching, RequestFrames.Frame(OpCode.Exists, new ExistsRequest($"{parent}/{before}", Watch: true), Serial(Step.Watching)));
    }

    private void Ask(Step step, byte[] request)
    {
        _step = step;
        session.Send(request);
    }
}
