using Coordination.Client;
using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Caching;

/// <summary>Writes removals to the bucket znodes, and keeps a <see cref="RemovalState"/> up to date with one tree watch.</summary>
internal sealed partial class RemovalTracker(ICoordinationClient client, ZnodePath root, TimeProvider time, ILogger logger) : IDisposable
{
    private const int MaxAttempts = 3;
    private static readonly TimeSpan FirstLoadLimit = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _firstLoad = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _sessionGate = new();
    private volatile RemovalState _state = new();
    private volatile bool _isReadOnly;
    private volatile bool _needsGeneration;

    /// <summary>The <c>Lost</c> token of the last session that reported a history reset. Session IDs can repeat after a reset.</summary>
    private CancellationToken _resetSession;

    public ZnodePath Root => root;

    public RemovalState State => _state;

    /// <summary>Called whenever the watch has caught up with the servers.</summary>
    public Action? CaughtUp { get; set; }

    public bool IsStarted { get; private set; }

    /// <summary>Completes when the buckets are first loaded, or when that has failed or taken too long.</summary>
    public Task FirstLoad => _firstLoad.Task;

    public void Start()
    {
        IsStarted = true;
        CancellationToken stop = _stop.Token;
        _ = Task.Run(() => RunAsync(stop), CancellationToken.None);
    }

    /// <summary>Returns false if the cache must be bypassed.</summary>
    public bool IsUsable(RemovalState state, bool allowStale) => state.IsLoaded && (allowStale || (state.IsCurrent && !_isReadOnly));

    /// <summary>Writes removals to their bucket. They are in <see cref="State"/> before the call returns.</summary>
    public async Task PublishAsync(int bucket, PendingRemoval[] removals)
    {
        int failures = 0;
        while (true)
        {
            RemovalState state = _state;
            try
            {
                (ZnodeStat stat, string data) = await WriteAsync(bucket, removals, _stop.Token).ConfigureAwait(false);
                state.Record(bucket, stat, data);

                // Write again if _state was replaced during the write. The new state may have missed the write, or the servers' data may
                // have been reset since.
                if (state == _state)
                    return;
            }
            catch (OutcomeUnknownException) when (++failures < MaxAttempts)
            {
                // Retry, because recording a removal twice is harmless.
            }
        }
    }

    public void Dispose()
    {
        // The token source is not disposed, because the loop may still use its token. It has no timer that could leak.
        _stop.Cancel();
    }

    private ZnodePath PathOf(int bucket) => root / Buckets.NameOf(bucket);

    private async Task<(ZnodeStat Stat, string Data)> WriteAsync(int bucket, PendingRemoval[] removals, CancellationToken cancellationToken)
    {
        if (bucket == Buckets.All)
        {
            string generation = Guid.NewGuid().ToString("N");
            return (await client.CreateOrSetAsync(PathOf(bucket), generation, cancellationToken), generation);
        }

        while (true)
        {
            Znode? znode = await client.TryGetAsync(PathOf(bucket), cancellationToken);
            BucketRecord record = znode is null ? new(0, []) : BucketRecord.Parse(znode.ReadText(), znode.Stat.Mzxid);
            foreach (PendingRemoval removal in removals)
            {
                // After a lost reply, the record can already hold this batch.
                Removal previous = record.Removals.FirstOrDefault(other => other.Hash == removal.Hash);
                bool isRepeated = previous.Zxid != 0 && removals.Any(own => own.SetId == previous.SetId);
                if (!isRepeated)
                    removal.ReplacedId = previous.SetId;
                record = record.Add(removal.Hash, removal.SetId);
            }

            try
            {
                string data = record.Format();
                return znode is null
                    ? (await CreateAsync(bucket, data, cancellationToken), data)
                    : (await client.SetAsync(PathOf(bucket), data, znode.Stat.Version, cancellationToken), data);
            }
            catch (ZnodeNotFoundException)
            {
                await PublishAsync(Buckets.All, []);
            }
            catch (CoordinationException e) when (e is VersionMismatchException or ZnodeExistsException)
            {
                // Another instance wrote first. Add to its record.
            }
        }
    }

