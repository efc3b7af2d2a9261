namespace Coordination.Server.Diagnostics;

/// <summary>
/// The version shown to clients and tools. Tools match <c>^Zookeeper version: ([0-9.]+)</c> to detect features, so the number is that of
/// the Apache release that this server is compatible with. Coordination's own version follows the dash.
/// </summary>
internal static class ServerVersion
{
    public const string Release = "3.9.4-coordination";

    /// <summary>
    /// The build date in the version text, where tools expect one. It is a constant so that builds are reproducible. Update it when the
    /// version changes.
    /// </summary>
    private const string Date = "2027-01-09 00:00 UTC";

    /// <summary>The text that <c>srvr</c>, <c>stat</c>, <c>mntr</c> and <c>envi</c> show.</summary>
    public static string Full { get; } = $"{Release}-{typeof(ServerVersion).Assembly.GetName().Version!.ToString(3)}, built on {Date}";
}
