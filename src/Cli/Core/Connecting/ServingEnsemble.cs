namespace Coordination.Cli;

/// <summary>An ensemble that a command has seen serve.</summary>
/// <param name="Settings">The settings with which the command reached it.</param>
/// <param name="Addresses">The addresses, as <c>host</c> or <c>host:port</c>, of which at least one has served.</param>
internal sealed record ServingEnsemble(ConnectionContext Settings, IReadOnlyList<string> Addresses)
{
    /// <summary>The names with which TLS compares the servers' certificates.</summary>
    public IReadOnlyList<string> Hosts => Settings.TlsServerName is { } name ? [name] : [.. Addresses.Select(HostOf).OfType<string>()];

    private static string? HostOf(string address) => Uri.TryCreate($"tcp://{address.Trim()}", UriKind.Absolute, out Uri? url) ? url.IdnHost : null;
}
