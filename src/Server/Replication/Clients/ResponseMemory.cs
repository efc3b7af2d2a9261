namespace Coordination.Server.Replication;

/// <summary>
/// Limits the size of responses. One connection at a time may exceed the limit with a list of children, because znodes that cannot be
/// listed cannot be deleted. That list uses the memory that is kept for a snapshot, which copies only values and never names.
/// </summary>
internal sealed class ResponseMemory(ReplicaOptions options)
{
    /// <summary>Space for the stat, and for the responses and events that follow a long list before it is sent.</summary>
    private const int Slack = 1 << 20;

    /// <summary>The memory that is currently free for responses. The runtime sets it.</summary>
    public long FreeBytes { get; set; } = long.MaxValue;

    /// <summary>The connection that has a long list of children to read. The runtime clears it when the list is sent.</summary>
    public ClientLink? Lister { get; set; }

    /// <summary>How many more bytes of responses fit into a connection's output.</summary>
    public long MaxReplyBytes(ClientLink link) => Math.Min(options.MaxOutputBytes, FreeBytes) - link.Output.Length;

    public bool TryReserveListing(ClientLink link, long bytes)
    {
        if (Lister is not null || bytes > options.MaxListingBytes)
            return false;

        Lister = link;
        link.Output.GrowExactly((int)bytes + Slack);
        return true;
    }
}
