namespace Coordination.Testing;

/// <summary>The command that starts the Coordination server in its own process.</summary>
public static class ServerProgram
{
    /// <summary>
    /// The program and its first arguments. By default it is the server built with the tests. <c>COORDINATION_SERVER_PROGRAM</c> names a
    /// published program instead, so that the same tests can check the Native AOT build.
    /// </summary>
    public static IReadOnlyList<string> Command { get; } =
        Environment.GetEnvironmentVariable("COORDINATION_SERVER_PROGRAM") is { Length: > 0 } published
            ? [published]
            : [Host(), Path.Combine(AppContext.BaseDirectory, "Coordination.Server.dll")];

    /// <summary>The server of a release, which <c>eng/build-release.sh</c> builds. Without it, the running test is skipped.</summary>
    /// <param name="version">The release.</param>
    /// <returns>The program and its first arguments.</returns>
    public static IReadOnlyList<string> ReleasedCommand(string version = "0.1.0")
    {
        string missing = $"The released server is not built. Run eng/build-release.sh {version}.";
        string server = Path.GetFullPath(ReleasedFiles.PathOf($"../../artifacts/release/{version}/Server/Coordination.Server.dll"));
        if (File.Exists(server))
            return [Host(), server];

        bool isRequired = Environment.GetEnvironmentVariable(Peers.RequiredVariable) == "1";
        throw new FileNotFoundException(isRequired ? missing : Peers.SkipToken + missing, server);
    }

    private static string Host() =>
        Environment.ProcessPath is { } host && Path.GetFileNameWithoutExtension(host) == "dotnet" ? host : "dotnet";
}