    /// <summary>
    /// Creates a bucket with the ACL of <see cref="Buckets.All"/>, which every instance can read. With this client's default ACL, another
    /// instance might be unable to read the bucket, and would miss its removals.
    /// </summary>
    private async Task<ZnodeStat> CreateAsync(int bucket, string data, CancellationToken cancellationToken)
    {
        ZnodeAcl acl = await client.GetAclAsync(PathOf(Buckets.All), cancellationToken);
        if (acl.Entries.Any(static entry => entry.Scheme == "digest" && entry.Id?.EndsWith(":x", StringComparison.Ordinal) == true))
        {
            // The server masked the ACL's password hashes. Copying them would lock those users out of the bucket permanently.
            throw new CoordinationException(
                ErrorCode.NoAuth,
                $"Cannot copy the ACL of {acl.Path} to {PathOf(bucket)}, because the server masks its password hashes. "
                + $"Grant this client the ADMIN permission on {acl.Path}.",
                acl.Path);
        }

        return (await client.CreateAsync(PathOf(bucket), data, new CreateOptions { Acl = acl.Entries }, cancellationToken)).Stat;
    }

    private async Task RunAsync(CancellationToken stop)
    {
        try
        {
            using ITimer limit = time.CreateTimer(_ => _firstLoad.TrySetResult(), null, FirstLoadLimit, Timeout.InfiniteTimeSpan);
            using IDisposable sessions = client.SessionChanges.Subscribe(
                change =>
                {
                    _isReadOnly = change.State == SessionState.ConnectedReadOnly;
                    CheckHistory(change.Session);
                },
                static _ => { });
            await WatchRepeatedlyAsync(stop);
        }
        catch (Exception e) when (e is OperationCanceledException || BackgroundLoop.IsClientClosed(e))
        {
            // The container or the client was disposed.
        }
        finally
        {
            _state = new();
            _firstLoad.TrySetResult();
        }
    }

    private async Task WatchRepeatedlyAsync(CancellationToken stop)
    {
        using var loop = new BackgroundLoop(client, time, $"Cache invalidation at {root}", error => WatchFailed(logger, error, root.Value));
        while (true)
        {
            try
            {
                if (_needsGeneration)
                    await StartGenerationAsync(stop);
                if (!await WatchAsync(loop, stop))
                    return;
                (_state, _needsGeneration) = (new(), true);
            }
            catch (Exception e) when (!BackgroundLoop.IsClientClosed(e))
            {
                stop.ThrowIfCancellationRequested();
                _state = new();
                loop.Failed(e);
                _firstLoad.TrySetResult();
                await Task.Delay(RetryDelay, time, stop);
            }
        }
    }

    private async Task StartGenerationAsync(CancellationToken stop)
    {
        // Clear the flag before the write, so that a history reset during the write starts another generation.
        _needsGeneration = false;
        try
        {
            await PublishAsync(Buckets.All, []);

            // Check the read permission explicitly, because the tree watch silently skips znodes that it cannot read.
            await client.TryGetAsync(PathOf(Buckets.All), stop);
        }
        catch
        {
            _needsGeneration = true;
            throw;
        }
    }

    /// <returns>True if removals may have been lost, so that old entries could reappear. False if the client was disposed.</returns>
    private async Task<bool> WatchAsync(BackgroundLoop loop, CancellationToken stop)
    {
        RemovalState state = _state;
        await foreach (TreeChange change in client.WatchTreeAsync(root, new() { MaxDepth = 1 }, stop))
        {
            CheckHistory(client.Session);
            if (_needsGeneration)
                return true;

            if (change.Kind == TreeChangeKind.Suspended)
            {
                state.IsCurrent = false;
            }
            else if (change.Kind is TreeChangeKind.Initialized or TreeChangeKind.Resynced)
            {
                if (state.ZxidOf(Buckets.All) == 0)
                    return true;
                loop.Succeeded();
                (state.IsCurrent, state.IsLoaded) = (true, true);
                CaughtUp?.Invoke();
                _firstLoad.TrySetResult();
            }
            else if (change.Path != root && Buckets.Parse(change.Path.Name) is { } bucket)
            {
                if (change.After is not { } znode || znode.Stat.Mzxid < change.Before?.Stat.Mzxid)
                    return true;
                bool wasRecreated = change.Before is { } before && before.Stat.Czxid != znode.Stat.Czxid;
                if (wasRecreated)
                    return true;
                state.Record(bucket, znode.Stat, znode.ReadText());
            }
        }

        return false;
    }

    private void CheckHistory(SessionInfo session)
    {
        lock (_sessionGate)
        {
            if (session.HistoryWasReset && session.Lost != _resetSession)
                (_resetSession, _needsGeneration) = (session.Lost, true);
        }
    }

    [LoggerMessage(7000, LogLevel.Warning, "Cannot watch {Path} for cache removals. The cache is bypassed until a retry succeeds.")]
    private static partial void WatchFailed(ILogger logger, Exception exception, string path);
}
