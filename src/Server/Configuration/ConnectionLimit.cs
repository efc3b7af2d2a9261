namespace Coordination.Server.Configuration;

/// <summary>The connection limit that rejects a new connection.</summary>
internal enum ConnectionLimit
{
    None,

    /// <summary><c>maxClientCnxns</c>: connections from one address.</summary>
    PerAddress,

    /// <summary><c>maxCnxns</c>: all connections.</summary>
    Total,
}
