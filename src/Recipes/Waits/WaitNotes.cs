using System.Reactive.Disposables;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>The notes of one client that may be stored. They give their space back when a quota refuses a contender. Thread-safe.</summary>
internal sealed class WaitNotes
{
    private readonly Lock _gate = new();
    private readonly HashSet<WaitNote> _stored = [];
    private Task? _withdrawal;
    private int _retries;
    private int _removals;

    /// <summary>Changes whenever a note is removed.</summary>
    public int Stamp => Volatile.Read(ref _removals);

    /// <summary>Whether a quota has refused a write while notes were stored.</summary>
    /// <param name="stamp">The value of <see cref="Stamp"/> before the write was sent.</param>
    public bool MayHaveDisplaced(CoordinationException refusal, int stamp)
    {
        lock (_gate)
            return refusal.Code == ErrorCode.QuotaExceeded && (_stored.Count > 0 || _removals != stamp);
    }

    /// <summary>Admits a note before it is written. Returns false if its wait has ended, or while a refused contender needs the space.</summary>
    public bool TryAdd(WaitNote note)
    {
        lock (_gate)
        {
            if (_retries > 0 || !note.IsWaiting)
                return false;
            _stored.Add(note);
            return true;
        }
    }

    public void Remove(WaitNote note)
    {
        lock (_gate)
        {
            if (_stored.Remove(note))
                _removals++;
        }
    }

    /// <summary>Removes all notes from their znodes. No new note is written until the result is disposed.</summary>
    public async Task<IDisposable> WithdrawAsync(ICoordinationClient client, CancellationToken cancellationToken)
    {
        Task withdrawal;
        lock (_gate)
        {
            if (_retries++ == 0)
                _withdrawal = WithdrawAllAsync(client, [.. _stored]);
            withdrawal = _withdrawal!;
        }

        IDisposable retry = Disposable.Create(EndRetry);
        try
        {
            await withdrawal.WaitAsync(cancellationToken);
            return retry;
        }
        catch (Exception)
        {
            retry.Dispose();
            throw;
        }
    }

    private static async Task WithdrawAllAsync(ICoordinationClient client, WaitNote[] notes)
    {
        // Leave the caller's lock before sending anything.
        await Task.Yield();
        await Task.WhenAll(notes.Select(static note => note.WithdrawAsync()));

        // A quota counts only committed writes, and the deletes of other contenders with notes can still be in flight.
        await ((Task)client.SyncAsync("/").AsTask()).ConfigureAwait(RetryRules.NoThrow);
    }

    private void EndRetry()
    {
        lock (_gate)
        {
            if (--_retries == 0)
                _withdrawal = null;
        }
    }
}
