using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>
/// One session over whatever member lets it in: when a connection breaks, or its server stands still, the next member is tried with the same
/// session. Nothing is ever asked again by itself.
/// </summary>
/// <param name="ensemble">The members.</param>
/// <param name="timeout">The session timeout in milliseconds.</param>
internal sealed class SteadySession(ProgramEnsemble ensemble, int timeout) : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);
    private RawClient? _client;
    private static int _created;

    // Successive sessions begin at different members.
    private int _next = Interlocked.Increment(ref _created);

    /// <summary>The session's number; 0 before the first connection.</summary>
    public long Id { get; private set; }

    /// <summary>The last transaction it has seen.</summary>
    public long LastSeen { get; private set; }

    /// <summary>Hears of watches that have fired.</summary>
    public Action<WatcherEvent>? Fired { get; set; }

    /// <summary>What is sent again over a new connection.</summary>
    public Func<SetWatches?>? Watches { get; set; }

    private byte[] Password { get; set; } = new byte[16];

    /// <summary>Asks once.</summary>
    /// <exception cref="IOException">The connection broke, and nobody knows what became of the request.</exception>
    public async Task<RawReply> CallAsync<TRequest>(OpCode operation, TRequest request)
        where TRequest : IJuteRecord<TRequest>
    {
        RawClient client = _client ?? await ConnectAsync();
        try
        {
            int xid = await client.SendAsync(operation, request);
            return await AnswerAsync(client, xid);
        }
        catch (Exception e) when (IsLoss(e))
        {
            Drop();
            throw new IOException($"{operation}: {e.Message}", e);
        }
    }

    /// <summary>Shows that the session lives, on a new connection if need be.</summary>
    public async Task StayAsync()
    {
        try
        {
            await CallAsync(OpCode.Ping, default(EmptyRecord));
        }
        catch (IOException)
        {
            // The next call goes elsewhere.
        }
    }

    /// <summary>Asks until there is an answer; of meaning for what may be carried out twice.</summary>
    public async Task<RawReply> InsistAsync<TRequest>(OpCode operation, TRequest request)
        where TRequest : IJuteRecord<TRequest>
    {
        using CancellationTokenSource limit = new(Hang.Limit);
        while (true)
        {
            try
            {
                return await CallAsync(operation, request);
            }
            catch (IOException e) when (limit.IsCancellationRequested)
            {
                throw new IOException($"{e.Message}\n{ensemble}", e);
            }
            catch (IOException)
            {
                // Another member.
            }
        }
    }

    /// <summary>Has a znode: if an answer is lost, what is there already is its own.</summary>
    /// <exception cref="SessionEndedException">The session did not last for that.</exception>
    public async Task HaveAsync(string path, CreateMode mode = CreateMode.Persistent)
    {
        RawReply reply = await InsistAsync(OpCode.Create, new CreateRequest(path, [], Acl.Open, mode));
        if (reply.Header.Error == ErrorCode.SessionExpired)
            throw new SessionEndedException($"Session 0x{Id:x} has ended before {path} was there.\n{ensemble}");
        Assert.True(reply.Header.Error is ErrorCode.Ok or ErrorCode.NodeExists, $"create {path}: {reply.Header.Error}");
    }

    /// <summary>Ends the session, which an attempt may have done whose answer was lost.</summary>
    public async Task EndAsync()
    {
        try
        {
            RawReply reply = await InsistAsync(OpCode.CloseSession, default(EmptyRecord));
            Assert.Equal(ErrorCode.Ok, reply.Header.Error);
        }
        catch (SessionEndedException)
        {
            // That is all that was wanted.
        }
    }

    /// <summary>Ends the connection and leaves the session to its timeout.</summary>
    public void Drop()
    {
        _client?.Dispose();
        _client = null;
    }

    /// <inheritdoc/>
    public void Dispose() => Drop();

    private static bool IsLoss(Exception e) => e is SocketException or IOException or TimeoutException or OperationCanceledException or ObjectDisposedException;

    private async Task<RawClient> ConnectAsync()
    {
        using CancellationTokenSource limit = new(Hang.Limit);
        while (true)
        {
            if (limit.IsCancellationRequested)
                throw new InvalidOperationException($"No member lets session 0x{Id:x} in.\n{ensemble}");

            ProgramMember member = ensemble.Members[_next++ % ensemble.Members.Count];
            RawClient? client = null;
            try
            {
                if (!member.IsRunning || member.IsPaused)
                    throw new IOException("It does not run.");
                client = await RawClient.DialAsync(member.Endpoint).WaitAsync(Patience);
                ConnectResponse session = await client.HandshakeAsync(new ConnectRequest(0, LastSeen, timeout, Id, Password, false)).WaitAsync(Patience);
                if (session.SessionId == 0)
                    throw new SessionEndedException($"Session 0x{Id:x} has ended at server {member.Id}.\n{ensemble}");

                (Id, Password) = (session.SessionId, session.Password!);
                if (Watches?.Invoke() is { } watches)
                    await AnswerAsync(client, await client.SendAsync(OpCode.SetWatches, watches with { RelativeZxid = LastSeen }));
                return _client = client;
            }
            catch (Exception e) when (IsLoss(e))
            {
                client?.Dispose();
                await Task.Delay(20, CancellationToken.None);
            }
        }
    }

    private async Task<RawReply> AnswerAsync(RawClient client, int xid)
    {
        while (true)
        {
            RawReply reply = await client.ReadReplyAsync().WaitAsync(Patience) ?? throw new IOException("The server closed.");
            if (reply.Header.Zxid > LastSeen)
                LastSeen = reply.Header.Zxid;
            if (reply.Header.Xid == xid)
                return reply;
            if (reply.Header.Xid == WellKnownXid.Notification)
                Fired?.Invoke(reply.As<WatcherEvent>());
        }
    }
}

/// <summary>There is no such session any more.</summary>
/// <param name="message">Which, and who says so.</param>
internal sealed class SessionEndedException(string message) : InvalidOperationException(message);
