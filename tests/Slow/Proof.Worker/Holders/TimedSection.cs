using Coordination.Proof.Worker.Recording;
using Coordination.Recipes;

namespace Coordination.Proof.Worker.Holders;

/// <summary>
/// Stays in the critical section for a while, and checks <c>HandleLostToken</c> every one to two milliseconds. It can be set to ignore the
/// token, which is a deliberate defect that the mutual exclusion checker must report.
/// </summary>
internal sealed class TimedSection(EventReporter reporter, bool ignoresToken, TimeSpan linger, int lingersOneIn, Random random) : ISection
{
    public async Task RunAsync(IDistributedLockHandle hold, WorkerEvent enter)
    {
        await reporter.EnterAsync(enter);

        // Do not dispose the registration: the loop below can see the token before the callback runs, and disposing would skip the
        // callback.
        _ = hold.HandleLostToken.Register(
            () => _ = reporter.ReportAsync(enter with { Kind = WorkerEventKind.Lost, At = BootClock.Now }));

        // Most sections are short, so that the lock changes hands often. Some are long enough for a fault to hit them.
        TimeSpan stay = random.Next(lingersOneIn) == 0 ? linger : TimeSpan.FromMilliseconds(random.Next(1, 8));
        while (BootClock.Now - enter.At < stay && (ignoresToken || !hold.HandleLostToken.IsCancellationRequested))
            await Task.Delay(1);
        await reporter.ReportAsync(enter with { Kind = WorkerEventKind.Leave, At = BootClock.Now });
    }
}
