using System.Collections.Concurrent;
using System.Threading.Channels;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>The background loop of a configuration source. It schedules reads and passes each result to the provider.</summary>
/// <param name="shared">The client to use, or null to create one.</param>
internal sealed class ConfigurationLoader(StoredProvider provider, ICoordinationClient? shared, Func<ICoordinationClient> createClient) : IDisposable
{
    /// <summary>
    /// The number of reload delays for which continuous writes can postpone a reload. If these delays add up to less than
    /// <see cref="MinDelayCap"/>, that duration is the limit instead.
    /// </summary>
    private const int MaxDelays = 20;
    private static readonly TimeSpan MinDelayCap = TimeSpan.FromSeconds(1);

    private readonly Channel<bool> _changed = SignalChannel.Create();
    private readonly Channel<bool> _requested = SignalChannel.Create();
    private readonly ConcurrentQueue<ManualResetEventSlim> _requests = new();
    private readonly List<ManualResetEventSlim> _served = [];
    private readonly CancellationTokenSource _stop = new();
    private readonly SubtreeCopy _copy = new();
    private volatile ICoordinationClient? _client;
    private ISubtreeReader? _reader;
    private volatile HealthProblem? _unanswered;
    private int _isRunning;

    /// <summary>Whether the latest values came from a read-only server.</summary>
    public bool HadNoQuorum { get; private set; }

    public bool HasConnected => _client is { Session.Id: not 0 };

    private SourceSettings Settings => provider.Settings;

    public void Dispose()
    {
        _stop.Cancel();
        _unanswered?.Dispose();
    }

    /// <summary>Reads every znode now. It blocks, because <c>IConfigurationProvider.Load</c> is synchronous.</summary>
    /// <returns>Whether the provider received a result or an error in time.</returns>
    public bool Load(TimeSpan limit)
    {
        if (_stop.IsCancellationRequested)
            return true;

        using IDisposable blocked = BlockedPoolThread.Replace();
        _unanswered ??= shared is null ? null : new(shared);
        var done = new ManualResetEventSlim();
        _requests.Enqueue(done);
        _requested.Writer.TryWrite(true);
        Wake();
        if (Interlocked.Exchange(ref _isRunning, 1) == 0)
            _ = Task.Run(RunAsync, CancellationToken.None);

        bool isAnswered = Wait(done, limit);

        // The client's health check then does not wait for the same connection again.
        if (!isAnswered && !HasConnected)
            _unanswered?.Report($"The configuration under {Settings.Root} has not been loaded.");

        // Tell the loop that this caller no longer waits.
        done.Set();
        return isAnswered;
    }

    private bool Wait(ManualResetEventSlim done, TimeSpan limit)
    {
        // A timer needs a thread pool thread, and a starting application may have blocked all of them. Wait without a timer.
        if (Settings.Time == TimeProvider.System)
            return done.Wait(limit, CancellationToken.None);

        using CancellationTokenSource timeout = new(limit, Settings.Time);
        return WaitHandle.WaitAny([done.WaitHandle, timeout.Token.WaitHandle]) == 0;
    }

    private void Wake() => _changed.Writer.TryWrite(true);

