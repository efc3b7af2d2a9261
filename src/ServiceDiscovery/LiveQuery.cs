using System.Reactive;
using System.Reactive.Linq;
using Coordination.Client;
using Microsoft.Extensions.Logging;

namespace Coordination.ServiceDiscovery;

internal sealed record WatchSettings(string BasePath, TimeSpan InitialTimeout, TimeProvider Time, ILogger Logger)
{
    /// <summary>
    /// Gets the clock for retries. The host's clock is not used, because a test's frozen clock would keep a rejected watch from recovering.
    /// </summary>
    public TimeProvider RetryTime { get; init; } = TimeProvider.System;
}

/// <summary>A subscription that is retried if the server rejects it. Callers wait only a limited time for its first value.</summary>
internal sealed partial class LiveQuery : IDisposable
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly TaskCompletionSource _answered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly string _path;
    private readonly WatchSettings _settings;
    private IDisposable? _subscription;
    private bool _isRefused;

    private LiveQuery(string path, WatchSettings settings)
    {
        _path = path;
        _settings = settings;
        Loaded = WaitForResultAsync();
    }

    /// <summary>Gets a task that completes after the first value, a rejection, the timeout or disposal. It never fails.</summary>
    public Task Loaded { get; }

    public static LiveQuery Start<T>(string path, WatchSettings settings, Func<IObservable<T>> source, Action<T> update)
    {
        LiveQuery query = new(path, settings);
        query._subscription = Observable.Defer(source)
            .RetryWhen(errors => errors.SelectMany(error => error is CoordinationException and not AuthenticationFailedException
                ? query.Retry(error)
                : Observable.Throw<Unit>(error)))
            .Subscribe(
                value =>
                {
                    update(value);
                    query._isRefused = false;
                    query._answered.TrySetResult();
                },
                query.Report,
                () => query._answered.TrySetResult());
        return query;
    }

    public void Dispose()
    {
        _subscription?.Dispose();
        _answered.TrySetResult();
    }

    [LoggerMessage(1, LogLevel.Warning,
        "Timed out after {Seconds} s reading {Path}. Service names resolve from the configuration or DNS until a server responds.")]
    private static partial void LookupTimedOut(ILogger logger, double seconds, string path);

    [LoggerMessage(2, LogLevel.Warning,
        "Cannot watch {Path}, so service discovery misses its changes. Check the client's credentials and READ permission. {Reason}")]
    private static partial void WatchRefused(ILogger logger, string path, string reason);

    private IObservable<Unit> Retry(Exception error)
    {
        Report(error);
        return Observable.FromAsync(token => Task.Delay(RetryDelay, _settings.RetryTime, token));
    }

    private void Report(Exception error)
    {
        if (!_isRefused && error is not ObjectDisposedException)
            WatchRefused(_settings.Logger, _path, error.Message);
        _isRefused = true;
        _answered.TrySetResult();
    }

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
