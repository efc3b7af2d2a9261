using System.Numerics;
using System.Threading.Channels;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>What a member knows: the state of its group, and its own set.</summary>
internal sealed record PartitionState(PartitionGroupView View, PartitionSet Set);

/// <summary>
/// Publishes a member's set, and corrects the stored assignment when it is outdated. Every member does this, so a crashed one blocks nothing.
/// A member whose write is refused makes the group hash.
/// </summary>
internal sealed class AssignmentKeeper(RecipeContext context, Group group, PartitionMember member, AssignmentReference reference, AssignmentEviction eviction)
{
    public static readonly TimeSpan ProbeInterval = TimeSpan.FromMinutes(1);

    /// <summary>How long the share of a member that has left waits for one that stands by after failures to resume.</summary>
    public static readonly TimeSpan ResumeWait = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan Stagger = TimeSpan.FromMilliseconds(100);

    private readonly Channel<bool> _wake = SignalChannel.Create();
    private readonly AssignmentStore _store = new(context.Client, group, reference);
    private readonly QuotaRules _quota = new(context.Client, group.Path.Parent, eviction);
    private readonly NoteAllowance _allowance = new(context, group);
    private readonly Settling _settling = new(context);
    private volatile Goal? _goal;
    private long? _outdatedAt;
    private long? _refusedAt;

    public void Update(PartitionState state, Announcement announcement)
    {
        _goal = new(state, announcement);
        Wake();
    }

    /// <summary>Runs until it is canceled or the client is closed, and then throws.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        using BackgroundLoop loop = context.Loop($"Assigning the partitions of {group.Path.Parent}");
        using ITimer timer = context.Time.CreateTimer(_ => Wake(), state: null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        await foreach (bool _ in _wake.Reader.ReadAllAsync(stop))
            timer.Change(await loop.RetryAsync(() => StepAsync(_goal!, stop), stop), Timeout.InfiniteTimeSpan);
    }

    private static TimeSpan Sooner(TimeSpan next, TimeSpan? other) =>
        other is { } due && (due < next || next == Timeout.InfiniteTimeSpan) ? due : next;

    private void Wake() => _wake.Writer.TryWrite(true);

    /// <summary>Returns the time after which the next step is due even if nothing changes.</summary>
    private async Task<TimeSpan> StepAsync(Goal goal, CancellationToken stop)
    {
        try
        {
            return await (_refusedAt is { } refusedAt ? HashAsync(refusedAt, goal.State, stop) : AnnounceAsync(goal, stop));
        }
        catch (Exception e) when (RetryRules.IsTransient(e))
        {
            return RetryRules.RetryDelay;
        }
    }

    private async Task<TimeSpan> AnnounceAsync(Goal goal, CancellationToken stop)
    {
        PartitionGroupView view = goal.State.View;
        bool isAllowed = await _allowance.AllowsAsync(goal.Announcement.Notes, stop);
        (PartitionSet set, MemberNotes notes) = isAllowed ? goal.Announcement : new(goal.State.Set);
        await member.AnnounceAsync(view.Assignment is null ? PartitionMember.AsHashing(set.Digest) : set.Digest, notes, view, stop);

        TimeSpan? settles = view.State == AssignmentState.Remembered ? null : _settling.Remaining(view, set);
        bool isSettled = settles <= TimeSpan.Zero;
        TimeSpan next = Sooner(await AssignAsync(view with { IsSettled = isSettled }, set, stop), isSettled ? null : settles);
        return Sooner(next, isAllowed ? null : ProbeInterval);
    }

    private async Task<TimeSpan> AssignAsync(PartitionGroupView view, PartitionSet set, CancellationToken stop)
    {
        bool takesPart = view.Assignment is not null && view.Members.ContainsKey(member.Id);
        PartitionGroupView announced = view with { Members = view.Members.SetItem(member.Id, set.Digest) };
        bool isOutdated = takesPart && announced.Correction(set) is not null;
        _outdatedAt = isOutdated ? _outdatedAt ?? context.Time.GetTimestamp() : null;
        if (!takesPart)
            return Timeout.InfiniteTimeSpan;

        TimeSpan wait = _outdatedAt is { } since ? DelayOf(view, set) - context.Time.GetElapsedTime(since) : Timeout.InfiniteTimeSpan;
        bool isDue = isOutdated && wait <= TimeSpan.Zero;
        if (await _store.RetainAsync(view, !announced.UsesHashing && (isDue || view.IsWritten), stop) is { } reason)
            return await OnRefusedAsync(announced, set, reason, stop);
        if (!isDue)
            return wait;

        string? refusal = await _store.CorrectAsync(view, set, stop);
        _outdatedAt = null;
        return refusal is null ? BackgroundLoop.RetryDelay : await OnRefusedAsync(announced, set, refusal, stop);
    }

    private async Task<TimeSpan> OnRefusedAsync(PartitionGroupView view, PartitionSet set, string refusal, CancellationToken stop)
    {
        _outdatedAt = null;
        if (refusal == QuotaRules.Refusal && await _quota.TryRememberAsync(view, set, stop))
            return BackgroundLoop.RetryDelay;

        context.Logger.AssignmentRefused(_store.Path, refusal);
        _refusedAt = context.Time.GetTimestamp();
        return TimeSpan.Zero;
    }

    /// <summary>Staggers the members, so that usually only the first uploads the assignment.</summary>
    private TimeSpan DelayOf(PartitionGroupView view, PartitionSet set)
    {
        // The space that a leave has freed in a full quota is for the locks first.
        bool isCovered = view.Assignment!.Covers(set.Digest);
        if (isCovered && view.State == AssignmentState.Remembered && view.HasOnlyLeaves)
            return ProbeInterval;

        // Others may remember a later assignment, so they write first.
        bool mayBeBehind = view.HasMissedWrite || view is { IsWritten: false, Assignment.Shares: [] };
        if (mayBeBehind && view.Oldest != member.Id)
            return 5 * Stagger;

        // A member whose set is missing cannot rely on another.
        if (!isCovered)
            return TimeSpan.Zero;

        // A leave ends a standby for failures. An earlier write would give the others the work of both members for a moment.
        TimeSpan turn = Stagger * BitOperations.Log2((uint)view.Members.Keys.Count(id => string.CompareOrdinal(id, member.Id) <= 0));
        bool awaitsResume = view.Notes.Values.Any(static notes => notes is { StandsBy: true, IsFailing: true })
            && view.Assignment.Shares.Any(share => !view.Members.ContainsKey(share.Owner));
        return awaitsResume ? ResumeWait + turn : turn;
    }

    private async Task<TimeSpan> HashAsync(long refusedAt, PartitionState state, CancellationToken stop)
    {
        await member.AnnounceAsync(PartitionMember.AsHashing(state.Set.Digest), notes: default, state.View, stop);
        if (state.View.UsesHashing && state.View.Assignment is { Shares.Length: > 0 })
            await _store.ClearAsync(state.View, stop);
        await reference.RemoveAsync(stop);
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

    private sealed record Goal(PartitionState State, Announcement Announcement);
}
