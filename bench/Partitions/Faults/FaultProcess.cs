using System.Diagnostics;
using System.Globalization;

namespace Coordination.Bench.Partitions.Faults;

/// <summary>One life of an instance's process. Its work counts as ended when it dies.</summary>
internal sealed class FaultProcess : IAsyncDisposable
{
    private readonly Process _process;
    private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public FaultProcess(string sdk, Fault fault, string[] settings, RunHistory history)
    {
        string[] arguments = [typeof(FaultProcess).Assembly.Location, FaultApplication.Verb, sdk, $"{fault}", .. settings];
        _process = Process.Start(new ProcessStartInfo("dotnet", arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            UseShellExecute = false,
        })!;
        Id = _process.Id;
        Death = Task.Factory.StartNew(() => Record(fault, history), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    public int Id { get; }

    public int ExitCode => _process.ExitCode;

    /// <summary>Completes with the timestamp of the process's death.</summary>
    public Task<long> Death { get; }

    /// <summary>Waits until the host has started and its client has connected.</summary>
    public async Task WaitUntilReadyAsync()
    {
        await Task.WhenAny(_ready.Task, Death).WaitAsync(TimeSpan.FromMinutes(1));
        if (!_ready.Task.IsCompleted)
            throw new InvalidOperationException($"An instance exited with {ExitCode} during its start.");
    }

    public async ValueTask DisposeAsync()
    {
        _process.Kill();
        await Death.WaitAsync(TimeSpan.FromMinutes(1));
        _process.Dispose();
    }

    private long Record(Fault fault, RunHistory history)
    {
        Dictionary<string, long> running = new(StringComparer.Ordinal);
        while (_process.StandardOutput.ReadLine() is { } line)
        {
            string[] words = line.Split(' ');
            if (words is [FaultApplication.Ready])
                _ready.SetResult();
            else if (words is [PartitionWorker.Started, var started, var start] && !running.TryAdd(started, Parse(start)))
                throw new InvalidOperationException($"{started} ran twice at the same time in process {Id}.");
            else if (words is [PartitionWorker.Ended, var ended, var end] && running.Remove(ended, out long began))
                history.Add(new(ended, Id, fault, began, Parse(end)));
        }

        long death = Stopwatch.GetTimestamp();
        foreach ((string tenant, long start) in running)
            history.Add(new(tenant, Id, fault, start, death));
        _process.WaitForExit();
        return death;

        static long Parse(string timestamp) => long.Parse(timestamp, CultureInfo.InvariantCulture);
    }
}
