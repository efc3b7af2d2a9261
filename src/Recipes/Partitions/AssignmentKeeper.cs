using System.Numerics;
using System.Threading.Channels;
using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>What a member knows: the state of its group, and its own set.</summary>
internal sealed record PartitionState(PartitionGroupView View, PartitionSet Set);

/// <summary>
/// Publishes a member's set, and corrects the stored assignment when it is outdated. Every member does this, so a crashed one blocks nothing.
/// A member whose write is refused makes the group hash.
/// </summary>
internal sealed class AssignmentKeeper(RecipeContext context, Group group, PartitionMember member, AssignmentReference reference)
{
    public static readonly TimeSpan ProbeInterval = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan Stagger = TimeSpan.FromMilliseconds(100);

    private readonly Channel<bool> _wake = SignalChannel.Create();
    private readonly AssignmentStore _store = new(context.Client, group, reference);
    private volatile PartitionState? _state;
    private long? _outdatedAt;
    private long? _refusedAt;
    private bool _isQuotaFull;

    public void Update(PartitionState state)
    {
        _state = state;
        Wake();
    }

    /// <summary>Reports that a quota has refused a partition's lock. The assignment must not take the bytes that the locks need.</summary>
    public void OnQuotaFull()
    {
        Volatile.Write(ref _isQuotaFull, true);
        Wake();
    }

    /// <summary>Runs until it is canceled or the client is closed, and then throws.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        using BackgroundLoop loop = context.Loop($"Assigning the partitions of {group.Path.Parent}");
        using ITimer timer = context.Time.CreateTimer(_ => Wake(), state: null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        await foreach (bool _ in _wake.Reader.ReadAllAsync(stop))
            timer.Change(await loop.RetryAsync(() => StepAsync(_state!, stop), stop), Timeout.InfiniteTimeSpan);
    }

    private void Wake() => _wake.Writer.TryWrite(true);

    /// <summary>Returns the time after which the next step is due even if nothing changes.</summary>
    private async Task<TimeSpan> StepAsync(PartitionState state, CancellationToken stop)
    {
        bool isQuotaFull = Interlocked.Exchange(ref _isQuotaFull, false);
        if (isQuotaFull)
            MakeRoomForLocks(state.View);
        try
        {
            return await (_refusedAt is { } refusedAt ? HashAsync(refusedAt, state, isQuotaFull, stop) : AssignAsync(state.View, state.Set, stop));
        }
        catch (Exception e) when (RetryRules.IsTransient(e))
        {
            return RetryRules.RetryDelay;
        }
    }

    private void MakeRoomForLocks(PartitionGroupView view)
    {
        if (_refusedAt is null && view.Assignment is { Shares.Length: > 0 } stored)
        {
            _store.Reject(stored);
            context.Logger.AssignmentRefused(_store.Path, "a quota leaves no room for the partitions' locks. Delete data, or raise the quota");
        }

        // This also postpones the next probe for as long as locks are refused.
        _refusedAt = context.Time.GetTimestamp();
    }

    private async Task<TimeSpan> AssignAsync(PartitionGroupView view, PartitionSet set, CancellationToken stop)
    {
        await member.AnnounceAsync(view.Assignment is null ? PartitionMember.AsHashing(set.Digest) : set.Digest, stop);
        bool takesPart = view.Assignment is not null && view.Members.ContainsKey(member.Id);
        PartitionGroupView announced = view with { Members = view.Members.SetItem(member.Id, set.Digest) };
        if (takesPart && await _store.RetainAsync(announced, stop) is { } reason)
            return BeginHashing(reason);
        if (!takesPart || announced.Correction(set) is null)
        {
            _outdatedAt = null;
            return Timeout.InfiniteTimeSpan;
        }

        _outdatedAt ??= context.Time.GetTimestamp();
        TimeSpan wait = DelayOf(view, set) - context.Time.GetElapsedTime(_outdatedAt.Value);
        if (wait > TimeSpan.Zero)
            return wait;

        string? refusal = await _store.CorrectAsync(view, set, stop);
        _outdatedAt = null;
        return refusal is null ? BackgroundLoop.RetryDelay : BeginHashing(refusal);
    }

    private TimeSpan BeginHashing(string refusal)
    {
        context.Logger.AssignmentRefused(_store.Path, refusal);
        _refusedAt = context.Time.GetTimestamp();
        return TimeSpan.Zero;
    }

    /// <summary>
    /// Staggers the members, so that usually only the first uploads the assignment. A member whose set is missing cannot rely on another.
    /// </summary>
    private TimeSpan DelayOf(PartitionGroupView view, PartitionSet set) => view.Assignment!.Covers(set.Digest)
        ? Stagger * BitOperations.Log2((uint)view.Members.Keys.Count(id => string.CompareOrdinal(id, member.Id) <= 0))
        : TimeSpan.Zero;

    private async Task<TimeSpan> HashAsync(long refusedAt, PartitionState state, bool isQuotaFull, CancellationToken stop)
    {
        await member.AnnounceAsync(PartitionMember.AsHashing(state.Set.Digest), stop);
        if ((state.View.UsesHashing || isQuotaFull) && state.View.Assignment is { Shares.Length: > 0 })
            await _store.ClearAsync(state.View, stop);
        await reference.RemoveAsync(stop);
        if (isQuotaFull)
            await reference.FreeParentsAsync(stop);
        if (_store.BreaksConnection)
            return Timeout.InfiniteTimeSpan;

        TimeSpan wait = ProbeInterval - context.Time.GetElapsedTime(refusedAt);
        if (wait > TimeSpan.Zero)
            return wait;

        _refusedAt = context.Time.GetTimestamp();
        if (await _store.WouldAcceptAsync(state, stop))
            _refusedAt = null;
        return TimeSpan.Zero;
    }
}
