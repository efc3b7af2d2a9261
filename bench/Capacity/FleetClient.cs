using System.Net;
using Coordination.Bench.Load;
using Coordination.Bench.Native;
using Coordination.Protocol;

namespace Coordination.Bench.Capacity;

/// <summary>
/// One application instance: a session that holds an ephemeral registration, watches the configuration and sends pings. After a
/// disconnection it tries the next server at once, and then after random delays that double up to one second.
/// </summary>
internal sealed class FleetClient(int number, IReadOnlyList<IPEndPoint> servers, Epoll epoll)
{
    public const string Registry = "/services";
    public const string Configuration = "/config";
    public const int TimeoutMilliseconds = 10_000;

    private const int SyncXid = 2;
    private static readonly byte[] Ping = RequestFrames.Frame(OpCode.Ping, default(EmptyRecord), WellKnownXid.Ping);
    private static readonly byte[] Sync = RequestFrames.Frame(OpCode.Sync, new SyncRequest("/"), SyncXid);
    private static readonly byte[] Watch = RequestFrames.Frame(OpCode.GetData, new GetDataRequest(Configuration, Watch: true), 1);

    private WireSession? _connection;
    private (long Id, byte[] Password) _session = (0, new byte[16]);
    private bool _isConnected;
    private long _zxid;
    private long _dueAt;
    private int _attempts;
    private int _failures;

    /// <summary>Whether a sync has succeeded on the current connection since the last <see cref="Reconfirm"/>.</summary>
    public bool IsConfirmed { get; private set; }

    public bool HasSeenChange { get; private set; }

    public bool IsExpired { get; private set; }

    /// <summary>Connects or sends a ping if either is due. Returns false if nothing was due.</summary>
    public bool Tick(long now)
    {
        if (now < _dueAt || IsExpired)
            return false;
        _dueAt = now + (TimeoutMilliseconds / 3);
        Guard(_connection is null ? Connect : () => Send(Ping));
        return true;
    }

    /// <summary>Sends a sync, which succeeds only if the ensemble has a leader.</summary>
    public void Reconfirm()
    {
        IsConfirmed = false;
        Guard(() => Send(Sync));
    }

    public void Receive() => Guard(() =>
    {
        _connection!.Receive();
        while (_connection is not null && _connection.TryTake(out ReadOnlySpan<byte> frame))
        {
            if (_isConnected)
                OnReply(new JuteReader(frame).Read<ReplyHeader>());
            else
                OnHandshake(new JuteReader(frame).Read<ConnectResponse>());
        }
    });

    public void Disconnect()
    {
        _connection?.Disconnect();
        (_connection, _isConnected, IsConfirmed) = (null, false, false);
    }

    private void Connect()
    {
        byte[] handshake = RequestFrames.Handshake(TimeoutMilliseconds, _session.Id, _session.Password);
        _connection = WireSession.Connect(servers[(number + _attempts++) % servers.Count], handshake);
        epoll.Watch(_connection.Descriptor, number);
    }

    private void Send(byte[] frames)
    {
        if (_isConnected)
            _connection!.Send(frames);
    }

    private void OnHandshake(ConnectResponse response)
    {
        if (response.TimeoutMilliseconds <= 0)
        {
            IsExpired = true;
            Disconnect();
            return;
        }

        byte[] requests = _session.Id == 0
            ? [.. RequestFrames.Frame(OpCode.Create, new CreateRequest($"{Registry}/{number}", new byte[100], [.. Acl.Open], CreateMode.Ephemeral), 1), .. Watch]
            : RequestFrames.Frame(OpCode.SetWatches, new SetWatches(_zxid, [Configuration], [], []), WellKnownXid.SetWatches);
        (_session, _isConnected, _failures) = ((response.SessionId, response.Password!), true, 0);
        Send([.. requests, .. Sync]);
    }

    private void OnReply(ReplyHeader header)
    {
        if (header.Error != ErrorCode.Ok)
            throw new IOException($"The server returned {header.Error}.");
        _zxid = Math.Max(_zxid, header.Zxid);
        IsConfirmed |= header.Xid == SyncXid;
        HasSeenChange |= header.Xid == WellKnownXid.Notification;
    }

    private void Guard(Action action)
    {
        try
        {
            action();
        }
        catch (IOException)
        {
            Disconnect();
            _dueAt = Environment.TickCount64 + (_failures == 0 ? 0 : Random.Shared.Next(Math.Min(1000, 50 << _failures)));
            _failures = Math.Min(_failures + 1, 5);
        }
    }
}
