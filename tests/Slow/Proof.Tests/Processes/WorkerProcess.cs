using Coordination.Proof.Tests.Recording;
using Coordination.Proof.Worker;
using Coordination.Testing;

namespace Coordination.Proof.Tests.Processes;

internal sealed class WorkerProcess : IAsyncDisposable
{
    private static readonly TimeSpan NotingTime = TimeSpan.FromMilliseconds(20);

    private bool _isDisposed;

    private WorkerProcess(RunningProcess process) => Process = process;

    public RunningProcess Process { get; }

    public static WorkerProcess Start(string role, params IEnumerable<string> settings)
    {
        string program = Path.Combine(AppContext.BaseDirectory, "Coordination.Proof.Worker.dll");
        return new WorkerProcess(RunningProcess.Start("dotnet", [program, role, .. settings]));
    }

    /// <summary>
    /// Pauses the process (SIGSTOP) until <paramref name="whilePaused"/> completes. If <paramref name="worthwhile"/> returns false, the
    /// pause came at the wrong point, so this method resumes the process immediately and returns null.
    /// </summary>
    public async Task<ProcessPause?> PauseAsync(Func<Task> whilePaused, Func<bool> worthwhile, CancellationToken cancellationToken)
    {
        Process.Signal(PosixSignalNumber.Stop);
        try
        {
            while (!IsPaused())
                await Task.Delay(1, cancellationToken);
            TimeSpan stopped = BootClock.Now;

            // Events sent before the pause have reached this process. Give the recorder's thread time to record them.
            await Task.Delay(NotingTime, cancellationToken);
            if (!worthwhile())
                return null;

            await whilePaused();
            return new ProcessPause(Process.Id, stopped, BootClock.Now);
        }
        finally
        {
            Process.Signal(PosixSignalNumber.Continue);
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, true))
            return;

        await Process.DisposeAsync();
    }

    private bool IsPaused() =>
        Directory.EnumerateDirectories($"/proc/{Process.Id}/task").All(thread =>
        {
            string stat = File.ReadAllText(Path.Combine(thread, "stat"));
            return stat[stat.LastIndexOf(')') + 2] == 'T';
        });
}
