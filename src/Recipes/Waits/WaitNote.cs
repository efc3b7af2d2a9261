using System.Diagnostics.CodeAnalysis;
using System.Text;
using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>
/// The list of <see cref="HeldLock"/>s that a waiter adds to its znode. It is written in the background, and only once the caller waits, so
/// it can neither fail nor delay a free lock. Thread-safe.
/// </summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "No wait handle is created.")]
internal sealed class WaitNote
{
    /// <summary>A caller whose position is not known yet counts as waiting after this time.</summary>
    private static readonly TimeSpan UnknownPositionDelay = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan RetryDelay = LockCycle.LongWait / 2;

    private readonly SemaphoreSlim _turn = new(1);
    private readonly ICoordinationClient _client;
    private readonly WaitNotes _notes;
    private readonly Contender _waiter;
    private readonly string _list;
    private readonly ITimer _timer;
    private volatile bool _isPostponed;
    private volatile bool _hasEnded;

    private WaitNote(RecipeContext context, Contender waiter, string list)
    {
        (_client, _notes, _waiter, _list) = (context.Client, PerClient<WaitNotes>.Of(context), waiter, list);
        _timer = context.Time.CreateTimer(
            static note => _ = ((WaitNote)note!).WriteAsync(isNew: false), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    public bool IsWaiting => !_hasEnded;

    /// <summary>Whether the note is missing from its znode, and will be written later.</summary>
    public bool IsPostponed => _isPostponed;

    /// <summary>Returns null if the caller does not wait, or holds no other lock.</summary>
    public static WaitNote? Start(RecipeContext context, ContenderQueue queue, QueueArrival arrival, WaitLimit limit)
    {
        Contender waiter = arrival.Contender;
        if (arrival.View is { Place.Ahead: 0 } || limit.HasElapsed || waiter.Ticket?.HeldBy(context.Client) is not [_, ..] holds)
            return null;
        if (HeldLock.Format(Array.ConvertAll(holds, static hold => hold.AsHeldLock)) is not { } list)
            return null;

        var note = new WaitNote(context, waiter, list);
        if (waiter.Waiter?.Queue.IsFlooded == true)
            note.Postpone(RetryDelay);
        else if (arrival.View is not null || (queue.Kind.BlocksItself && waiter.Waiter?.Predecessor is not null))
            _ = note.WriteAsync(isNew: true);
        else
            note.Postpone(UnknownPositionDelay);
        return note;
    }

    /// <summary>Ends the wait. A holder keeps its note, because removing it would cost another write.</summary>
    public void End(Hold? hold)
    {
        _hasEnded = true;
        _timer.Dispose();
        _ = ForgetAsync(hold?.Ended ?? Task.CompletedTask);
    }

    /// <summary>Removes the note from its znode. A caller that still waits writes it again later. Never fails.</summary>
    public async Task WithdrawAsync()
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        await _turn.WaitAsync();
        try
        {
            Postpone(RetryDelay);
            await ContenderData.RewriteAsync(_client, _waiter, HeldLock.RemoveFrom);
            _notes.Remove(this);
        }
        catch (Exception)
        {
            // Far above its quota, Apache ZooKeeper refuses even this write. The note then goes with its znode.
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task ForgetAsync(Task released)
    {
        await released;
        _notes.Remove(this);
    }

    /// <param name="isNew">Whether the znode has just been created, so that it need not be read first.</param>
    private async Task WriteAsync(bool isNew)
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        await _turn.WaitAsync();
        try
        {
            if (!_notes.TryAdd(this))
            {
                Postpone(RetryDelay);
                return;
            }

            // Data that has been replaced, as by Curator's release request, no longer describes the waiter.
            string own = Encoding.UTF8.GetString(_waiter.Data.Span);
            if (!isNew || !await ContenderData.TrySetAsync(_client, _waiter, HeldLock.AddTo(own, _list), version: 0))
                await ContenderData.RewriteAsync(_client, _waiter, data => data.EndsWith(own, StringComparison.Ordinal) ? HeldLock.AddTo(data, _list) : data);
            _isPostponed = false;
        }
        catch (Exception e)
        {
            // The lock works without its note.
            _isPostponed = false;
            if (ContenderData.MayRetryAfter(e))
                Postpone(RetryDelay);
        }
        finally
        {
            _turn.Release();
        }
    }

    // A disposed timer ignores the change.
    private void Postpone(TimeSpan delay)
    {
        _isPostponed = true;
        _timer.Change(delay, Timeout.InfiniteTimeSpan);
    }
}
