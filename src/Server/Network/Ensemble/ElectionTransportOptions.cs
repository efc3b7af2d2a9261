using Coordination.Server.Network.PeerChecks;

namespace Coordination.Server.Network.Ensemble;

internal sealed record ElectionTransportOptions
{
    public required long MyId { get; init; }

    /// <summary>The time limit for connecting to one address (<c>cnxTimeout</c>).</summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The time limit for a handshake and for delivering one message (<c>quorumCnxnTimeoutMs</c>).</summary>
    public TimeSpan HandshakeTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The number of attempts to bind the port, or 0 for no limit (<c>electionPortBindRetry</c>).</summary>
    public int BindAttempts { get; init; } = 3;

    public TimeSpan BindPause { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The last good addresses of the other members.</summary>
    public PeerResolver Resolver { get; init; } = new();

    public IElectionObserver? Observer { get; init; }

    /// <summary>The TLS and SASL handshakes.</summary>
    public PeerSecurity Security { get; init; } = PeerSecurity.None;

    /// <summary>Simulates network partitions in tests.</summary>
    public LinkGate Gate { get; init; } = new();
}
