using System.Collections.Concurrent;
using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Client;

/// <summary>Retries deletes in the background until the znode is known to be gone.</summary>
/// <param name="metrics">Counts the pending deletes.</param>
/// <param name="log">Logs failures that no caller is waiting for.</param>
/// <param name="closing">Canceled when the client is disposed.</param>
internal sealed class GuaranteedDeletes(ZnodeOperations operations, ClientMetrics metrics, ILogger log, CancellationToken closing)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan PauseWhileRefused = TimeSpan.FromSeconds(1);

    /// <summary>
    /// For each path and version, an object that identifies the latest delete that the servers rejected. Earlier deletes stop retrying.
    /// </summary>
    private readonly ConcurrentDictionary<(ZnodePath Path, int? Version), object> _refused = new();

    /// <summary>
    /// For each parent, the unique name prefixes of failed creates whose znodes must still be found and deleted. Lock the dictionary to use
    /// it.
    /// </summary>
    private readonly Dictionary<ZnodePath, HashSet<string>> _pendingPrefixes = [];

    private TaskCompletionSource? _finished;

    // HistoryResets counts how often the servers' data was replaced. Read it before the zxid: if the data is replaced between the two
    // reads, the count is then outdated, and CheckAndDeleteAsync does not trust the zxid.
    private SeenState Now => new(operations.Loop.Publisher.HistoryResets, operations.Loop.LastZxidSeen);

    /// <summary>Starts a delete.</summary>
    /// <param name="version">The expected version; null for any.</param>
    /// <returns>
    /// False if the znode was already absent. Await the task or pass it to <see cref="Leave"/>. If it fails with <see
    /// cref="ErrorCode.NotReadOnly"/>, the delete continues in the background.
    /// </returns>
    public async Task<bool> StartAsync(ZnodePath path, int? version)
    {
        SeenState seen = Now;
        SessionPublisher publisher = operations.Loop.Publisher;
        SessionInfo session = publisher.Session;
        var owner = new Owner(session.Id, MayHaveReusedPath: false);
        metrics.PendingDelete(1);
        try
        {
            bool goesOutAtOnce = seen.Zxid != 0 && publisher.State == SessionState.Connected;
            try
            {
                // The root may be a chroot that does not exist yet, which takes more than one request.
                if (goesOutAtOnce && path.IsRoot)
                    return await operations.DeleteAsync(path, version, session.Lost, once: true);
                if (goesOutAtOnce)
                    return operations.WasDeleted(await operations.SendDeleteAsync(path, version, once: true, session.Lost), path);
            }
            catch (Exception e) when (IsRetried(e, session))
            {
                await PauseAsync(Pause);
            }

            return await CheckAndDeleteAsync(path, version, seen, owner, wasSent: goesOutAtOnce);
        }
        catch (CoordinationException e) when (e.Code == ErrorCode.NotReadOnly)
        {
            // A full disk or a lost quorum can last a long time, so report the error and keep retrying in the background. Record the latest
            // zxid, so that the retries delete the znode that exists now and not one that the caller creates later. A read-only server's
            // state may not be current, so in that case keep the zxid from the start of the call.
            if (publisher.State != SessionState.ConnectedReadOnly)
                seen = Now;
            ContinueInBackground(path, version, seen, owner with { MayHaveReusedPath = true });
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
    /// Finds and deletes any znode that a failed create with this name prefix left behind. All creates under a parent share one search, so
    /// that the creates that timed out during an outage do not flood the servers with searches afterward.
    /// </summary>
    /// <param name="prefix">The create's unique prefix, of length <see cref="ProtectedCreate.PrefixLength"/>.</param>
    public void Find(ZnodePath parent, string prefix)
    {
        lock (_pendingPrefixes)
        {
            if (_pendingPrefixes.TryGetValue(parent, out HashSet<string>? prefixes))
            {
                prefixes.Add(prefix);
                return;
            }

            _pendingPrefixes.Add(parent, new(StringComparer.Ordinal) { prefix });
        }

        Leave(CountedAsync(() => SearchAsync(parent), parent));
    }

    /// <summary>Lets a delete continue in the background. The delete logs its own failure and ends when the client is disposed.</summary>
    public static void Leave(Task delete) => _ = ObserveAsync(delete);

    /// <summary>Waits, for at most the session timeout, until no pending delete depends on the current session.</summary>
    /// <exception cref="InvalidOperationException">
    /// The deletes did not complete in time, for example because the servers reject writes.
    /// </exception>
    public async Task FinishAsync()
    {
        // Without a quorum, the session cannot be handed over, and deletes cannot complete.
        if (operations.Loop.Ticket is null)
            return;

        SessionInfo session = operations.Loop.Publisher.Session;
        try
        {
            await WaitUntilNoneInFlightAsync().WaitAsync(session.Timeout, operations.Loop.Time.Timeouts, session.Lost);
        }
        catch (OperationCanceledException)
        {
            // The session is lost, so no delete depends on it any longer.
        }
        catch (TimeoutException e)
        {
            throw new InvalidOperationException("Cannot detach the session: deletes are pending. Retry when the servers accept writes.", e);
        }
    }

    private async Task WaitUntilNoneInFlightAsync()
    {
        while (metrics.PendingDeletes > 0)
        {
            var finished = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            Interlocked.Exchange(ref _finished, finished);
            if (metrics.PendingDeletes > 0)
                await finished.Task;
        }
    }

    private static bool IsRetried(Exception failure, SessionInfo session) =>
        ServerErrors.IsTransient(failure) || (failure is OperationCanceledException && session.Lost.IsCancellationRequested);

    // Observes the task, so that its failure does not raise UnobservedTaskException.
    private static async Task ObserveAsync(Task task) =>
        await task.ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);

    // Cancellation is ignored here, because the next attempt reports that the client is closed.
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

    // This is a separate method so that the closure is not allocated for every delete.
    private void ContinueInBackground(ZnodePath path, int? version, SeenState seen, Owner owner) => Leave(CountedAsync(() => ContinueInBackgroundAsync(path, version, seen, owner), path));

    private async Task<bool> ContinueInBackgroundAsync(ZnodePath path, int? version, SeenState seen, Owner owner)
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
                    return await CheckAndDeleteAsync(path, version, seen, owner, wasSent: false);
                }
                catch (CoordinationException e) when (e.Code == ErrorCode.NotReadOnly)
                {
                    // The servers still reject writes. Retry after the pause.
                }
            }
        }
        finally
        {
            _refused.TryRemove(new((path, version), newest));
        }
    }

    /// <summary>
    /// Deletes the znode that the caller meant, and not one that another client created at the same path during an outage. Each attempt
    /// checks the stat first. A delete request is canceled if its session is lost. The znode is
    /// deleted if it was created no later than <paramref name="seen"/>. A newer znode is deleted only if the caller's session owns it (the
    /// create's response was lost) and the caller cannot have reused the path. If the servers' data was replaced, zxids are not comparable,
    /// so the znode is deleted only if the caller's session owns it, as with a released lock.
    /// </summary>
    private async Task<bool> CheckAndDeleteAsync(ZnodePath path, int? version, SeenState seen, Owner owner, bool wasSent)
    {
        SessionInfo session = operations.Loop.Publisher.Session;
        for (bool first = !wasSent; ; first = false)
        {
            try
            {
                // After the sync completes, no earlier attempt is still in flight.
                await operations.SyncAsync(path, CancellationToken.None);
                session = operations.Loop.Publisher.Session;
                if (await operations.ExistsAsync(path, CancellationToken.None) is not { } stat)
                    return !first;

                // If the client has not seen a zxid yet, it deletes the first znode that it finds at the path.
                seen = seen.Zxid == 0 ? Now with { Zxid = stat.Czxid } : seen;
                bool isOwned = stat.EphemeralOwner != 0 && stat.EphemeralOwner == owner.Session;
                bool isReplaced = seen.History != Now.History;
                if (!isOwned && isReplaced)
                    break;
                if (!isReplaced && stat.Czxid > seen.Zxid && (!isOwned || owner.MayHaveReusedPath))
                    return true;
                return await operations.DeleteAsync(path, version, session.Lost, once: true) || !first;
            }
            catch (Exception e) when (IsRetried(e, session))
            {
                await PauseAsync(Pause);
            }
        }

        // Thrown outside the loop, whose catch clause would treat it as a lost connection and retry.
        throw new OutcomeUnknownException(
            $"The servers' data was replaced while deleting {path}. The znode was kept because it may now belong to another client.", path);
    }

    /// <summary>
    /// Deletes the children that failed creates left behind. A create that fails during a listing needs another listing, so this repeats
    /// until no prefixes are pending.
    /// </summary>
    private async Task<bool> SearchAsync(ZnodePath parent)
    {
        try
        {
            while (TakePendingPrefixes(parent) is { } prefixes)
                await FindAndDeleteAsync(parent, prefixes);
            return true;
        }
        catch (Exception)
        {
            lock (_pendingPrefixes)
                _pendingPrefixes.Remove(parent);
            throw;
        }
    }

    /// <returns>Null if no prefixes are left. The search has then ended, and the next prefix starts a new one.</returns>
    private HashSet<string>? TakePendingPrefixes(ZnodePath parent)
    {
        lock (_pendingPrefixes)
        {
            _pendingPrefixes.Remove(parent, out HashSet<string>? prefixes);
            if (prefixes is not { Count: > 0 })
                return null;
            _pendingPrefixes.Add(parent, new(StringComparer.Ordinal));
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
            catch (Exception e) when (ServerErrors.IsTransient(e) && !closing.IsCancellationRequested)
            {
                await Task.Delay(Pause, operations.Loop.Time.Pauses, closing);
            }
            catch (CoordinationException e) when (e.Code == ErrorCode.NotReadOnly)
            {
                await Task.Delay(PauseWhileRefused, operations.Loop.Time.Pauses, closing);
            }
        }
    }

    /// <summary>The latest server state that the client had seen.</summary>
    /// <param name="History">
    /// The number of times that the servers' data was replaced. Only zxids with the same count are comparable.
    /// </param>
    /// <param name="Zxid">The latest zxid, or 0 if the client had seen none.</param>
    private readonly record struct SeenState(int History, long Zxid);

    /// <summary>The caller that requested a delete.</summary>
    /// <param name="MayHaveReusedPath">Whether the caller received an error and may have reused the path since.</param>
    private readonly record struct Owner(long Session, bool MayHaveReusedPath);
}
