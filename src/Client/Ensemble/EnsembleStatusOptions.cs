namespace Coordination.Client;

/// <summary>Options for <see cref="ICoordinationClient.GetEnsembleStatusAsync"/>.</summary>
public sealed record EnsembleStatusOptions
{
    /// <summary>Gets how long a server may take to answer. The default is 3 seconds, and the maximum is one day.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>Gets a value indicating whether to also send <c>mntr</c>, which fills <see cref="EnsembleServer.Metrics"/>.</summary>
    public bool IncludeMetrics { get; init; }

    /// <summary>
    /// Gets a value indicating whether to also send <c>diag</c>, which fills <see cref="EnsembleServer.Diagnostics"/>. A server that does
    /// not support <c>diag</c> may log a warning if it receives the command while it is not serving clients.
    /// </summary>
    public bool IncludeDiagnostics { get; init; }
}
