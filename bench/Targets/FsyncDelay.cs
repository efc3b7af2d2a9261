using System.Diagnostics;

namespace Coordination.Bench.Targets;

/// <summary>Makes a server's disk as slow as network storage, by starting the server through <c>delay-fsync.c</c>.</summary>
internal static class FsyncDelay
{
    private const int TimedWrites = 101;

    private static readonly Lazy<string> Launcher = new(Compile);

    /// <summary>Returns a command that runs the same program, with the same process ID, and delays each of its fsyncs.</summary>
    public static ProcessStartInfo Add(ProcessStartInfo command, TimeSpan delay) =>
        delay == TimeSpan.Zero ? command : new(Launcher.Value, [$"{(long)delay.TotalMicroseconds}", command.FileName, .. command.ArgumentList]);

    /// <summary>Returns the median latency of writes that are sent one at a time, and throws if any of them escaped the delay.</summary>
    public static async Task<TimeSpan> ProveAsync(string system, TimeSpan delay, Func<Task> write)
    {
        var times = new TimeSpan[TimedWrites];
        for (int i = 0; i < times.Length; i++)
        {
            long startedAt = Stopwatch.GetTimestamp();
            await write();
            times[i] = Stopwatch.GetElapsedTime(startedAt);
        }

        // A lone caller continues on its client's I/O thread, which the next measurement must not block.
        await Task.Yield();
        Array.Sort(times);
        return times[0] >= delay ? times[times.Length / 2] : throw new InvalidOperationException(
            $"{system} answered a write in {times[0].TotalMilliseconds:0.00} ms, so it did not wait for an fsync of {delay.TotalMilliseconds} ms.");
    }

    private static string Compile()
    {
        string source = Path.Combine(KnownServers.RepositoryRoot(), "bench", "Targets", "delay-fsync.c");
        string program = Path.Combine(AppContext.BaseDirectory, "delay-fsync");
        using Process compiler = Process.Start(new ProcessStartInfo("cc", ["-O2", "-o", program, source]) { UseShellExecute = false })!;
        compiler.WaitForExit();
        return compiler.ExitCode == 0 ? program : throw new InvalidOperationException($"Cannot compile {source}.");
    }
}
