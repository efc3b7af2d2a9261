namespace Coordination.Client;

/// <summary>The role that a server reports.</summary>
public enum ServerRole
{
    /// <summary>The server did not report its status. <see cref="EnsembleServer.Problem"/> gives the reason.</summary>
    Unreachable = 0,

    /// <summary>The server is running but does not serve clients, because it is starting or has no leader.</summary>
    NotServing = 1,

    /// <summary>The server is not part of an ensemble.</summary>
    Standalone = 2,

    /// <summary>The server leads the ensemble.</summary>
    Leader = 3,

    /// <summary>The server follows the leader.</summary>
    Follower = 4,

    /// <summary>The server replicates the data and does not vote.</summary>
    Observer = 5,

    /// <summary>The server has no leader, and serves only clients that accept read-only mode.</summary>
    ReadOnly = 6,
}
