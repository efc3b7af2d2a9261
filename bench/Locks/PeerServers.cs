using System.Diagnostics;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Locks;

/// <summary>Starts Debian's Redis and PostgreSQL on loopback, with their data on the same disk as the other servers.</summary>
internal static class PeerServers
{
    public static ServerProcess Redis(bool isDurable, FsyncDelay? fsyncDelay = null)
    {
        string directory = Directory.CreateTempSubdirectory("coordination-bench-redis-").FullName;
        string[] durability = isDurable ? ["--appendonly", "yes", "--appendfsync", "always"] : [];
        return AwaitLine("Ready to accept connections", ServerProcess.Launch(
            isDurable ? "Durable Redis" : "Redis",
            directory,
            ServerProcess.FreePort(),
            port => FsyncDelay.Add(new("redis-server", ["--bind", "127.0.0.1", "--port", $"{port}", "--dir", directory, .. durability]), fsyncDelay)));
    }

    public static ServerProcess PostgreSql()
    {
        string programs = Path.Combine(Directory.GetDirectories("/usr/lib/postgresql").Order(StringComparer.Ordinal).Last(), "bin");
        string directory = Directory.CreateTempSubdirectory("coordination-bench-postgresql-").FullName;
        string data = Path.Combine(directory, "data");

        // PostgreSQL refuses to run as root.
        string[] asOwner = Environment.IsPrivilegedProcess ? ["setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups"] : [];
        if (Environment.IsPrivilegedProcess)
            Run(["chown", "postgres", directory], directory);
        Run([.. asOwner, $"{programs}/initdb", "--pgdata", data, "--username=postgres", "--auth=trust", "--no-sync", "--no-locale"], directory);
        return AwaitLine("ready to accept connections", ServerProcess.Launch("PostgreSQL", directory, ServerProcess.FreePort(), port =>
            Command([.. asOwner, $"{programs}/postgres", "-D", data, "-h", "127.0.0.1", "-p", $"{port}", "-k", directory])));
    }

    private static ProcessStartInfo Command(string[] command) => new(command[0], command[1..]);

    private static void Run(string[] command, string directory)
    {
        ProcessStartInfo info = Command(command);
        info.WorkingDirectory = directory;
        info.RedirectStandardOutput = true;
        using Process process = Process.Start(info) ?? throw new InvalidOperationException($"{command[0]} did not start.");
        string output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        if (process.ExitCode != 0)
            throw new InvalidOperationException($"{string.Join(' ', command)} failed with exit code {process.ExitCode}: {output}");
    }

    private static ServerProcess AwaitLine(string text, ServerProcess server)
    {
        if (SpinWait.SpinUntil(() => server.Output().Any(line => line.Contains(text, StringComparison.Ordinal)), TimeSpan.FromMinutes(1)))
            return server;

        using (server)
            throw new InvalidOperationException($"{server.Name} did not start: {string.Join('\n', server.Output())}");
    }
}
