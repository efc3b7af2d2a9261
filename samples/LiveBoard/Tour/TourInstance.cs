using System.Diagnostics;
using Coordination.Server;

namespace LiveBoard;

/// <summary>Crashes an instance on request, and restarts it after its session has expired. Requests in between have no effect.</summary>
internal sealed class TourInstance(string id, EmbeddedEnsemble ensemble, TourObserver observer, Timeline timeline) : IAsyncDisposable
{
    // The visitor sees the takeover before the crashed instance returns.
    private static readonly TimeSpan RestartDelay = TimeSpan.FromSeconds(3);

    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _stop = new();
    private InstanceHost? _host;
    private long? _crashedAt;
    private Task _recovery = Task.CompletedTask;

    public string Id => id;

    public InstanceCard Card
    {
        get
        {
            lock (_gate)
                return new InstanceCard(id, _host?.Report, _crashedAt is { } at ? Stopwatch.GetElapsedTime(at).TotalMilliseconds : null);
        }
    }

    public async Task StartAsync(bool wantsLock, CancellationToken cancellationToken)
    {
        var host = new InstanceHost(id, ensemble);
        try
        {
            await host.StartAsync(cancellationToken);
            await observer.WaitAsync(view => view.Registered.Contains(id, StringComparer.Ordinal), cancellationToken);
            if (wantsLock)
            {
                host.Lock.Take();
                await observer.WaitAsync(IsQueued, cancellationToken);
            }
        }
        catch
        {
            await host.DisposeAsync();
            throw;
        }

        lock (_gate)
            _host = host;
    }

    public void Take()
    {
        lock (_gate)
            _host?.Lock.Take();
    }

    public Task ReleaseAsync()
    {
        lock (_gate)
            return _host?.Lock.ReleaseAsync() ?? Task.CompletedTask;
    }

    public void Crash()
    {
        lock (_gate)
        {
            if (_host is not { } host)
                return;
            host.Crash();
            _host = null;
            _crashedAt = Stopwatch.GetTimestamp();
            timeline.Add("instance", $"{id} crashed.");
            bool wantsLock = IsQueued(observer.View);
            Task expired = observer.WatchCrashAsync(id, _stop.Token);
            _recovery = Task.Run(() => RecoverAsync(host, expired, wantsLock));
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _recovery;
        if (_host is not null)
            await _host.DisposeAsync();
        _stop.Dispose();
    }

    private bool IsQueued(EnsembleView view) => view.Queue.Any(claim => claim.Id == id);

    private async Task RecoverAsync(InstanceHost crashed, Task expired, bool wantsLock)
    {
        try
        {
            // The crashed host can reach no server, so the tour does not wait for it when it stops.
            await Task.WhenAll(crashed.DisposeAsync().AsTask(), expired).WaitAsync(_stop.Token);
            await Task.Delay(RestartDelay, _stop.Token);
            lock (_gate)
                _crashedAt = null;
            timeline.Add("instance", $"{id} is restarting with a new session.");
            await StartAsync(wantsLock, _stop.Token);
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The tour is stopping.
        }
        catch (Exception e)
        {
            timeline.Add("instance", $"{id} cannot restart: {e.Message}");
            Console.Error.WriteLine(e);
        }
    }
}
