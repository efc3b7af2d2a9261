using System.Collections.Concurrent;
using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>The live objects of one source. They outlast its providers, which are rebuilt whenever a source is inserted or removed.</summary>
internal sealed class ConfigurationRegistration
{
    private static readonly TimeSpan BriefTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Whether the source uses the host's client. It cannot load until that client exists.</summary>
    public bool UsesHostClient { get; init; }

    /// <summary>The service key of the host's client.</summary>
    public object? ClientKey { get; init; }

    /// <summary>The host's client, once the host is built. The source does not dispose it.</summary>
    public ICoordinationClient? Client { get; set; }

    /// <summary>Returns what the application makes of the current values. Null until a host has chosen the values to start with.</summary>
    public Func<ConfigurationVerdict>? Evaluate { get; set; }

    /// <summary>Connects a provider that is created after the host was built.</summary>
    public Action<CoordinationConfigurationProvider>? Adopt { get; set; }

    /// <summary>Whether the server starts empty and discards its data, as the embedded server of a test does.</summary>
    public bool HasTemporaryServer { get; set; }

    public bool IsUnderTestHost { get; init; }

    /// <summary>Whether the instance runs on real servers outside Development and tests, so that it must not use local values by accident.</summary>
    public bool IsDeployed { get; set; }

    public ConnectionSettings? Connection { get; set; }

    public (string Path, string Owner)? Fallback { get; set; }

    public BuildTool? Tool { get; } = BuildTool.Current;

    /// <summary>Whether a build tool continues with the local settings where the application would fail to start.</summary>
    public bool AcceptsLocalSettings { get; set; } = BuildTool.Current is { RequiresConfiguration: false };

    /// <summary>Why a build tool does not ask a server, or null.</summary>
    public Exception? Offline { get; set; }

    /// <summary>Receives messages that the user must see when the application's log is not shown.</summary>
    public Action<string> Print { get; set; } = static line => Console.Error.WriteLine(line);

    /// <summary>The result of a load before <c>Build()</c>, until the host has loaded the values itself.</summary>
    public ImmediateLoad? Immediate { get; set; }

    public EarlyReads? EarlyReads { get; set; }

    /// <summary>Null once the application can read the stored values.</summary>
    public EarlyAssignments? EarlyAssignments { get; set; }

    /// <summary>The undisposed providers. <c>IConfigurationRoot.Providers</c> omits a provider that is wrapped in another.</summary>
    public ConcurrentDictionary<CoordinationConfigurationProvider, object?> Providers { get; } = new();

    /// <summary>Returns how long the first load can block.</summary>
    public TimeSpan FirstTimeout(TimeSpan configured)
    {
        if (AcceptsLocalSettings)
            return configured < BriefTimeout ? configured : BriefTimeout;
        return HasTemporaryServer && configured < TestTimeout ? TestTimeout : configured;
    }
}
