using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Ensembles;

/// <summary>The check of <c>doctor</c> for deadlocks.</summary>
internal static class DeadlockCheck
{
    private const string Advice = "Break one of the locks with 'coordination break-lock'. " + LockCycle.Remedy;

    public static async Task<IEnumerable<Finding>> RunAsync(ICoordinationClient client, IEnumerable<Znode> contenders, CancellationToken cancellationToken)
    {
        // The walk has read no data. Only the front of a queue can be old, so reading it again also shows who holds the lock now.
        DateTimeOffset now = DateTimeOffset.UtcNow;
        IEnumerable<ZnodePath> old =
            from queue in QueueRecognition.Describe(contenders)
            where queue.Waiters.Any(IsOld)
            from contender in queue.Contenders
            where contender.IsHolder || IsOld(contender)
            select contender.Path;
        IReadOnlyCollection<LockDescription> queues = await ContenderReads.DescribeAsync(client, old, cancellationToken);
        return DeadlockFindings.Shorten(DeadlockFindings.Check(queues, now)).Select(static cycle => cycle with { Advice = Advice });

        bool IsOld(LockContender contender) => now - contender.Since > LockCycle.LongWait;
    }
}
