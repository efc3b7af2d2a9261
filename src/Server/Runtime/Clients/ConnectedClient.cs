using Coordination.Server.Network;
using Coordination.Server.Replication;

namespace Coordination.Server.Runtime.Clients;

/// <summary>The runtime's state for one client connection. Only the event loop uses it. Times are monotonic milliseconds.</summary>
internal sealed class ConnectedClient
{
    public ConnectedClient(ClientConnection connection, long id, long acceptedAt)
    {
        Connection = connection;
        AcceptedAt = acceptedAt;
        Link = new ClientLink(id, connection.RemoteAddress) { Owner = this };
        Sessionless = new LinkedListNode<ConnectedClient>(this);
        connection.Owner = this;
    }

    /// <summary>The connection's node in the list of handshake deadlines.</summary>
    public LinkedListNode<ConnectedClient> Sessionless { get; }

    public ClientConnection Connection { get; }

    /// <summary>The replica's state for the connection.</summary>
    public ClientLink Link { get; }

    public long AcceptedAt { get; }

    /// <summary>Whether the connection is registered with the replica. Always false after a four-letter command.</summary>
    public bool IsAttached { get; set; }

    public bool SentHandshake { get; set; }

    /// <summary>Whether reading is paused by <see cref="Backpressure"/>.</summary>
    public bool IsStalled { get; set; }

    /// <summary>Whether the connection closes once its output is sent. No more frames are read from it.</summary>
    public bool IsClosing { get; set; }

    /// <summary>Whether the connection is closed. Queues that still hold it skip it.</summary>
    public bool IsClosed { get; set; }

    /// <summary>The event loop iteration for which <see cref="WaitingReadsBudget"/> was created.</summary>
    public long WaitingReadsIteration { get; set; }

    /// <summary>How much more work this event loop iteration may spend on reads that were queued after this client's writes.</summary>
    public IterationBudget WaitingReadsBudget;

    /// <summary>The bytes of the client's large requests that <see cref="AdmissionControl"/> counts as in flight.</summary>
    public long LargeBytes { get; set; }

    /// <summary>Whether the client's next request is waiting in the <see cref="LargeReadQueue"/>.</summary>
    public bool AwaitsLargeRead { get; set; }

    /// <summary>The bytes that the client's next request is waiting to reserve from the <see cref="ReceiveBudget"/>.</summary>
    public int WantedBytes { get; set; }

    /// <summary>The bytes that the client's next request has reserved from the <see cref="ReceiveBudget"/>.</summary>
    public int ReservedBytes { get; set; }

    /// <summary>The unsent rest of the answer to a four-letter command.</summary>
    public IEnumerator<string>? Response { get; set; }

    /// <summary>The four-letter command that is waiting for statistics, or 0.</summary>
    public int PendingCommand { get; set; }

    /// <summary>The deadline at which a connection that is still closing is aborted.</summary>
    public long CloseBy { get; set; } = long.MaxValue;

    /// <summary>The bytes of unsent watch events, as of the last time that the server tried to send and found the socket full.</summary>
    public long Backlog { get; set; }

    /// <summary>The bytes of replies and events that the client has not read.</summary>
    public long Unread => Link.Output.Length + (long)Connection.Unsent;

    /// <summary>This client's current contribution to <see cref="SlowReaderGuard.UnreadBytes"/>.</summary>
    public long CountedUnread { get; set; }

    /// <summary>The deadline by which the client must read its output (see <see cref="SlowReaderGuard"/>), or 0.</summary>
    public long ReadBy { get; set; }

    /// <summary>The bytes that had been sent when <see cref="ReadBy"/> was set.</summary>
    public long SentBeforeDeadline { get; set; }

    /// <summary>
    /// The sum of the bytes sent to the client and the number of times that data arrived from it, as of the last check. The sum has no
    /// meaning in itself, but a change in it shows that the client is alive.
    /// </summary>
    public long LastActivity { get; set; }

    public bool HasSession => SentHandshake && !Link.AwaitsSession && Link.Close == CloseReason.None;
}
