using Coordination.Server.Consensus;
using Coordination.Server.Network;

namespace Coordination.Server.Runtime.Peers;

/// <summary>The I/O state of a connection to another member. Times are monotonic milliseconds.</summary>
internal sealed class ConnectedPeer
{
    /// <summary>The minimum average rate at which a learner must read a transfer, after the first <c>initLimit</c>.</summary>
    private const long MinBytesPerSecond = 64 << 10;

    /// <summary>Takes ownership of <paramref name="connection"/>.</summary>
    public ConnectedPeer(ClientConnection connection, long id, bool isIncoming, long now, bool isForObservers = false)
    {
        Connection = connection;
        Link = new PeerLink(id, isIncoming, isForObservers) { Owner = this };
        ArrivedAt = ProgressAt = now;
        connection.Owner = this;
    }

    public ClientConnection Connection { get; }

    /// <summary>The consensus core's state for this connection.</summary>
    public PeerLink Link { get; }

    public long ArrivedAt { get; }

    public bool HasReceivedPacket { get; set; }

    public SnapshotReceiver? Receiver { get; set; }

    /// <summary>Skips the excess auth identities of a forwarded request. Null while normal packets are being read.</summary>
    public IdentityScanner? Identities { get; set; }

    /// <summary>The history or snapshot that is being sent.</summary>
    public IPeerTransfer? Transfer { get; set; }

    /// <summary>When the outgoing transfer or the incoming snapshot last made progress.</summary>
    public long ProgressAt { get; set; }

    public long TransferBegunAt { get; set; }

    /// <summary>The bytes of the transfer that were passed to the connection.</summary>
    public long TransferBytes { get; set; }

    public CatchUpPace Pace { get; } = new();

    /// <summary>Whether reading is paused because the snapshot loader is behind.</summary>
    public bool IsStalled { get; set; }

    /// <summary>The deadline at which a connection that is still closing is aborted.</summary>
    public long CloseBy { get; set; } = long.MaxValue;

    /// <summary>Whether the connection closes once its output is sent. Nothing more is read.</summary>
    public bool IsClosing { get; set; }

    public bool IsClosed { get; set; }

    /// <summary>Checks the timeouts for connecting, transferring and closing. The consensus core checks all other timeouts.</summary>
    /// <param name="limit"><c>initLimit</c> in milliseconds.</param>
    /// <returns>The reason to disconnect the peer, or null.</returns>
    public string? FindTimeout(long now, long limit)
    {
        if (now >= CloseBy)
            return "it did not read the remaining data in time";
        if (Link is { IsIncoming: true, Learner: null } && now - ArrivedAt > limit)
            return Invariant($"it did not identify itself within {limit} ms");
        if (Transfer is not null && Connection.IsSending && now - ProgressAt > limit)
            return Invariant($"it has read no synchronization data for {limit} ms");

        // The consensus core has no timeout for receiving a snapshot, so without this check it would wait forever for a dead leader.
        if (Receiver is { HasAll: false } && !IsStalled && now - ProgressAt > limit)
            return Invariant($"no snapshot data has arrived from it for {limit} ms");

        // Disconnect a slow learner: the tree supports one snapshot at a time, so it blocks other learners and this server's own snapshots.
        if (Transfer is not null && Connection.IsSending && TransferBytes < MinBytesPerSecond * (now - TransferBegunAt - limit) / 1000)
            return Invariant($"it read only {TransferBytes} bytes of synchronization data in {now - TransferBegunAt} ms ")
                + "while other members are waiting to synchronize";
        return null;
    }

    public override string ToString() => Link.Sid < 0 ? $"{Connection.RemoteAddress}" : $"server {Link.Sid} at {Connection.RemoteAddress}";
}
