using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>What a source uses besides its settings. Only tests replace these.</summary>
internal sealed class SourceDependencies
{
    /// <summary>Creates the source's own client.</summary>
    public Func<CoordinationConfigurationSource, ICoordinationClient>? ClientFactory { get; set; }

    /// <summary>A client to use in place of the source's own.</summary>
    public ICoordinationClient? SharedClient { get; set; }

    /// <summary>Receives messages that the user must see when the application's log is not shown.</summary>
    public Action<string> Print { get; set; } = static line => Console.Error.WriteLine(line);

    /// <summary>The clock for timeouts and delays. The host's clock is not used, because a test's frozen clock would stop every reload.</summary>
    public TimeProvider Time { get; set; } = TimeProvider.System;
}
