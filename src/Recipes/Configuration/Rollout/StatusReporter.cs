using System.Threading.Channels;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Keeps a configuration source's ephemeral status report up to date. Failing to report never affects the source.</summary>
/// <param name="describe">Returns the current report, or null if there is nothing to report.</param>
internal sealed class StatusReporter(
    ICoordinationClient client, SourceSettings source, ConfigurationLog log, Func<InstanceReport?> describe) : IDisposable
{
    /// <summary>The minimum time between two writes, so that a burst of changes causes one report.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private const long Deleted = -1;

    private static readonly CreateOptions Ephemeral = new() { Kind = CreateKind.Ephemeral, CreateParents = true };

    private readonly ZnodePath _path = RolloutPaths.Of(RolloutPaths.Status, source.Root) / Guid.NewGuid().ToString("N");
    private readonly Channel<bool> _wake = SignalChannel.Create();
    private readonly CancellationTokenSource _stop = new();
    private readonly ManualResetEventSlim _firstAttempt = new();

    /// <summary>The last report that was written or permanently refused, and the session that sent it.</summary>
    private (byte[] Data, long Session) _sent = ([], 0);

    /// <summary>The session that owns the znode, or 0.</summary>
    private long _owner;

    /// <summary>The czxid of the znode whose deletion is watched, or 0, or <see cref="Deleted"/> if the report must be written again.</summary>
    private long _watched;
    private bool _hasWarned;

    /// <summary>
    /// Starts reporting in the background. Blocks until the first write has been attempted, so that a rollout that begins after startup
    /// finds this instance.
    /// </summary>
    public void Start(TimeSpan timeout)
    {
        Wake();
        _ = Task.Run(RunAsync, CancellationToken.None);
        _firstAttempt.Wait(timeout, CancellationToken.None);
    }

    public void Wake() => _wake.Writer.TryWrite(true);

    public void Dispose() => _stop.Cancel();

    private static bool IsTransient(CoordinationException error) => error.Code
        is ErrorCode.ConnectionLoss or ErrorCode.SessionExpired or ErrorCode.SessionMoved or ErrorCode.OperationTimeout
        or ErrorCode.ThrottledOp or ErrorCode.NotReadOnly;

    private static bool IsDelivering(InstanceReport? report) => report?.Subscribers?.Any(static delay => delay!.IsPending) == true;

    private async Task RunAsync()
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        using var loop = new BackgroundLoop(client, source.Time, $"Reporting the status of {source.Root}", Warn);
        try
        {
            using IDisposable sessions = client.SessionChanges.Subscribe(_ => Wake(), static _ => { }, Dispose);
            while (await _wake.Reader.ReadAsync(_stop.Token))
            {
                // Building the report reads the application's other sources, so leave the client's I/O thread first.
                await Task.Yield();
                bool isSent = await loop.RetryAsync(() => ReportAsync(_stop.Token), _stop.Token);
                _firstAttempt.Set();
                if (isSent)
                    await Task.Delay(Interval, source.Time, _stop.Token);
            }
        }
        catch (Exception e) when (e is OperationCanceledException || BackgroundLoop.IsClientClosed(e))
        {
            await RemoveAsync();
        }
        finally
        {
            _firstAttempt.Set();
        }
    }

    private void Warn(Exception error)
    {
        ConfigurationLog.LogReportFailed(log.Logger, source.Root.Value, _path.Parent.Value, error);
        _firstAttempt.Set();
    }

    /// <returns>Whether a request was sent.</returns>
    private async Task<bool> ReportAsync(CancellationToken stop)
    {
        // Most deliveries end at once, and a report of one would delay the next report.
        InstanceReport? report = describe();
        if (IsDelivering(report))
            report = await AwaitDeliveryAsync(stop);

        long session = client.Session.Id;
        bool isDeleted = Interlocked.CompareExchange(ref _watched, 0, Deleted) == Deleted;
        if (isDeleted)
            _sent = ([], 0);
        if (report?.ToJson() is not { } data || (session == _sent.Session && data.AsSpan().SequenceEqual(_sent.Data)))
            return false;

        // A write that fails may have been applied, so the next report is then sent even if it equals the previous one.
        _sent = ([], 0);
        try
        {
            // The source may not have seen yet that its root is being deleted. Created again as a parent, it would be an empty configuration.
            bool guardsRoot = isDeleted && source.Root.IsRoot;
            if (guardsRoot)
                await RestoreParentsAsync(stop);
            long czxid = await WriteAsync(data, Ephemeral with { CreateParents = !guardsRoot }, stop);
            _sent = (data, _owner);
            if (Interlocked.Exchange(ref _watched, czxid) != czxid)
                _ = WatchAsync(czxid, stop);
        }
        catch (ZnodeNotFoundException) when (isDeleted && source.Root.IsRoot)
        {
            _watched = Deleted;
        }
        catch (CoordinationException e) when (IsTransient(e))
        {
            if (isDeleted)
                _watched = Deleted;
            Wake();
        }
        catch (CoordinationException e)
        {
            _sent = (data, session);
            if (!_hasWarned)
                Warn(e);
            _hasWarned = true;
        }

        return true;
    }

    /// <summary>Returns the first report without a delivery in progress, or else the latest one after an interval.</summary>
    private async Task<InstanceReport?> AwaitDeliveryAsync(CancellationToken stop)
    {
        using CancellationTokenSource timeout = new(Interval, source.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, timeout.Token);
        InstanceReport? report;
        do
        {
            await Task.WhenAny(_wake.Reader.ReadAsync(either.Token).AsTask());
            await Task.Yield();
        }
        while (IsDelivering(report = describe()) && !either.IsCancellationRequested);
        return report;
    }

    /// <summary>Lets a recursive delete finish, and then creates the report's two parents, but never the chroot.</summary>
    private async Task RestoreParentsAsync(CancellationToken stop)
    {
        await Task.Delay(Interval, source.Time, stop);
        (ICoordinationClient outside, ZnodePath chroot) = client.WithoutChroot();
        foreach (ZnodePath parent in (ZnodePath[])[_path.Parent.Parent, _path.Parent])
            await outside.BeginTransaction().Create(chroot / parent.Value[1..], default, new() { Kind = CreateKind.Container }).TryCommitAsync(stop);
    }

    /// <summary>A writer does not wait for an instance without a report, and would miss its rejection.</summary>
    private async Task WatchAsync(long czxid, CancellationToken stop)
    {
        try
        {
            await client.WaitUntilDeletedAsync(_path, stop);
        }
        catch (Exception e)
        {
            // After a transient error, the next write starts a new watch. Any other error would repeat.
            if (e is not CoordinationException error || !IsTransient(error))
                return;
        }

        if (Interlocked.CompareExchange(ref _watched, Deleted, czxid) == czxid)
            Wake();
    }

    /// <returns>The znode's czxid.</returns>
    private async Task<long> WriteAsync(byte[] data, CreateOptions options, CancellationToken stop)
    {
        while (true)
        {
            try
            {
                ZnodeStat stat = _owner != 0 && _owner == client.Session.Id
                    ? await client.SetAsync(_path, data, expectedVersion: null, stop)
                    : (await client.CreateAsync(_path, data, options, stop)).Stat;
                _owner = stat.EphemeralOwner;
                return stat.Czxid;
            }
            catch (ZnodeNotFoundException) when (_owner != 0)
            {
                _owner = 0;
            }
            catch (ZnodeExistsException)
            {
                // The response to a create was lost, or the servers have not yet expired this client's previous session.
                _owner = (await client.ExistsAsync(_path, stop))?.EphemeralOwner ?? 0;
                if (_owner != client.Session.Id)
                    await client.DeleteAsync(_path, expectedVersion: null, options: null, stop);
            }
        }
    }

    /// <summary>Deletes the report explicitly, because the client and its session can outlive the source.</summary>
    private async Task RemoveAsync()
    {
        try
        {
            if (_owner != 0)
                await client.DeleteAsync(_path, expectedVersion: null, options: null, CancellationToken.None);
        }
        catch (Exception)
        {
            // The end of the session deletes the report.
        }
    }
}
