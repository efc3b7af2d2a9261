using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Server.Tests.Histories;

/// <summary>
/// A client that runs random operations one at a time and records them. It moves to another server after a disconnect or timeout, and keeps
/// its session if it can.
/// </summary>
internal sealed class HistoryClient(int number, int seed, IReadOnlyList<EmbeddedMember> members, Action<HistoryOperation> done)
{
    /// <summary>The number of registers (znodes). A multi changes a pair of them: 0 and 1, 2 and 3, and so on.</summary>
    public const int Registers = 16;

    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(2);

    private readonly Random _random = new(seed);
    private readonly int[] _versions = new int[Registers];
    private RawClient? _connection;
    private long _session;
    private byte[]? _password;
    private int _xid;
    private long _seen;
    private long _lastValue;

    /// <summary>The number of times that the client has resumed its session on a new connection.</summary>
    public int Moves { get; private set; }

    public static string PathOf(int register) => $"/r{register}";

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (!cancellationToken.IsCancellationRequested)
        {
            if (_connection is null && !await TryConnectAsync())
                continue;

            if (_random.Next(100) < 28)
                await ReadAsync(_random.Next(Registers), isSynced: _random.Next(2) == 0);
            else
                await WriteAsync(NextSteps());

            // Without this delay, a fast machine would finish before the first fault.
            await Task.Delay(_random.Next(6), CancellationToken.None);
        }

        _connection?.Dispose();
    }

    private Step[] NextSteps()
    {
        int register = _random.Next(Registers);
        int what = _random.Next(100);
        if (what < 18)
            return [NextStep(StepKind.Set, register & ~1), NextStep(StepKind.Set, register | 1)];
        return [NextStep(what < 34 ? StepKind.Create : what < 42 ? StepKind.Delete : StepKind.Set, register)];
    }

    private Step NextStep(StepKind kind, int register)
    {
        int expected = kind != StepKind.Create && _random.Next(3) == 0 ? Math.Max(0, _versions[register]) : -1;
        return new Step(kind, register, ((long)(number + 1) << 32) + ++_lastValue, expected);
    }

    private async Task<bool> TryConnectAsync()
    {
        EmbeddedMember member = members[_random.Next(members.Count)];
        try
        {
            Task<RawClient> connecting = RawClient.ConnectAsync(IPEndPoint.Parse(member.ConnectionString), 15_000, _session, _password, _seen);
            RawClient connection = await connecting.WaitAsync(ResponseTimeout);
            if (connection.Session.SessionId == 0)
            {
                // The session has expired, so the next handshake opens a new one.
                (_session, _password) = (0, null);
                connection.Dispose();
                return false;
            }

            if (connection.Session.SessionId == _session)
                Moves++;
            else
                _xid = 0;
            connection.LastXid = _xid;
            (_connection, _session, _password) = (connection, connection.Session.SessionId, connection.Session.Password);
            return true;
        }
        catch (Exception e) when (IsOrdinary(e))
        {
            await Task.Delay(10);
            return false;
        }
    }

    private async Task WriteAsync(Step[] steps)
    {
        var operation = new HistoryOperation(number, steps) { Session = _session, Xid = ++_xid, SeenBefore = _seen, Called = Stopwatch.GetTimestamp() };
        try
        {
            RawReply reply = await SendAsync(steps).WaitAsync(ResponseTimeout);
            long returned = Stopwatch.GetTimestamp();
            (ErrorCode error, int[] versions) = Outcome(steps, reply);
            for (int i = 0; i < versions.Length; i++)
                _versions[steps[i].Register] = versions[i];
            See(reply);
            done(operation with { Returned = returned, Zxid = reply.Header.Zxid, Error = error, Versions = versions });
        }
        catch (Exception e) when (IsOrdinary(e))
        {
            done(operation);
            Disconnect();
        }
    }

    private Task<RawReply> SendAsync(Step[] steps)
    {
        if (steps.Length > 1)
            return _connection!.CallAsync(OpCode.Multi, new MultiRequest([.. steps.Select(static step => ToOperation(step))]));

        Step step = steps[0];
        return step.Kind switch
        {
            StepKind.Create => _connection!.CallAsync(OpCode.Create2, new CreateRequest(PathOf(step.Register), Bytes(step), Acl.Open, CreateMode.Persistent)),
            StepKind.Set => _connection!.CallAsync(OpCode.SetData, new SetDataRequest(PathOf(step.Register), Bytes(step), step.Expected)),
            _ => _connection!.CallAsync(OpCode.Delete, new DeleteRequest(PathOf(step.Register), step.Expected)),
        };
    }

    private static MultiOperation ToOperation(in Step step) =>
        new(OpCode.SetData, PathOf(step.Register), Bytes(step), Version: step.Expected);

    private static (ErrorCode Error, int[] Versions) Outcome(Step[] steps, RawReply reply)
    {
        if (steps.Length > 1 && reply.Body.Length > 0)
        {
            IReadOnlyList<MultiResult> results = reply.As<MultiResponse>().Results;
            ErrorCode error = results.Select(static result => result.Error)
                .FirstOrDefault(static code => code is not (ErrorCode.Ok or ErrorCode.RuntimeInconsistency));
            return error != ErrorCode.Ok ? (error, []) : (ErrorCode.Ok, [.. results.Select(static result => result.Stat.Version)]);
        }

        if (reply.Header.Error != ErrorCode.Ok)
            return (reply.Header.Error, []);
        return (ErrorCode.Ok, steps[0].Kind switch
        {
            StepKind.Create => [reply.As<Create2Response>().Stat.Version],
            StepKind.Set => [reply.As<SetDataResponse>().Stat.Version],
            _ => [-1],
        });
    }

    private async Task ReadAsync(int register, bool isSynced)
    {
        var operation = new HistoryOperation(number, null)
        {
            Register = register,
            IsSynced = isSynced,
            Session = _session,
            SeenBefore = _seen,
            Called = Stopwatch.GetTimestamp(),
        };
        try
        {
            if (isSynced)
            {
                _xid++;
                RawReply synced = await _connection!.CallAsync(OpCode.Sync, new SyncRequest(PathOf(register))).WaitAsync(ResponseTimeout);
                if (synced.Header.Error != ErrorCode.Ok)
                    throw new IOException($"sync: {synced.Header.Error}");
            }

            _xid++;
            RawReply reply = await _connection!.CallAsync(OpCode.GetData, new GetDataRequest(PathOf(register), false)).WaitAsync(ResponseTimeout);
            long returned = Stopwatch.GetTimestamp();
            See(reply);
            operation = operation with { Returned = returned, Zxid = reply.Header.Zxid, Error = reply.Header.Error };
            if (reply.Header.Error == ErrorCode.Ok)
            {
                GetDataResponse read = reply.As<GetDataResponse>();
                _versions[register] = read.Stat.Version;
                operation = operation with { Value = long.Parse(Encoding.ASCII.GetString(read.Data!), CultureInfo.InvariantCulture), Versions = [read.Stat.Version] };
            }

            done(operation);
        }
        catch (Exception e) when (IsOrdinary(e))
        {
            // A read without a reply does not constrain the history.
            Disconnect();
        }
    }

    private void See(RawReply reply) => _seen = Math.Max(_seen, reply.Header.Zxid);

    private void Disconnect()
    {
        _connection?.Dispose();
        _connection = null;
    }

    private static byte[] Bytes(in Step step) => Encoding.ASCII.GetBytes(step.Value.ToString(CultureInfo.InvariantCulture));

    private static bool IsOrdinary(Exception e) =>
        e is IOException or SocketException or TimeoutException or OperationCanceledException or ObjectDisposedException;
}
