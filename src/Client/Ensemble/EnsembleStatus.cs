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

    /// <summary>
    /// Gets the leader, or <see langword="null"/> if no leader answered. If two servers claim to lead, the higher zxid wins.
    /// </summary>
    public EnsembleServer? Leader => Servers.Where(static server => server.Role == ServerRole.Leader).MaxBy(static server => server.Zxid);

    /// <summary>
    /// Gets a value indicating whether any server accepts writes. An ensemble member accepts writes only while it is in a quorum.
    /// </summary>
    public bool HasQuorum => Servers.Any(static server =>
        server.Role is ServerRole.Leader or ServerRole.Follower or ServerRole.Observer or ServerRole.Standalone);
}
