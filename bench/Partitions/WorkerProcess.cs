using System.Diagnostics;
using System.Globalization;
using Coordination.Bench.Native;

namespace Coordination.Bench.Partitions;

/// <summary>A process with one or more instances of a partitioner, each with its own session.</summary>
internal sealed class WorkerProcess : IDisposable
{
    private readonly Process _process;
    private readonly TaskCompletionSource<long> _heap = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public WorkerProcess(string[] arguments, WorkLog log)
    {
        _process = Process.Start(new ProcessStartInfo("dotnet", [typeof(WorkerProcess).Assembly.Location, PartitionWorker.Verb, .. arguments])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            UseShellExecute = false,
        })!;
        _process.OutputDataReceived += (_, line) =>
        {
            string[]? words = line.Data?.Split(' ');
            if (words is [PartitionWorker.Heap, var bytes])
                _heap.SetResult(long.Parse(bytes, CultureInfo.InvariantCulture));
            else if (words is [var kind, var instance, var partition, var time])
                log.Add(new(kind == PartitionWorker.Started, instance, partition, long.Parse(time, CultureInfo.InvariantCulture)));
        };
        _process.BeginOutputReadLine();
    }

    public ProcessUsage Usage => ProcessUsage.Of(_process.Id);

    public void Join() => _process.StandardInput.WriteLine(PartitionWorker.Join);

    public void Leave() => _process.StandardInput.WriteLine(PartitionWorker.Leave);

    /// <summary>Returns the size of the managed heap after a full collection. Call it once, while the instances run.</summary>
    public async Task<long> MeasureHeapAsync()
    {
        await _process.StandardInput.WriteLineAsync(PartitionWorker.Heap);
        return await _heap.Task.WaitAsync(TimeSpan.FromMinutes(1));
    }

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }
}
