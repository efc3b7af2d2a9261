namespace Coordination.Server.Configuration;

/// <summary>Identifies which limit, if any, a new connection would exceed.</summary>
internal enum ConnectionLimit
{
    None,

    /// <summary><c>maxClientCnxns</c>: connections from one address.</summary>
    PerAddress,

    /// <summary><c>maxCnxns</c>: all connections.</summary>
    Total,
}
