using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Decides when one client's calls may create a znode. It never decides which call holds a lock.</summary>
internal sealed class Admission
{
    private readonly EntryWindow _window = new();

    /// <summary>The gates that are in use. The dictionary's lock also guards their state.</summary>
    public Dictionary<AttemptGate.Key, AttemptGate> Gates { get; } = [];

    /// <summary>Returns false if the call cannot wait and other callers have every vacancy. A call with time left always passes.</summary>
    public async ValueTask<bool> AdmitAsync(LockCall call, Permit permit)
    {
        if (!call.Limit.HasElapsed)
            return true;

        AttemptGate.Round? round;
        var key = new AttemptGate.Key(permit.Queue.Path, permit.Queue.Kind, permit.Queue.Observer.Capacity, permit.Count);
        lock (Gates)
        {
            if (!Gates.TryGetValue(key, out AttemptGate? gate))
                Gates.Add(key, gate = new(permit.Queue, key, Gates));
            round = gate.Enter(waiters: call.Queue?.Users ?? 0);
            permit.Gate = gate;
        }

        if (round is not null && !await round.TakeTurnAsync(permit.Canceled))
        {
            permit.HasAcquired = false;
            return false;
        }

        permit.Turn = round;
        return true;
    }

    /// <summary>Waits in the client's backlog. A call whose timeout elapses there must be admitted again, and gets null if it is not.</summary>
    /// <param name="permit">Null only for a call without a timeout.</param>
    public async ValueTask<EntryWindow.Slot?> TakeSlotAsync(LockCall call, ZnodePath path, Permit? permit, CancellationToken cancellationToken)
    {
        if (call.HasEntered)
            return new();
        if (!call.Limit.HasElapsed)
        {
            if (await _window.TakeAsync(call.Context, path, call.Limit.Elapsed, cancellationToken) is { } slot)
                return slot;
            if (!await AdmitAsync(call, permit!))
                return null;
        }

        return await _window.TakeAsync(call.Context, path, elapsed: CancellationToken.None, cancellationToken);
    }
}
