using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>
/// A session that moves to the next member whenever its connection breaks or its server stalls. It resends a request only if the caller
/// asks for retries. <paramref name="timeout"/> is the session timeout in milliseconds.
/// </summary>
internal sealed class SteadySession(ProcessEnsemble ensemble, int timeout) : IDisposable
{
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(3);
    private RawClient? _client;
    private static int _created;

    // Spreads new sessions across the members, round-robin.
    private int _next = Interlocked.Increment(ref _created);

    /// <summary>The session ID, or 0 before the first connection.</summary>
    public long Id { get; private set; }

    public long LastSeen { get; private set; }

    /// <summary>Called for each watch notification.</summary>
    public Action<WatcherEvent>? Fired { get; set; }

    /// <summary>Returns the watches to restore on a new connection.</summary>
    public Func<SetWatches?>? Watches { get; set; }

    private byte[] Password { get; set; } = new byte[16];

    /// <summary>Sends a request once.</summary>
    /// <exception cref="IOException">The connection broke, so the outcome is unknown.</exception>
    public async Task<RawReply> CallAsync<TRequest>(OpCode operation, TRequest request)
        where TRequest : IJuteRecord<TRequest>
    {
        RawClient client = _client ?? await ConnectAsync();
        try
        {
            int xid = await client.SendAsync(operation, request);
            return await ReadResponseAsync(client, xid);
        }
        catch (Exception e) when (IsLoss(e))
        {
            Drop();
            throw new IOException($"{operation}: {e.Message}", e);
        }
    }

    /// <summary>Pings the session, on a new connection if necessary.</summary>
    public async Task StayAsync()
    {
        try
        {
            await CallAsync(OpCode.Ping, default(EmptyRecord));
        }
        catch (IOException)
        {
            // The next call connects to another member.
        }
    }

    /// <summary>Resends a request until it gets a response. Use it only for requests that are safe to apply twice.</summary>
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
                // Retries on another member.
            }
        }
    }

    /// <summary>Creates a znode with retries. An existing znode counts as created by an attempt whose response was lost.</summary>
    /// <exception cref="SessionEndedException">The session ended before the znode was created.</exception>
    public async Task HaveAsync(string path, CreateMode mode = CreateMode.Persistent)
    {
        RawReply reply = await InsistAsync(OpCode.Create, new CreateRequest(path, [], Acl.Open, mode));
        if (reply.Header.Error == ErrorCode.SessionExpired)
            throw new SessionEndedException($"Session 0x{Id:x} ended before {path} was created.\n{ensemble}");
        Assert.True(reply.Header.Error is ErrorCode.Ok or ErrorCode.NodeExists, $"create {path}: {reply.Header.Error}");
    }

    /// <summary>Closes the session with retries. An earlier attempt may have closed it even though the response was lost.</summary>
    public async Task EndAsync()
    {
        try
        {
            RawReply reply = await InsistAsync(OpCode.CloseSession, default(EmptyRecord));
            Assert.Equal(ErrorCode.Ok, reply.Header.Error);
        }
        catch (SessionEndedException)
        {
            // The session is already closed.
        }
    }

    /// <summary>Closes the connection without closing the session.</summary>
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
                throw new InvalidOperationException($"No member accepts session 0x{Id:x}.\n{ensemble}");

            MemberProcess member = ensemble.Members[_next++ % ensemble.Members.Count];
            RawClient? client = null;
            try
            {
                if (!member.IsRunning || member.IsPaused)
                    throw new IOException("The member is not running.");
                client = await RawClient.DialAsync(member.Endpoint).WaitAsync(ResponseTimeout);
                ConnectResponse session = await client.HandshakeAsync(new ConnectRequest(0, LastSeen, timeout, Id, Password, false)).WaitAsync(ResponseTimeout);
                if (session.SessionId == 0)
                    throw new SessionEndedException($"Session 0x{Id:x} has ended at server {member.Id}.\n{ensemble}");

                (Id, Password) = (session.SessionId, session.Password!);
                if (Watches?.Invoke() is { } watches)
                    await ReadResponseAsync(client, await client.SendAsync(OpCode.SetWatches, watches with { RelativeZxid = LastSeen }));
                return _client = client;
            }
            catch (Exception e) when (IsLoss(e))
            {
                client?.Dispose();
                await Task.Delay(20, CancellationToken.None);
            }
        }
    }

    private async Task<RawReply> ReadResponseAsync(RawClient client, int xid)
    {
        while (true)
        {
            RawReply reply = await client.ReadReplyAsync().WaitAsync(ResponseTimeout)
                ?? throw new IOException("The server closed the connection.");
            if (reply.Header.Zxid > LastSeen)
                LastSeen = reply.Header.Zxid;
            if (reply.Header.Xid == xid)
                return reply;
            if (reply.Header.Xid == WellKnownXid.Notification)
                Fired?.Invoke(reply.As<WatcherEvent>());
        }
    }
}

internal sealed class SessionEndedException(string message) : InvalidOperationException(message);
