using Coordination.Protocol;

namespace Coordination.Server.Consensus;

/// <summary>Keeps writes within Apache ZooKeeper's default <c>jute.maxbuffer</c> while a member may be an Apache server.</summary>
/// <remarks>
/// Apache ignores that key in <c>zoo.cfg</c>. An Apache member cannot read a larger transaction, now or when it returns, and could never
/// rejoin. So a member counts as Apache until it has identified itself as Coordination, and keeps its last known kind while it is down.
/// </remarks>
internal sealed class ApacheSizeLimit(PeerContext context, Membership membership)
{
    /// <summary>Apache's default <c>jute.maxbuffer</c>. It reads transactions of up to twice this size.</summary>
    public const int MaxRequestBytes = 0xfffff;

    private readonly HashSet<long> _coordinationMembers = [];

    /// <summary>The largest transaction that this server may propose as the leader.</summary>
    public int MaxEntryBytes { get; private set; } = int.MaxValue;

    /// <summary>Records the kind of a member. Its latest connection counts, because it may have been replaced.</summary>
    public void Identify(long sid, bool isCoordination)
    {
        if (!context.Options.LimitsSizeForApache || !IsMember(sid))
            return;
        if (isCoordination ? _coordinationMembers.Add(sid) : _coordinationMembers.Remove(sid))
            Update();
    }

    /// <summary>
    /// Records the kind of a notification's sender, so that a follower knows the members before it leads. Only Coordination appends fields
    /// to a notification, and every member sends one in the looking state when it starts.
    /// </summary>
    public void Identify(long sid, in ElectionNotification notification)
    {
        bool isCoordination = notification.HeartbeatTimeout > 0 || !string.IsNullOrEmpty(notification.Extension);
        if (isCoordination || notification.State == PeerState.Looking)
            Identify(sid, isCoordination);
    }

    /// <summary>Recomputes the limit after the members have changed.</summary>
    public void Update()
    {
        if (!context.Options.LimitsSizeForApache)
            return;

        _coordinationMembers.RemoveWhere(sid => !IsMember(sid));
        MaxEntryBytes = FindUnidentified().Length == 0 ? int.MaxValue : 2 * MaxRequestBytes;
    }

    /// <summary>Whether the leader can read a forwarded request. An Apache leader would disconnect this server and all its clients.</summary>
    public bool MayForward(int requestBytes)
    {
        if (requestBytes <= MaxRequestBytes || !context.Options.LimitsSizeForApache || context.Status.LeaderIsCoordination)
            return true;

        Report($"the leader is an Apache ZooKeeper server, which accepts requests of up to {MaxRequestBytes} bytes");
        return false;
    }

    /// <summary>Reports that a write was rejected because of <see cref="MaxEntryBytes"/>.</summary>
    public void ReportRejection() => Report(
        $"{PeerTrace.NameServers(FindUnidentified())} may be Apache ZooKeeper, which reads transactions of up to {MaxEntryBytes} bytes");

    private void Report(string reason) => context.Report(PeerTraceKind.WriteTooLarge, -1, reason);

    private bool IsMember(long sid) => membership.Committed.Find(sid) is not null || membership.Proposed?.Find(sid) is not null;

    private long[] FindUnidentified() =>
    [
        .. membership.Committed.Members.Concat(membership.LastSeen.Members).Select(static member => member.Id)
            .Where(sid => sid != context.Options.Sid && !_coordinationMembers.Contains(sid)).Distinct(),
    ];
}
