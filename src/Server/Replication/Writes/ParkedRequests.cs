namespace Coordination.Server.Replication;

/// <summary>Requests that a leader never proposed before it stepped down gracefully. They are sent again to the next leader.</summary>
internal sealed class ParkedRequests
{
    private readonly HashSet<ClientLink> _links = [];
    private readonly List<(ClientWrite Write, byte[] Record)> _writes = [];
    private readonly List<PendingSync> _syncs = [];
    private readonly List<Reconnect> _reconnects = [];

    /// <summary>The writes in the order they were sent.</summary>
    public IReadOnlyList<(ClientWrite Write, byte[] Record)> Writes => _writes;

    /// <summary>The syncs in the order they started. Each comes after all parked writes of its session.</summary>
    public IReadOnlyList<PendingSync> Syncs => _syncs;

    public IReadOnlyList<Reconnect> Reconnects => _reconnects;

    /// <summary>
    /// Whether these requests are left over from a resend: the new leader proposed some of the parked requests and then had to stop. The
    /// rest can be resent only if that leader also steps down gracefully. Otherwise the outcome of the proposed ones is unknown.
    /// </summary>
    public bool IsRemainder { get; init; }

    public bool Holds(ClientLink link) => _links.Contains(link);

    public void Add(in ClientWrite write, byte[] record)
    {
        _writes.Add((write, record));
        if (write.Link is { } link)
            _links.Add(link);
    }

    public void Add(in PendingSync sync)
    {
        _syncs.Add(sync);
        _links.Add(sync.Link!);
    }

    public void Add(Reconnect reconnect)
    {
        _reconnects.Add(reconnect);
        _links.Add(reconnect.Link);
    }
}
