using System.Collections.Concurrent;
using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Client;

/// <summary>Deletes that go on in the background until the znode is known to be gone.</summary>
/// <param name="operations">The operations.</param>
/// <param name="metrics">Counts the pending deletes.</param>
/// <param name="log">Logs failures that no caller is waiting for.</param>
/// <param name="closing">Fires when the client is disposed.</param>
internal sealed class GuaranteedDeletes(ZnodeOperations operations, ClientMetrics metrics, ILogger log, CancellationToken closing)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan PauseWhileRefused = TimeSpan.FromSeconds(1);

    /// <summary>The newest of the refused deletes of each path and version: it alone goes on.</summary>
    private readonly ConcurrentDictionary<(ZnodePath Path, int? Version), object> _refused = new();

    /// <summary>The prefixes that are still to be looked for, of every parent that is being searched. Its own lock.</summary>
    private readonly Dictionary<ZnodePath, HashSet<string>> _sought = [];

    private TaskCompletionSource? _finished;

    // In this order: of a reset in between the zxid is believed to be from before.
    private Sight Now => new(operations.Loop.Publisher.HistoryResets, operations.Loop.LastZxidSeen);

    /// <summary>Starts a delete.</summary>
    /// <param name="path">The znode.</param>
    /// <param name="version">The expected version; null for any.</param>
    /// <returns>
    /// False if it was absent already. To be awaited, or left with <see cref="Leave"/>. Fails with <see cref="ErrorCode.NotReadOnly"/> while the
    /// delete goes on.
    /// </returns>
    public async Task<bool> StartAsync(ZnodePath path, int? version)
    {
        Sight seen = Now;
        SessionPublisher publisher = operations.Loop.Publisher;
        var owner = new Owner(publisher.Session.Id, MayHaveMadeAnother: false);
        metrics.PendingDelete(1);
        try
        {
            return await DeleteAsync(path, version, seen, owner, seen.Zxid != 0 && publisher.State == SessionState.Connected);
        }
        catch (CoordinationException e) when (e.Code == ErrorCode.NotReadOnly)
        {
            // Full disks or a lost quorum can last, so the caller gets the error and the delete continues in the background. It targets the
            // znode that exists now, not one that the caller creates later. Without a quorum, the current state has not been read.
            if (publisher.State != SessionState.ConnectedReadOnly)
                seen = Now;
            GoOn(path, version, seen, owner with { MayHaveMadeAnother = true });
            throw;
        }
        catch (CoordinationException e)
        {
            log.DeleteGivenUp(path.Value, e.Message);
            throw;
        }
        finally
        {
            CountDown();
        }
    }

    /// <summary>
    /// Searches for what a create with this prefix may have left, and deletes it. One search serves all creates below a parent: during an outage
    /// every attempt that times out leaves one, and all of them would meet the servers when they are back.
    /// </summary>
    /// <param name="parent">The parent.</param>
    /// <param name="prefix">The prefix that no other create has; as long as <see cref="ProtectedCreate.PrefixLength"/>.</param>
    public void Find(ZnodePath parent, string prefix)
    {
        lock (_sought)
        {
            if (_sought.TryGetValue(parent, out HashSet<string>? prefixes))
            {
                prefixes.Add(prefix);
                return;
            }

            _sought.Add(parent, new(StringComparer.Ordinal) { prefix });
        }

        Leave(CountedAsync(() => SearchAsync(parent), parent));
    }

    /// <summary>Leaves a delete to itself: how it fails is logged, and the end of the client ends it.</summary>
    /// <param name="delete">The delete.</param>
    public static void Leave(Task delete) => _ = ObserveAsync(delete);

    /// <summary>Waits, for at most the session timeout, until no pending delete depends on the current session.</summary>
    /// <returns>A task.</returns>
    /// <exception cref="InvalidOperationException">The servers refuse them at present.</exception>
    public async Task FinishAsync()
    {
        // Without a quorum, the session cannot be handed over, and deletes cannot complete.
        if (operations.Loop.Ticket is null)
            return;

        SessionInfo session = operations.Loop.Publisher.Session;
        try
        {
            await NoneIsUnderWayAsync().WaitAsync(session.Timeout, operations.Loop.Time.Timeouts, session.Lost);
        }
        catch (OperationCanceledException)
        {
            // The session is lost, and takes nothing along.
        }
        catch (TimeoutException e)
        {
            throw new InvalidOperationException("Cannot detach the session: deletes are pending. Retry when the servers accept writes.", e);
        }
    }

    private async Task NoneIsUnderWayAsync()
    {
        while (metrics.PendingDeletes > 0)
        {
            var finished = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            Interlocked.Exchange(ref _finished, finished);
            if (metrics.PendingDeletes > 0)
                await finished.Task;
        }
    }

    // Observes the task, so that its failure does not raise UnobservedTaskException.
    private static async Task ObserveAsync(Task task) =>
        await task.ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);

    // Of a closed client the next attempt says so.
    private async Task PauseAsync(TimeSpan pause) => await Task.Delay(pause, operations.Loop.Time.Pauses, closing)
        .ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);

    private async Task CountedAsync(Func<Task> work, ZnodePath path)
    {
        metrics.PendingDelete(1);
        try
        {
            await work();
        }
        catch (CoordinationException e)
        {
            log.DeleteGivenUp(path.Value, e.Message);
        }
        finally
        {
            CountDown();
        }
    }

    private void CountDown()
    {
        metrics.PendingDelete(-1);
        if (metrics.PendingDeletes == 0)
            Volatile.Read(ref _finished)?.TrySetResult();
    }

    // A method of its own: the closure would be made for every delete.
    private void GoOn(ZnodePath path, int? version, Sight seen, Owner owner) => Leave(CountedAsync(() => GoOnAsync(path, version, seen, owner), path));

    private async Task<bool> GoOnAsync(ZnodePath path, int? version, Sight seen, Owner owner)
    {
        object newest = new();
        _refused[(path, version)] = newest;
        try
        {
            while (true)
            {
                await PauseAsync(PauseWhileRefused);
                if (!_refused.TryGetValue((path, version), out object? other) || other != newest)
                    return true;

                try
                {
                    return await DeleteAsync(path, version, seen, owner, goesOutAtOnce: false);
                }
                catch (CoordinationException e) when (e.Code == ErrorCode.NotReadOnly)
                {
                    // Once more.
                }
            }
        }
        finally
        {
            _refused.TryRemove(new((path, version), newest));
        }
    }

    /// <summary>
    /// After an outage, the path may hold another client's znode. The target is no newer than the state this client had seen, or belongs to
    /// its session (the create's reply was lost). So only a delete that is sent immediately skips the check, and no request outlives its
    /// session. After the servers' data is replaced, only the session identifies the target. If it survived, a released lock's znode must
    /// still be deleted.
    /// </summary>
    private async Task<bool> DeleteAsync(ZnodePath path, int? version, Sight seen, Owner owner, bool goesOutAtOnce)
    {
        SessionInfo session = operations.Loop.Publisher.Session;
        for (bool first = true; ; first = false)
        {
            try
            {
                if (!first || !goesOutAtOnce)
                {
                    // What an earlier attempt has set in motion is over when this is answered.
                    await operations.SyncAsync(path, CancellationToken.None);
                    session = operations.Loop.Publisher.Session;
                    if (await operations.ExistsAsync(path, CancellationToken.None) is not { } stat)
                        return !first;

                    // A client that has seen no state yet targets the first znode that it finds.
                    seen = seen.Zxid == 0 ? Now with { Zxid = stat.Czxid } : seen;
                    bool isOwn = stat.EphemeralOwner != 0 && stat.EphemeralOwner == owner.Session;
                    bool isReplaced = seen.History != Now.History;
                    if (!isOwn && isReplaced)
                        break;
                    if (!isReplaced && stat.Czxid > seen.Zxid && (!isOwn || owner.MayHaveMadeAnother))
                        return true;
                }

                return await operations.DeleteAsync(path, version, once: true, session.Lost) || !first;
            }
            catch (Exception e) when (Refusal.IsTransient(e) || (e is OperationCanceledException && session.Lost.IsCancellationRequested))
            {
                await PauseAsync(Pause);
            }
        }

        // Thrown inside the loop it would be taken for a broken connection, after which the same is tried again.
        throw new OutcomeUnknownException(
            $"The servers' data was replaced while deleting {path}. The znode was kept because it may now belong to another client.", path);
    }

    /// <summary>A look counts only for the creates that were given up before it began.</summary>
    private async Task<bool> SearchAsync(ZnodePath parent)
    {
        try
        {
            while (TakeSought(parent) is { } prefixes)
                await FindAndDeleteAsync(parent, prefixes);
            return true;
        }
        catch (Exception)
        {
            lock (_sought)
                _sought.Remove(parent);
            throw;
        }
    }

    /// <returns>Null if nothing is left; then the search is over, and the next prefix begins another one.</returns>
    private HashSet<string>? TakeSought(ZnodePath parent)
    {
        lock (_sought)
        {
            _sought.Remove(parent, out HashSet<string>? prefixes);
            if (prefixes is not { Count: > 0 })
                return null;
            _sought.Add(parent, new(StringComparer.Ordinal));
            return prefixes;
        }
    }

    private async Task FindAndDeleteAsync(ZnodePath parent, HashSet<string> prefixes)
    {
        const int Length = ProtectedCreate.PrefixLength;
        while (true)
        {
            try
            {
                await operations.SyncAsync(parent, CancellationToken.None);
                ZnodeChildren children = await operations.GetChildrenAsync(parent, CancellationToken.None);
                foreach (string name in children.Names.Where(name => name.Length >= Length && prefixes.Contains(name[..Length])))
                    await operations.DeleteAsync(parent.Child(name), null, CancellationToken.None);
                return;
            }
            catch (ZnodeNotFoundException)
            {
                return;
            }
            catch (Exception e) when (Refusal.IsTransient(e) && !closing.IsCancellationRequested)
            {
                await Task.Delay(Pause, operations.Loop.Time.Pauses, closing);
            }
            catch (CoordinationException e) when (e.Code == ErrorCode.NotReadOnly)
            {
                await Task.Delay(PauseWhileRefused, operations.Loop.Time.Pauses, closing);
            }
        }
    }

    /// <summary>How far the client had seen the tree.</summary>
    /// <param name="History">In which history: how often the servers' data had been replaced.</param>
    /// <param name="Zxid">The newest zxid; 0 if it had seen nothing.</param>
    private readonly record struct Sight(int History, long Zxid);

    /// <summary>The caller that requested a delete.</summary>
    /// <param name="Session">The caller's session.</param>
    /// <param name="MayHaveMadeAnother">Whether the caller received an error and may have reused the path since.</param>
    private readonly record struct Owner(long Session, bool MayHaveMadeAnother);
}
