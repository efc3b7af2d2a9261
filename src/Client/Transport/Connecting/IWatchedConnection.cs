using System.Net;

namespace Coordination.Client;

/// <summary>What the <see cref="SilenceWatch"/> knows about a connection.</summary>
internal interface IWatchedConnection
{
    IPEndPoint EndPoint { get; }

    /// <summary>The server's name in the connection string.</summary>
    string Host { get; }

    ConnectionStage Stage { get; }

    /// <summary>A counter that changes when bytes arrive or a stage begins.</summary>
    long Progress { get; }

    /// <summary>The member's latest heartbeat, or the default value if it has sent none.</summary>
    MemberHeartbeat Heartbeat { get; }
}
