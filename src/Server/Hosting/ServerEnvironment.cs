using System.Diagnostics.Metrics;
using System.Net;
using Coordination.Server.Consensus;
using Coordination.Server.Network.Ensemble;
using Coordination.Server.Runtime;
using Coordination.Server.Storage;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Server.Hosting;

/// <summary>The dependencies that a host or a test supplies to a server.</summary>
internal sealed record ServerEnvironment
{
    public ILoggerFactory Loggers { get; init; } = NullLoggerFactory.Instance;

    /// <summary>The host's meter factory. If null, the server creates its own meter.</summary>
    public IMeterFactory? Meters { get; init; }

    /// <summary>
    /// The clock for sessions, timestamps and failure timeouts. Retry delays and shutdown timeouts use <see cref="TimeProvider.System"/>
    /// instead, because they must elapse even while this clock is stopped.
    /// </summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Whether <see cref="Time"/> is a fake clock that a test advances.</summary>
    public bool UsesManualTime { get; init; }

    /// <summary>Whether an embedded ensemble runs this server, and so decides its member list.</summary>
    public bool IsEmbedded { get; init; }

    /// <summary>Returns a random number from 0 up to but excluding 1. Tests replace it to be repeatable.</summary>
    public Func<double> NextRandom { get; init; } = Random.Shared.NextDouble;

    /// <summary>Whether the options are already validated. Validating them again would add about 5% to the startup time.</summary>
    public bool OptionsAreValid { get; init; }

    /// <summary>Simulates network partitions: a test uses it to block this server's connections to other members.</summary>
    public LinkGate Gate { get; init; } = new();

    /// <summary>Called on the event loop when the member's role changes, or when it starts or stops serving clients.</summary>
    public Action<PeerStatus, bool>? StatusChanged { get; init; }

    /// <summary>Resolves this server's own host name.</summary>
    public Func<string, CancellationToken, Task<IPAddress[]>> Resolve { get; init; } = Dns.GetHostAddressesAsync;

    /// <summary>Watches the event loop once it runs, or null.</summary>
    public Watchdog? Watchdog { get; init; }

    public IDisk Disk { get; init; } = PhysicalDisk.Instance;
}
