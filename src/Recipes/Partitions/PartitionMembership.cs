using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>One instance's part in the group, from its first set until it leaves.</summary>
internal sealed class PartitionMembership : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly RecipeContext _context;
    private readonly PartitionMember _member;
    private readonly PartitionOwnership _ownership;
    private readonly AssignmentReference _reference;
    private readonly StandbyMonitor _standby;
    private readonly Task _keeping;

    public PartitionMembership(RecipeContext context, Group group, string identity, PartitionSet first, FailureTracker failures)
    {
        ZnodePath assignment = PartitionAssignment.PathOf(group.Path.Parent);
        var eviction = new AssignmentEviction(context, assignment, identity);
        _context = context;
        _member = new(context, group, first.Digest, failure => failures.RecordAttempt(FailureTracker.AllPartitions, failure));
        _ownership = new(_member.Id);
        _reference = new(context.Client, assignment, _member.Id, identity);
        var keeper = new AssignmentKeeper(context, group, _member, _reference, eviction);
        _standby = new(context, group.Path.Parent, _member.Id, failures, keeper.Update);
        _keeping = Task.WhenAll(keeper.RunAsync(_stop.Token), eviction.RunAsync(_stop.Token));
    }

    public string Id => _member.Id;

    /// <summary>Returns the names of the partitions that this instance runs, and the set that it offers to run.</summary>
    public (HashSet<string> Owned, PartitionSet Offered) Update(PartitionState state)
    {
        // An instance that stands by keeps its partitions until the assignment moves them, so a refused write stops no work.
        HashSet<string> owned = _ownership.Update(state.View, state.Set);
        return (owned, _standby.Update(state, owned));
    }

    public async ValueTask DisposeAsync()
    {
        _standby.Dispose();
        await _stop.CancelAsync();
        await _keeping.ConfigureAwait(RetryRules.NoThrow);
        _stop.Dispose();
        await _member.DisposeAsync();
        await _context.Cleanups.WaitAsync(_reference.RemoveAsync(CancellationToken.None), _context.Client.Session.Lost);
    }
}
