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
    private readonly AssignmentKeeper _keeper;
    private readonly Task _keeping;

    /// <param name="isTemporary">Whether the assignment is stored only to pass it to other members.</param>
    /// <param name="attempted">Receives every failure to join, and null for every success.</param>
    public PartitionMembership(RecipeContext context, Group group, string identity, PartitionSet first, bool isTemporary, Action<Exception?> attempted)
    {
        ZnodePath assignment = PartitionAssignment.PathOf(group.Path.Parent);
        var eviction = new AssignmentEviction(context, assignment, identity);
        _context = context;
        _member = new(context, group, first.Digest, attempted);
        _ownership = new(_member.Id);
        _reference = new(context.Client, assignment, _member.Id, identity, isTemporary);
        _keeper = new(context, group, _member, _reference, eviction);
        _keeping = Task.WhenAll(_keeper.RunAsync(_stop.Token), eviction.RunAsync(_stop.Token));
    }

    public string Id => _member.Id;

    /// <summary>Returns the names of the partitions that this instance runs.</summary>
    public HashSet<string> Update(PartitionState state)
    {
        _keeper.Update(state);
        return _ownership.Update(state.View, state.Set);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _keeping.ConfigureAwait(RetryRules.NoThrow);
        _stop.Dispose();
        await _member.DisposeAsync();
        await _context.Cleanups.WaitAsync(_reference.RemoveAsync(CancellationToken.None), _context.Client.Session.Lost);
    }
}
