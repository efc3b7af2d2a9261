namespace Coordination.Testing;

/// <summary>Our server's program, as tests start it in a process of its own.</summary>
public static class ServerProgram
{
    /// <summary>
    /// The program and its first arguments: what was built beside the tests, or the published program that the variable
    /// <c>COORDINATION_SERVER_PROGRAM</c> names, so that the same tests show that native code behaves alike.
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
