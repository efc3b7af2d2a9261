using System.Diagnostics;

namespace Coordination.Bench.Targets;

/// <summary>Makes a server's disk as slow as network storage, by starting the server through <c>delay-fsync.c</c>.</summary>
internal sealed class FsyncDelay : IDisposable
{
    private const int TimedWrites = 101;

    private static readonly Lazy<string> Launcher = new(Compile);

    private readonly FileStream _file = new(Path.GetTempFileName(), FileMode.Open, FileAccess.Write, FileShare.Read, 0, FileOptions.DeleteOnClose);

    private FsyncDelay(TimeSpan delay) => Set(delay);

    /// <summary>Starts with the first delay. Returns null if all are zero, so that such a run needs no C compiler.</summary>
    public static FsyncDelay? For(params TimeSpan[] delays) => delays.All(static delay => delay == TimeSpan.Zero) ? null : new(delays[0]);

    /// <summary>Returns a command that runs the same program, with the same process ID, and delays each of its fsyncs.</summary>
    public static ProcessStartInfo Add(ProcessStartInfo command, FsyncDelay? delay) =>
        delay is null ? command : new(Launcher.Value, [delay._file.Name, command.FileName, .. command.ArgumentList]);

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

    /// <summary>Changes the delay of the running servers.</summary>
    public void Set(TimeSpan delay) => RandomAccess.Write(_file.SafeFileHandle, BitConverter.GetBytes((long)delay.TotalNanoseconds), 0);

    public void Dispose() => _file.Dispose();

    private static string Compile()
    {
        string source = Path.Combine(KnownServers.RepositoryRoot(), "bench", "Targets", "delay-fsync.c");
        string program = Path.Combine(AppContext.BaseDirectory, "delay-fsync");
        using Process compiler = Process.Start(new ProcessStartInfo("cc", ["-O2", "-o", program, source]) { UseShellExecute = false })!;
        compiler.WaitForExit();
        return compiler.ExitCode == 0 ? program : throw new InvalidOperationException($"Cannot compile {source}.");
    }
}
