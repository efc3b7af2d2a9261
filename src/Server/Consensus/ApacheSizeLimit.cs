using Coordination.Protocol;

namespace Coordination.Server.Consensus;

/// <summary>Keeps writes within Apache ZooKeeper's default <c>jute.maxbuffer</c> while any member may be an Apache server.</summary>
/// <remarks>
/// An Apache server ignores <c>jute.maxbuffer</c> in <c>zoo.cfg</c>, and could never rejoin once the log held a transaction too large for
/// it to read. So a member is assumed to run Apache until it identifies itself as Coordination. A member that is down is assumed to run the
/// same software as before.
/// </remarks>
internal sealed class ApacheSizeLimit(PeerContext context, Membership membership)
{
    /// <summary>Apache's default <c>jute.maxbuffer</c>. An Apache server can read transactions of up to twice this size.</summary>
    public const int MaxRequestBytes = 0xfffff;

    private readonly HashSet<long> _coordinationMembers = [];

    /// <summary>The largest transaction that this server may propose as the leader.</summary>
    public int MaxEntryBytes { get; private set; } = int.MaxValue;

    /// <summary>Records whether a member runs Coordination. The latest report wins, because a server can be replaced.</summary>
    public void Identify(long sid, bool isCoordination)
    {
        if (!context.Options.LimitsSizeForApache || !IsMember(sid))
            return;
        if (isCoordination ? _coordinationMembers.Add(sid) : _coordinationMembers.Remove(sid))
            Update();
    }

    /// <summary>
    /// Records whether a notification's sender runs Coordination, so that a follower already knows this when it becomes the leader. Only
    /// Coordination appends fields to a notification, and every member sends a LOOKING notification when it starts.
    /// </summary>
    public void Identify(long sid, in ElectionNotification notification)
    {
        bool isCoordination = notification.HeartbeatTimeout > 0 || !string.IsNullOrEmpty(notification.Extension);
        if (isCoordination || notification.State == PeerState.Looking)
            Identify(sid, isCoordination);
    }

    public void Update()
    {
        if (!context.Options.LimitsSizeForApache)
            return;

        _coordinationMembers.RemoveWhere(sid => !IsMember(sid));
        MaxEntryBytes = FindUnidentified().Length == 0 ? int.MaxValue : 2 * MaxRequestBytes;
    }

    /// <summary>
    /// Whether a request is small enough to forward. An Apache leader disconnects a learner that forwards an oversized request, and that
    /// disconnects all of the learner's clients.
    /// </summary>
    public bool MayForward(int requestBytes)
    {
        if (requestBytes <= MaxRequestBytes || !context.Options.LimitsSizeForApache || context.Status.LeaderIsCoordination)
            return true;

        Report($"the leader is an Apache ZooKeeper server, which accepts requests of up to {MaxRequestBytes} bytes");
        return false;
    }

    /// <summary>Reports that a write was rejected because of <see cref="MaxEntryBytes"/>.</summary>
    public void ReportRejection() => Report(
        Invariant($"{PeerTrace.NameServers(FindUnidentified())} may be Apache ZooKeeper, which reads transactions of up to {MaxEntryBytes} bytes"));

    private void Report(string reason) => context.Report(PeerTraceKind.WriteTooLarge, -1, reason);

    private bool IsMember(long sid) => membership.Committed.Find(sid) is not null || membership.Proposed?.Find(sid) is not null;

    private long[] FindUnidentified() =>
    [
        .. membership.Committed.Members.Concat(membership.LastSeen.Members).Select(static member => member.Id)
            .Where(sid => sid != context.Options.Sid && !_coordinationMembers.Contains(sid)).Distinct(),
    ];
}
