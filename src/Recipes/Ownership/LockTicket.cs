using System.Collections.Immutable;
using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>
/// The record that a call for a lock leaves in its caller's execution context, so that later calls know which locks their caller holds.
/// An async method cannot change its caller's context, so a method that is not async calls <see cref="Begin"/>. Thread-safe.
/// </summary>
/// <remarks>The context also flows into work that the holder does not await, so a ticket is evidence for a warning, and for nothing more.</remarks>
internal sealed class LockTicket : IDisposable
{
    public const int MaxLocks = HeldLock.MaxCount;

    // Never changed in place, because parallel tasks would see each other's locks.
    private static readonly AsyncLocal<LockTicket[]?> Flow = new();

    private ImmutableArray<Hold> _own = [];

    // The locks that the caller held when it made the call. Null once the call has ended.
    private volatile Hold[]? _outer;

    private LockTicket(Hold[] outer) => _outer = outer;

    /// <summary>The ticket of the caller's most recent call.</summary>
    public static LockTicket? Latest => Flow.Value?[^1];

    /// <summary>The message about the cycle that the call was part of when its timeout ended, if one was found.</summary>
    public string? Deadlock { get; set; }

    private bool IsLive => _outer is not null || !_own.IsEmpty;

    public static LockTicket Begin()
    {
        LockTicket[] live = Flow.Value is { } earlier ? Array.FindAll(earlier, static ticket => ticket.IsLive) : [];
        var ticket = new LockTicket(live.Length == 0 && !LockScope.HasHolds ? [] : HoldsOf(live));
        Flow.Value = [.. live.Length < MaxLocks ? live : WithoutOne(live), ticket];
        return ticket;
    }

    /// <summary>Returns the client's locks that the caller keeps while this call waits, with the earlier parts of a composite lock.</summary>
    public Hold[] HeldBy(ICoordinationClient client) => _outer is { } outer && outer.Length + _own.Length > 0 ? HeldBy(client, outer) : [];

    public void Add(Hold hold) => ImmutableInterlocked.Update(
        ref _own, static (own, added) => (own.Length < MaxLocks ? own : own.RemoveAt(0)).Add(added), hold);

    public void Remove(Hold hold) => ImmutableInterlocked.Update(
        ref _own, static (own, released) => own is [var only] && only == released ? [] : own.Remove(released), hold);

    /// <summary>Ends the call. The ticket keeps the locks that the call acquired until they are released.</summary>
    public void Dispose() => _outer = null;

    private static Hold[] HoldsOf(LockTicket[] tickets) =>
        [.. LockScope.HoldsAround.Concat(tickets.SelectMany(static ticket => ticket._own)).Distinct().TakeLast(MaxLocks)];

    /// <summary>Makes room. A call that is still waiting goes first, so that many unawaited calls do not hide a held lock.</summary>
    private static LockTicket[] WithoutOne(LockTicket[] tickets)
    {
        int index = Math.Max(0, Array.FindIndex(tickets, static ticket => ticket._own.IsEmpty));
        return [.. tickets.AsSpan(0, index), .. tickets.AsSpan(index + 1)];
    }

    private Hold[] HeldBy(ICoordinationClient client, Hold[] outer) =>
        [.. outer.Concat(_own).Where(hold => hold.IsHeld && hold.Context.Client == client).TakeLast(MaxLocks)];
}
