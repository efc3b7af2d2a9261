using System.Globalization;
using Coordination.Proof.Tests.Recording;
using Coordination.Proof.Worker;
using Coordination.Testing;

namespace Coordination.Proof.Tests.Processes;

internal sealed record FleetOptions
{
    public required string Server { get; init; }

    public required TimeSpan SessionTimeout { get; init; }

    /// <summary>The duration of a long critical section.</summary>
    public required TimeSpan Linger { get; init; }

    /// <summary>One in this many critical sections is long.</summary>
    public int LingersOneIn { get; init; } = 20;

    /// <summary>The port of the guarded resource, or null if the holders only wait in their critical sections.</summary>
    public int? Resource { get; init; }

    /// <summary>Whether holders keep working after they are told that they lost the lock. This is a deliberate defect.</summary>
    public bool IgnoresToken { get; init; }

    public int Workers { get; init; } = WorkloadSizes.Workers;

    public int ContendersPerWorker { get; init; } = WorkloadSizes.ContendersPerWorker;
}

/// <summary>Several processes that compete for one lock.</summary>
internal sealed class WorkerFleet : IAsyncDisposable
{
    public const string LockPath = "/proof/lock";
    public const string MarksPath = "/proof/marks";

    private readonly string[] _settings;
    private readonly WorkerProcess[] _workers;
    private readonly Random _seeds = new(TestSeed.Value);

    public WorkerFleet(FleetOptions options, EventRecorder recorder)
    {
        List<string> settings =
        [
            $"server={options.Server}",
            $"recorder={recorder.Port}",
            $"lock={LockPath}",
            $"marks={MarksPath}",
            $"contenders={options.ContendersPerWorker}",
            Milliseconds("session-timeout", options.SessionTimeout),
            Milliseconds("linger", options.Linger),
            $"lingers-one-in={options.LingersOneIn}",
            $"ignore-token={options.IgnoresToken}",
        ];
        if (options.Resource is { } port)
            settings.Add($"resource={port}");
        _settings = [.. settings];
        _workers = [.. Enumerable.Range(0, options.Workers).Select(_ => StartWorker())];
    }

    public IReadOnlyList<WorkerProcess> Workers => _workers;

    /// <summary>Kills a worker (SIGKILL) and starts another in its place.</summary>
    public async Task ReplaceAsync(int index)
    {
        await _workers[index].DisposeAsync();
        _workers[index] = StartWorker();
    }

    public WorkerProcess? Find(int? process) => Array.Find(_workers, worker => worker.Process.Id == process);

    public int IndexOf(int process) => Array.FindIndex(_workers, worker => worker.Process.Id == process);

    /// <summary>Returns the output of the workers that exited by themselves, or an empty string if none did.</summary>
    public string Obituaries() => string.Concat(_workers
        .Where(worker => worker.Process.HasExited)
        .Select(worker => $"worker {worker.Process.Id} ended with {worker.Process.ExitCode}:\n{worker.Process.Output}\n{worker.Process.Error}\n"));

    /// <summary>Describes the workers and the latest events, for the failure message of a stalled test.</summary>
    public string Describe(EventRecorder recorder)
    {
        TimeSpan now = BootClock.Now;
        IEnumerable<string> last = recorder.Events
            .TakeLast(30)
            .Select(report => $"{(report.At - now).TotalSeconds:f3} s {report.Kind} {report.Process} {report.Section} {report.FencingToken} {report.Look} {report.Text}");
        return string.Join('\n', [Obituaries(), $"fleet: {string.Join(' ', _workers.Select(worker => worker.Process.Id))}", .. last]);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (WorkerProcess worker in _workers)
            await worker.DisposeAsync();
    }

    private WorkerProcess StartWorker() => WorkerProcess.Start("contend", [.. _settings, $"seed={_seeds.Next(1 << 24)}"]);

    private static string Milliseconds(string name, TimeSpan value) =>
        string.Create(CultureInfo.InvariantCulture, $"{name}={(int)value.TotalMilliseconds}");
}