    private async Task RunAsync()
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        CancellationToken stop = _stop.Token;
        using BackgroundLoop loop = new(shared, Settings.Time, $"Loading configuration from {Settings.Root}", provider.Log.Failed);
        while (!stop.IsCancellationRequested)
        {
            try
            {
                // Without ReloadOnChange, or once the client is closed, the source is idle until the next explicit reload.
                if (_requests.IsEmpty)
                    await _requested.Reader.ReadAsync(stop);
                else
                    await ConnectAndWatchAsync(loop, stop);
            }
            catch (Exception e)
            {
                await Task.Yield();
                if (e is not ObjectDisposedException && !stop.IsCancellationRequested)
                    provider.Fail(e);
                TakeRequests();
                CompleteRequests();
            }
        }
    }

    private async Task ConnectAndWatchAsync(BackgroundLoop loop, CancellationToken stop)
    {
        await using ICoordinationClient? own = shared is null ? createClient() : null;
        ICoordinationClient client = _client = own ?? shared!;
        try
        {
            // Even without ReloadOnChange, watch until the first load succeeds. A later change can create a missing root or fix rejected
            // values.
            bool isLoaded;
            while (!(isLoaded = await TryLoadAsync(client, loop, stop)) || Settings.ReloadOnChange || !provider.IsLoaded || HadNoQuorum)
            {
                if (isLoaded)
                    await WaitForChangeAsync(_reader!, stop);
            }
        }
        finally
        {
            CloseReader();
            _copy.Clear();
        }
    }

    /// <returns>False if the read must be repeated.</returns>
    private async Task<bool> TryLoadAsync(ICoordinationClient client, BackgroundLoop loop, CancellationToken stop)
    {
        try
        {
            bool isRequested = TakeRequests();
            ISubtreeReader reader = _reader ??= await client.TryTrackChangesAsync(Settings.Subtrees, Wake, stop) is { } tracker
                ? new IncrementalSubtreeReader(client, Settings.Subtrees, tracker, _copy, SyncAsync)
                : new RescanningSubtreeReader(client, Settings.Subtrees, Wake, SyncAsync);
            if (await reader.TryReadAsync(isRequested, stop) is not { } changes)
            {
                if (reader.IsBroken)
                    CloseReader();
                else
                    provider.Log.Unsettled(reader.MaxPasses);
                await DelayAsync(reader.IsBroken ? TimeSpan.Zero : Settings.ReloadDelay, stop);
                return false;
            }

            // A response can resume this method on the client's I/O thread, where the application's code must not run.
            await Task.Yield();
            stop.ThrowIfCancellationRequested();
            loop.Succeeded();
            await provider.ApplyAsync(changes);
            CompleteRequests();
            return true;
        }
        catch (Exception e) when (!BackgroundLoop.IsClientClosed(e) && !stop.IsCancellationRequested)
        {
            await Task.Yield();
            CloseReader();
            loop.Failed(e);
            provider.Fail(e);

            // After a transient failure, a blocked caller keeps waiting until its own timeout.
            if (!RetryRules.IsTransient(e))
                CompleteRequests();
            bool isUrgent = _served.Exists(static request => !request.IsSet);
            await DelayAsync(isUrgent ? RetryRules.RetryDelay : BackgroundLoop.RetryDelay, stop);
            return false;
        }
    }

    /// <summary>A read-only server rejects a sync. It may be behind the values that the source has, so only the first load uses it.</summary>
    private async ValueTask SyncAsync(ZnodePath root, CancellationToken stop)
    {
        try
        {
            await _client!.SyncAsync(root, stop);
            HadNoQuorum = false;
        }
        catch (CoordinationException e) when (e.Code == ErrorCode.NotReadOnly && !provider.IsLoaded)
        {
            HadNoQuorum = true;
        }
    }

    private void CloseReader()
    {
        _reader?.Dispose();
        _reader = null;
    }

    private async Task WaitForChangeAsync(ISubtreeReader reader, CancellationToken stop)
    {
        reader.CollectChanges();
        while (!reader.HasPending && !reader.IsBroken && _requests.IsEmpty)
        {
            await _changed.Reader.ReadAsync(stop);
            reader.CollectChanges();
        }

        // Only a change to a znode that is not already pending extends the wait, so one frequently written key cannot delay the reload.
        long start = Settings.Time.GetTimestamp();
        for (int i = 0; (i < MaxDelays || Settings.Time.GetElapsedTime(start) < MinDelayCap) && _requests.IsEmpty; i++)
        {
            await DelayAsync(Settings.ReloadDelay, stop);
            if (!reader.CollectChanges())
                return;
        }
    }

    /// <summary>Waits for the given time, or until a reload is requested.</summary>
    private async Task DelayAsync(TimeSpan delay, CancellationToken stop)
    {
        stop.ThrowIfCancellationRequested();
        _requested.Reader.TryRead(out _);
        if (delay == TimeSpan.Zero || !_requests.IsEmpty)
            return;

        using CancellationTokenSource timeout = new(delay, Settings.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, timeout.Token);
        await Task.WhenAny(_requested.Reader.WaitToReadAsync(either.Token).AsTask());
        stop.ThrowIfCancellationRequested();
    }

    /// <summary>
    /// Takes the queued reload requests, which the next read will complete. Requests that arrive during that read stay queued, because the
    /// read could return values from before them.
    /// </summary>
    /// <returns>Whether any request was queued.</returns>
    private bool TakeRequests()
    {
        int before = _served.Count;
        while (_requests.TryDequeue(out ManualResetEventSlim? request))
            _served.Add(request);
        return _served.Count > before;
    }

    private void CompleteRequests()
    {
        _unanswered?.Dispose();
        _served.ForEach(static request => request.Set());
        _served.Clear();
    }
}
