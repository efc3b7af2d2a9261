using Coordination.Client;
using Coordination.Proof.Worker.Recording;
using Coordination.Recipes;

namespace Coordination.Proof.Worker.Holders;

/// <summary>The work that is done while a lock is held.</summary>
internal interface ISection
{
    /// <summary>
    /// Does the work, and reports entering and leaving the critical section. <paramref name="enter"/> records when the lock was acquired.
    /// </summary>
    Task RunAsync(IDistributedLockHandle hold, WorkerEvent enter);
}

/// <summary>Acquires one lock repeatedly.</summary>
internal sealed class Contender(ICoordinationClient client, string path, int number, ISection section, EventReporter reporter)
{
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMilliseconds(50);

    public async Task RunAsync(CancellationToken stop)
    {
        IDistributedLock exclusion = client.CreateLock(path);
        for (int iteration = 1; !stop.IsCancellationRequested; iteration++)
        {
            try
            {
                await using IDistributedLockHandle hold = await exclusion.AcquireAsync(timeout: null, stop);
                await section.RunAsync(hold, new WorkerEvent
                {
                    Kind = WorkerEventKind.Enter,
                    At = BootClock.Now,
                    Section = $"{Environment.ProcessId}/{number}/{iteration}",
                    Contender = number,
                    FencingToken = hold.FencingToken,
                });
            }
            catch (Exception exception) when (exception is CoordinationException or TimeoutException)
            {
                await reporter.ReportAsync(new WorkerEvent { Kind = WorkerEventKind.Failed, At = BootClock.Now, Text = $"{exception.GetType().Name}: {exception.Message}" });
                await Task.Delay(PauseAfterFailure, stop);
            }
        }
    }
}
