using System.Collections.Concurrent;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Tracks a client's unfinished deletes of lock znodes whose names have no UUID. Such a delete takes several round trips, and a new
/// acquisition must wait for it. Otherwise, the new znode would queue after the old one, and zero-timeout attempts could keep failing on a
/// free lock.
/// </summary>
internal static class PendingRemovals
{
    /// <summary>Tracks a removal from a queue until it ends. The returned task has the removal's outcome.</summary>
    public static async Task NoteAsync(ICoordinationClient client, ZnodePath queue, Task removal)
    {
        Removals removals = PerClient<Removals>.Of(client);
        removals[removal] = queue;
        try
        {
            await removal;
        }
        finally
        {
            removals.TryRemove(removal, out _);
        }
    }

    /// <summary>Waits for the pending removals from a queue, or until the session is lost.</summary>
    /// <exception cref="ConnectionUnavailableException">Removals are pending and the client cannot connect.</exception>
    public static async Task WaitAsync(ICoordinationClient client, ZnodePath queue, CancellationToken cancellationToken)
    {
        Task[] removals = [.. PerClient<Removals>.Of(client).Where(pair => pair.Value == queue).Select(static pair => pair.Key)];
        if (removals.Length > 0)
            await client.ConnectAsync(cancellationToken);
        foreach (Task removal in removals)
            await removal.WaitAsync(client.Session.Lost).WaitAsync(cancellationToken).ConfigureAwait(RetryRules.NoThrow);
        cancellationToken.ThrowIfCancellationRequested();
    }

    private sealed class Removals : ConcurrentDictionary<Task, ZnodePath>;
}
