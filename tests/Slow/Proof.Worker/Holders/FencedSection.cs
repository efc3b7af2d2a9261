using System.Text;
using Coordination.Client;
using Coordination.Proof.Worker.Recording;
using Coordination.Recipes;

namespace Coordination.Proof.Worker.Holders;

/// <summary>
/// A critical section that writes to the guarded resource and checks its lock handle after each write. After a delay (such as a process
/// pause) or a lost lock, it also calls <c>ConfirmAsync</c>, tries a guarded transaction, and reports both results. A holder that has lost
/// the lock then writes once more, so that the resource has to reject a stale write.
/// </summary>
internal sealed class FencedSection(
    ICoordinationClient client, EventReporter reporter, ResourceConnection resource, SessionMarkers markers, Random random) : ISection
{
    /// <summary>
    /// The maximum number of steps in a critical section. Counting steps instead of time lets a paused holder continue where it stopped.
    /// </summary>
    private const int MaxSteps = 80;

    /// <summary>
    /// A step that takes longer than this counts as delayed. Normal steps take far less time, and injected pauses far more.
    /// </summary>
    private static readonly TimeSpan Gap = TimeSpan.FromMilliseconds(100);

    public async Task RunAsync(IDistributedLockHandle hold, WorkerEvent enter)
    {
        string mark = await markers.EnsureAsync(hold);
        await reporter.EnterAsync(enter);
        TimeSpan checkedAt = enter.At;
        for (int steps = random.Next(5, MaxSteps); steps > 0; steps--)
        {
            await Task.Delay(2);
            bool accepted = await resource.WriteAsync(enter.Section, enter.FencingToken, mark);
            TimeSpan before = BootClock.Now;
            TimeSpan safeFor = hold.SafeFor;
            bool lost = safeFor <= TimeSpan.Zero || hold.HandleLostToken.IsCancellationRequested || !accepted;
            if (lost || before - checkedAt > Gap)
                await ReportAsync(hold, enter, before, safeFor);
            if (lost)
            {
                await resource.WriteAsync(enter.Section, enter.FencingToken, mark);
                break;
            }

            checkedAt = BootClock.Now;
        }

        await reporter.ReportAsync(enter with { Kind = WorkerEventKind.Leave, At = BootClock.Now });
    }

    private async Task ReportAsync(IDistributedLockHandle hold, WorkerEvent enter, TimeSpan before, TimeSpan safeFor)
    {
        bool fired = hold.HandleLostToken.IsCancellationRequested;
        bool confirmed = await hold.ConfirmAsync();
        bool written = await TryGuardedWriteAsync(hold, enter.Section);
        await reporter.ReportAsync(enter with
        {
            Kind = WorkerEventKind.Look,
            At = BootClock.Now,
            Look = new HoldCheck(before, safeFor, fired, confirmed, written),
        });
    }

    private async Task<bool> TryGuardedWriteAsync(IDistributedLockHandle hold, string section)
    {
        try
        {
            TransactionOutcome outcome = await client.BeginTransaction()
                .GuardedBy(hold)
                .Set(markers.Parent, Encoding.UTF8.GetBytes(section))
                .TryCommitAsync();
            return outcome.Committed;
        }
        catch (CoordinationException)
        {
            return false;
        }
    }
}
