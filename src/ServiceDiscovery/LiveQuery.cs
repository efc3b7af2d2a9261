using System.Reactive.Linq;
using Coordination.Client;
using Coordination.Recipes;
using Microsoft.Extensions.Logging;

namespace Coordination.ServiceDiscovery;

internal sealed record WatchSettings(string BasePath, TimeSpan InitialTimeout, TimeProvider Time, ILogger Logger)
{
    /// <summary>
    /// Gets the clock for retries. The host's clock is not used, because a test's frozen clock would keep a rejected watch from recovering.
    /// </summary>
    public TimeProvider RetryTime { get; init; } = TimeProvider.System;

    /// <summary>Gets the client whose health check shows a failed watch, or null to only log it.</summary>
    public ICoordinationClient? Client { get; init; }
}

/// <summary>A subscription that is retried if it fails. Callers wait only a limited time for its first value.</summary>
internal sealed partial class LiveQuery : IDisposable
{
    private readonly TaskCompletionSource _answered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly string _path;
    private readonly WatchSettings _settings;
    private readonly BackgroundLoop _loop;
    private IDisposable? _subscription;

    private LiveQuery(string path, WatchSettings settings)
    {
        _path = path;
        _settings = settings;
        _loop = new(settings.Client, settings.RetryTime, $"Service discovery at {path}", e => WatchRefused(settings.Logger, path, e.Message));
        Loaded = WaitForResultAsync();
    }

    /// <summary>Gets a task that completes after the first value, a rejection, the timeout or disposal. It never fails.</summary>
    public Task Loaded { get; }

    public static LiveQuery Start<T>(string path, WatchSettings settings, Func<IObservable<T>> source, Action<T> update)
    {
        LiveQuery query = new(path, settings);
        query._subscription = query._loop.Retry(Observable.Defer(source), _ => query._answered.TrySetResult())
            .Subscribe(
                value =>
                {
                    update(value);
                    query._answered.TrySetResult();
                },
                _ => query._answered.TrySetResult(),
                () => query._answered.TrySetResult());
        return query;
    }

    public void Dispose()
    {
        _subscription?.Dispose();
        _loop.Dispose();
        _answered.TrySetResult();
    }

    [LoggerMessage(1, LogLevel.Warning,
        "Timed out after {Seconds} s reading {Path}. Service names resolve from the configuration or DNS until a server responds.")]
    private static partial void LookupTimedOut(ILogger logger, double seconds, string path);

    [LoggerMessage(2, LogLevel.Warning,
        "Cannot watch {Path}, so service discovery misses its changes. Check the client's credentials and READ permission. {Reason}")]
    private static partial void WatchRefused(ILogger logger, string path, string reason);

    private async Task WaitForResultAsync()
    {
        try
        {
            await _answered.Task.WaitAsync(_settings.InitialTimeout, _settings.Time);
        }
        catch (TimeoutException)
        {
            LookupTimedOut(_settings.Logger, _settings.InitialTimeout.TotalSeconds, _path);
        }
    }
}
