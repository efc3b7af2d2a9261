using System.Reactive.Linq;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Layout: a group at <c>&lt;path&gt;/members</c>, the assignment at <c>&lt;path&gt;/assignment/current</c>, and one lock per partition at
/// <c>&lt;path&gt;/partitions/&lt;name&gt;</c>. The assignment names each partition's owner, and the lock ensures that the previous owner has
/// stopped.
/// </summary>
internal sealed class Partitioner(RecipeContext context, ZnodePath path, IObservable<IEnumerable<string>> source, PartitionedServiceOptions options)
    : IPartitioner
{
    public const string LocksName = "partitions";

    private readonly Group _group = new(context, path / PartitionGroupView.GroupName);

    public Partitioner(RecipeContext context, ZnodePath path, IEnumerable<string> partitions, LockOptions options)
        : this(context, path, Observable.Return(Checked(partitions)), options)
    {
    }

    public Partitioner(RecipeContext context, ZnodePath path, IObservable<IEnumerable<string>> partitions, LockOptions options)
        : this(context, path, partitions ?? throw new ArgumentNullException(nameof(partitions)), WithoutBackoff(options))
    {
    }

    public TimeSpan GracePeriod => options.GracePeriod;

    public async Task RunAsync(Func<Partition, CancellationToken, Task> work, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(work);
        await LeaveContext.Now();
        string identity = options.Identity ?? RecipeContext.DefaultIdentity;
        using var failures = new FailureTracker(context, RecipeNames.Partition, path, identity);
        void RecordJoin(Exception? failure) => failures.RecordAttempt(FailureTracker.AllPartitions, failure);
        var runner = new PartitionRunner(context, path, options, work, failures);
        var standIn = new PartitionStandIn(context, runner);
        var workers = new PartitionWorkers(runner.RunAsync, standIn.RunAsync);
        using var hashing = new HashingReport(context, path);
        using var share = new ShareReport(context, path);
        PartitionMembership? membership = null;
        try
        {
            await context.StandByUnderBuildToolAsync(cancellationToken);
            await foreach (PartitionState state in States(RecordJoin).ReadLatestAsync(static (_, newer) => newer, cancellationToken))
            {
                membership ??= new(context, _group, identity, state.Set, failures);
                (HashSet<string> owned, PartitionSet offered) = membership.Update(state);
                share.Update(owned);
                workers.RunOnly(owned, standIn.Update(state with { Set = offered }, membership.Id));
                hashing.Update(state.View);
            }
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The caller stopped the partitioner.
        }
        finally
        {
            // Leave the group before the delegates return, so that the new owners are already waiting when the locks are released.
            Task stopped = workers.StopAsync();
            if (membership is not null)
                await membership.DisposeAsync();
            await stopped;
        }
    }

    private static string[] Checked(IEnumerable<string> partitions)
    {
        ArgumentNullException.ThrowIfNull(partitions);
        string[] names = [.. partitions];
        foreach (string name in names)
            ArgumentException.ThrowIfNullOrEmpty(name, nameof(partitions));
        return names;
    }

    private static PartitionedServiceOptions WithoutBackoff(LockOptions options) =>
        new() { Identity = options.Identity, Policy = options.Policy, MaxRestartDelay = TimeSpan.Zero };

    private IObservable<PartitionState> States(Action<Exception?> attempted) => PartitionGroupView.Observe(context, _group, attempted)
        .Do(_ => attempted(null))
        .CombineLatest(new PartitionSource(context, path, source).Sets, static (view, set) => new PartitionState(view, set));
}
