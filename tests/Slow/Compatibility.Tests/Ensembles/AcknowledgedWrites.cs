using System.Globalization;
using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>
/// A client that pipelines creates through any available member, with at most <paramref name="window"/> requests in flight, and records the
/// zxid of each acknowledged write.
/// </summary>
internal sealed class AcknowledgedWrites(ProcessEnsemble ensemble, int number, int window)
{
    /// <summary>
    /// The number of digits reserved for the connection number. That number can grow by hundreds per round, because the client keeps
    /// reconnecting while a server rejects connections.
    /// </summary>
    private const int RunLength = 7;

    /// <summary>The number of rounds for which written znodes are kept. Keeping all of them would make each round slower.</summary>
    private const int RoundsKept = 3;

    private readonly Queue<(string Parent, List<(string Name, long Zxid)> Acknowledged)> _kept = new();
    private List<(string Name, long Zxid)> _acknowledged = [];
    private int _round;
    private int _connections;

    /// <summary>The number of acknowledged writes in all rounds.</summary>
    public int Total { get; private set; }

    private string Parent => $"/writes-{number}-{_round}";

    /// <summary>Starts a round, which writes under its own parent znode.</summary>
    public async Task BeginAsync(SteadySession session, int round)
    {
        if (_kept.Count == RoundsKept)
            await RemoveOldestAsync(session);
        _round = round;
        _kept.Enqueue((Parent, _acknowledged = []));
        await session.HaveAsync(Parent);
    }

    public async Task RunAsync(CancellationToken enough)
    {
        while (!enough.IsCancellationRequested)
        {
            MemberProcess member = ensemble.Members[(number + _connections++) % ensemble.Members.Count];
            if (!member.Running.IsCompleted)
            {
                Task another = Task.WhenAny(ensemble.Members.Select(static one => one.Running)).WaitAsync(enough);
                await another.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                continue;
            }

            try
            {
                using RawClient client = await RawClient.ConnectAsync(member.Endpoint, 5_000).WaitAsync(TimeSpan.FromSeconds(2), CancellationToken.None);
                await WriteAsync(client, enough);
                await client.CallAsync(OpCode.CloseSession, default(EmptyRecord)).WaitAsync(TimeSpan.FromSeconds(2), CancellationToken.None);
            }
            catch (Exception e) when (e is SocketException or IOException or TimeoutException or OperationCanceledException or ObjectDisposedException)
            {
                // The requests in flight have an unknown outcome. Wait before reconnecting, or a tight loop of rejected connections would
                // take the CPU that the election needs.
                await Task.Delay(5, CancellationToken.None);
            }
        }
    }

    /// <summary>
    /// Asserts that every acknowledged znode exists with its data and zxid, and that each connection's writes have no gap.
    /// </summary>
    /// <returns>The path and zxid of every znode.</returns>
    public async Task<IEnumerable<string>> VerifyAsync(RawClient client, string where)
    {
        string[] names = await EnsembleInspector.ChildrenAsync(client, Parent);
        string[] paths = Array.ConvertAll(names, name => $"{Parent}/{name}");
        List<GetDataResponse> znodes = await EnsembleInspector.ReadAsync(client, paths);
        foreach ((string path, GetDataResponse znode) in paths.Zip(znodes))
            Assert.True(
                znode.Data.AsSpan().SequenceEqual(EnsembleInspector.DataOf(path)), $"{where}: {path} does not have the data that was written");
        Dictionary<string, long> there = names.Zip(znodes).ToDictionary(static pair => pair.First, static pair => pair.Second.Stat.Czxid, StringComparer.Ordinal);
        foreach ((string name, long zxid) in _acknowledged)
        {
            // The failure message contains the output of all members, so it is built only on failure.
            if (!there.TryGetValue(name, out long czxid) || czxid != zxid)
                Assert.Fail($"{where}: {Parent}/{name} was acknowledged as {zxid:x}, is {(czxid == 0 ? "missing" : $"{czxid:x}")}\n{ensemble}");
        }

        foreach (IGrouping<string, string> run in names.GroupBy(static name => name[..RunLength]))
            Assert.Equal(Enumerable.Range(0, run.Count()).Select(i => $"{run.Key}-{i:D6}"), run);
        return there.Select(entry => $"{Parent}/{entry.Key} {entry.Value:x}");
    }

    /// <summary>Asserts that the oldest round's writes still exist, and then deletes them.</summary>
    private async Task RemoveOldestAsync(SteadySession session)
    {
        (string parent, List<(string Name, long Zxid)> acknowledged) = _kept.Dequeue();
        RawReply listed = await session.InsistAsync(OpCode.GetChildren, new GetChildrenRequest(parent, Watch: false));
        IReadOnlyList<string> names = listed.As<GetChildrenResponse>().Children!;
        Assert.Empty(acknowledged.Select(static write => write.Name).Except(names, StringComparer.Ordinal));
        foreach (string[] some in names.Chunk(500))
            await session.InsistAsync(OpCode.Multi, new MultiRequest(Array.ConvertAll(some, name => new MultiOperation(OpCode.Delete, $"{parent}/{name}"))));
    }

    private async Task WriteAsync(RawClient client, CancellationToken enough)
    {
        int run = _connections;
        for (int sent = 0, answered = 0; ;)
        {
            bool hasEnded = enough.IsCancellationRequested;
            if (hasEnded && sent == answered)
                return;

            if (!hasEnded && sent - answered < window)
            {
                await client.SendAsync(OpCode.Create, EnsembleInspector.Create($"{Parent}/{Name(run, sent++)}"));
                continue;
            }

            RawReply reply = await client.ReadReplyAsync().WaitAsync(TimeSpan.FromSeconds(2), CancellationToken.None)
                ?? throw new IOException("The server closed the connection.");
            Assert.Equal(ErrorCode.Ok, reply.Header.Error);
            Assert.Equal($"{Parent}/{Name(run, answered)}", reply.As<CreateResponse>().Path);
            _acknowledged.Add((Name(run, answered++), reply.Header.Zxid));
            Total++;
        }
    }

    private static string Name(int run, int sent) => $"{run.ToString($"D{RunLength}", CultureInfo.InvariantCulture)}-{sent:D6}";
}
