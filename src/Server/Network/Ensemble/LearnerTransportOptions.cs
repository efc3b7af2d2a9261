namespace Coordination.Server.Network.Ensemble;

internal sealed record LearnerTransportOptions
{
    /// <summary>
    /// How many times a learner tries each address of the leader. An Apache leader opens its port 200 ms later than this server starts to
    /// connect, so this server needs two more tries than the five of an Apache follower, which also starts 200 ms later.
    /// </summary>
    public int Tries { get; init; } = 7;

    /// <summary>The delay between two connection attempts (Apache's <c>leaderConnectDelayDuringRetryMs</c>).</summary>
    public TimeSpan Pause { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>The time limit for all tries together, and for one handshake: <c>connectToLearnerMasterLimit</c> or <c>initLimit</c>.</summary>
    public TimeSpan ConnectLimit { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>The clock for <see cref="ConnectLimit"/>.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Whether to enable TCP keep-alive (<c>tcpKeepAlive</c>).</summary>
    public bool KeepAlive { get; init; }

    /// <summary>
    /// The connection limit, including handshakes. The quorum port and the observer master port count separately, so that a flood on one
    /// cannot block the other.
    /// </summary>
    public int MaxLinks { get; init; } = 512;

    /// <summary>The last good addresses of the other members.</summary>
    public PeerResolver Resolver { get; init; } = new();

    /// <summary>The simulated partitions.</summary>
    public LinkGate Gate { get; init; } = new();

    /// <summary>The TLS and SASL handshakes.</summary>
    public IPeerSecurity Security { get; init; } = PeerSecurity.None;
}
