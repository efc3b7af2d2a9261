namespace Coordination.Testing;

/// <summary>Reads a Coordination server's resource usage from the operating system.</summary>
public static class ServerResourceUsage
{
    /// <summary>Starts a server with the given tick time, session timeouts from one tick to 60 s, and no connection limit.</summary>
    public static Task<CoordinationProcess> StartAsync(int tickTime, CancellationToken cancellationToken) =>
        CoordinationProcess.StartAsync(new ServerProcessOptions { TickTime = tickTime }, cancellationToken);

    public static long ResidentBytes(this CoordinationProcess server) =>
        long.Parse(File.ReadAllText($"/proc/{server.Process.Id}/statm").Split(' ')[1]) * Environment.SystemPageSize;

    /// <summary>The number of open file descriptors.</summary>
    public static int Descriptors(this CoordinationProcess server) => Directory.EnumerateFileSystemEntries($"/proc/{server.Process.Id}/fd").Count();

    public static int Threads(this CoordinationProcess server) => Directory.EnumerateFileSystemEntries($"/proc/{server.Process.Id}/task").Count();

    public static TimeSpan CpuTime(this CoordinationProcess server)
    {
        string stat = File.ReadAllText($"/proc/{server.Process.Id}/stat");
        string[] fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
        return TimeSpan.FromMilliseconds(10 * (long.Parse(fields[11]) + long.Parse(fields[12])));
    }

    /// <summary>The lines that the server has written to standard output and standard error since its last start.</summary>
    public static string[] LogLines(this CoordinationProcess server) =>
        $"{server.Process.Output}{server.Process.Error}".Split('\n', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Describes the server's state and recent log, for the failure message of a stalled test.</summary>
    public static string Describe(this CoordinationProcess server)
    {
        try
        {
            return $"the server {(server.Process.HasExited ? $"has ended with {server.Process.ExitCode}" : "runs")};"
                + $" the end of its log:\n{string.Join('\n', server.LogLines().TakeLast(20))}";
        }
        catch (InvalidOperationException)
        {
            return "the server is stopped";
        }
    }
}
