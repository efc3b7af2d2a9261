using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>The status of the servers of an ensemble, or of a standalone server, at one moment.</summary>
public sealed record EnsembleStatus
{
    /// <summary>Gets the servers, including those that did not answer, ordered by member ID and then by address.</summary>
    public IReadOnlyList<EnsembleServer> Servers { get; init; } = [];

    /// <summary>
    /// Gets the member list that the client read most recently, or <see langword="null"/> if the server is standalone or the client has
    /// not been able to read the list.
    /// </summary>
    public QuorumConfiguration? Configuration { get; init; }

    /// <summary>Gets the leader, or <see langword="null"/> if none answered. If two servers claim to lead, it is the more recent one.</summary>
    public EnsembleServer? Leader => Servers.Where(static server => server.Role == ServerRole.Leader).MaxBy(static server => server.Zxid);

    /// <summary>Gets a value indicating whether any server accepts writes, which a member does only while it is part of a quorum.</summary>
    public bool HasQuorum => Servers.Any(static server =>
        server.Role is ServerRole.Leader or ServerRole.Follower or ServerRole.Observer or ServerRole.Standalone);
}
