using System.Reactive.Disposables;
using System.Reactive.Linq;
using Coordination.Client;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <summary>
/// Provides a base class for a hosted service that runs only on the elected leader. Register it with
/// <c>AddElectedService&lt;T&gt;(path)</c>.
/// </summary>
/// <remarks>
/// <para>
/// An exception from <see cref="ExecuteAsync"/> is logged and ends the current term, but does not stop the service or the host. When the
/// host stops, the service cancels <see cref="ExecuteAsync"/>, waits for it and resigns before the host calls <c>StopAsync</c> on any
/// service, and before the client closes. The next leader takes over as soon as <see cref="ExecuteAsync"/> has returned.
/// </para>
/// <para>
/// With a <see cref="ElectedServiceOptions.GracePeriod"/>, the work is asked to end on <c>ApplicationStopping</c>, before any other service
/// has stopped. If a service feeds this one through a channel, register it after this one, and complete the channel in its
/// <c>StoppingAsync</c>. At shutdown, read the channel to its end with the stopping token.
/// </para>
/// </remarks>
public abstract class ElectedBackgroundService : IHostedLifecycleService, IAsyncDisposable, IDisposable
{
    // How long disposal waits for ExecuteAsync after the grace period, when no host shutdown timeout applies.
    private static readonly TimeSpan FinalStopTimeout = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource _stop = new();
    private LeaderLatch? _latch;
    private ILogger? _logger;
    private TimeProvider _time = TimeProvider.System;
    private ElectedServiceOptions _options = new();
    private Task _loop = Task.CompletedTask;
    private bool _isLate;

    /// <summary>Gets the latch that this service uses in the election, for example to observe <see cref="ILeaderLatch.Changes"/>.</summary>
    /// <exception cref="InvalidOperationException">The service was not registered with <c>AddElectedService</c>.</exception>
    public ILeaderLatch Latch => _latch
        ?? throw new InvalidOperationException(OneLine(
            $"{GetType().Name} is not part of an election. Register it with AddElectedService<{GetType().Name}>(path). "
            + $"In a unit test, run it with {nameof(TestLeaderTerm)}."));

    /// <summary>Runs the leader's work for one term.</summary>
    /// <param name="term">The current term. Use it to guard transactions, or pass its fencing token to the protected resource.</param>
    /// <param name="stoppingToken">
    /// A token that is canceled immediately when leadership is lost. When the host stops or a leadership transfer is requested,
    /// <see cref="LeaderTerm.EndRequestedToken"/> is canceled first, and this token follows after
    /// <see cref="ElectedServiceOptions.GracePeriod"/>.
    /// </param>
    /// <returns>
    /// A task that represents the work. When it completes, the service resigns and rejoins the election after
    /// <see cref="ElectedServiceOptions.RestartDelay"/>, so the work runs again. To prevent that, set
    /// <see cref="ElectedServiceOptions.RunOncePerTerm"/>.
    /// </returns>
    protected abstract Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken);

    /// <inheritdoc/>
    public Task StartAsync(CancellationToken cancellationToken)
    {
        _ = Latch;
        _loop = Task.Run(RunAsync, CancellationToken.None);
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public Task StoppingAsync(CancellationToken cancellationToken) => StopLoopAsync(cancellationToken);

    /// <inheritdoc/>
    public Task StopAsync(CancellationToken cancellationToken) => StopLoopAsync(cancellationToken);

    /// <inheritdoc/>
    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <inheritdoc/>
    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <inheritdoc/>
    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>
    /// Resigns leadership. If the host has not already stopped the service, this method stops it as <see cref="StopAsync"/> does, and waits
    /// up to the grace period plus 5 seconds for <see cref="ExecuteAsync"/> to return.
    /// </summary>
    /// <returns>A task that represents the asynchronous dispose operation.</returns>
    public async ValueTask DisposeAsync()
    {
        await LeaveContext.Now();
        _latch?.Cleanups.BeginShutdown();
        await _stop.CancelAsync();

        // Wait for ExecuteAsync first, because the next leader starts as soon as this one resigns. If the host's shutdown timeout has
        // elapsed, the service has already resigned.
        if (!_isLate)
        {
            await _loop.WaitAsync(_options.GracePeriod + FinalStopTimeout, _time).ConfigureAwait(RetryRules.NoThrow);

            // The service is registered in the container several times and is disposed once for each registration. If this wait timed out,
            // do not repeat it in the later calls.
            _isLate = !_loop.IsCompleted;
        }

        if (_latch is not null)
            await _latch.AbandonAsync();
        GC.SuppressFinalize(this);
    }

    /// <summary>Starts resigning in the background and returns immediately. Supports containers that are disposed synchronously.</summary>
    public void Dispose()
    {
        _ = Task.Run(async () => await DisposeAsync());
        GC.SuppressFinalize(this);
    }

    internal void Attach(
        LeaderLatch latch, ILogger logger, TimeProvider time, ElectedServiceOptions options, IHostApplicationLifetime? lifetime = null)
    {
        _latch = latch;
        _logger = logger;
        _time = time;
        _options = options;

        // The host stops its services one at a time, so their grace periods would otherwise add up.
        if (options.GracePeriod > TimeSpan.Zero)
            lifetime?.ApplicationStopping.UnsafeRegister(static stop => _ = ((CancellationTokenSource)stop!).CancelAsync(), _stop);
    }

    internal Task ExecuteForTestAsync(LeaderTerm term, CancellationToken stoppingToken) => ExecuteAsync(term, stoppingToken);

    private async Task StopLoopAsync(CancellationToken cancellationToken)
    {
        await LeaveContext.Now();
        _latch?.Cleanups.BeginShutdown();
        await _stop.CancelAsync();
        try
        {
            await _loop.WaitAsync(cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            _isLate = true;
            _logger?.ElectedServiceLate(GetType().Name);
        }

        // Always start resigning, but wait only until the host's shutdown timeout.
        if (_latch is not null)
        {
            await _latch.AbandonAsync().WaitAsync(cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>
    /// Waits for the next leadership term. The election's requests start no traces of their own. The suppression ends with this method, so
    /// the application's calls during the term are still traced.
    /// </summary>
    private static async Task<LatchTerm?> NextTermAsync(IAsyncEnumerator<LeaderTerm> terms)
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        return await terms.MoveNextAsync() ? (LatchTerm)terms.Current : null;
    }

    private async Task RunAsync()
    {
        using FailureTracker failures = _latch!.CreateFailureTracker();
        using var successors = new SerialDisposable();
        try
        {
            await using IAsyncEnumerator<LeaderTerm> terms = Latch.TermsAsync(_stop.Token).GetAsyncEnumerator(_stop.Token);
            while (await NextTermAsync(terms) is { } term)
            {
                successors.Disposable = null;
                await RunTermAsync(term, failures);
                await term.DisposeAsync();
                successors.Disposable = failures.WatchSuccessors(
                    Latch.ObserveLeader().Select(static view => view is { Leader: not null, Freshness: not Freshness.Suspended }));
                await Task.Delay(_options.RestartDelay, _time, _stop.Token);
            }
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The host is stopping.
        }
        catch (Exception e)
        {
            _logger!.ElectedServiceStopped(GetType().Name, e);
        }
    }

    private async Task RunTermAsync(LatchTerm term, FailureTracker failures)
    {
        // Do not dispose this token source, because the timer may fire while the term ends.
        var elapsed = new CancellationTokenSource();
        using ITimer grace = _time.CreateTimer(_ => elapsed.Cancel(), state: null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        using CancellationTokenSource ends = term.CreateLinkedTokenSource(elapsed.Token);
        await using CancellationTokenRegistration stop = _stop.Token.UnsafeRegister(static term => ((LeaderTerm)term!).RequestEnd(), term);
        await using CancellationTokenRegistration end = term.EndRequestedToken.UnsafeRegister(_ => BeginGrace(grace), state: null);
        try
        {
            await term.BeginRun(failures).RunAsync(() => ExecuteAsync(term, ends.Token));
            if (_options.RunOncePerTerm)
            {
                // Work that the method has started can still report.
                term.BeginRun(failures);
                using var over = CancellationTokenSource.CreateLinkedTokenSource(ends.Token, term.EndRequestedToken);
                await Task.Delay(Timeout.InfiniteTimeSpan, _time, over.Token).ConfigureAwait(RetryRules.NoThrow);
            }
        }
        catch (OperationCanceledException) when (ends.IsCancellationRequested || term.EndRequestedToken.IsCancellationRequested)
        {
            // The work stopped as requested, because the term ended or the host is stopping.
        }
        catch (Exception e)
        {
            _logger!.ElectedServiceThrew(GetType().Name, _options.RestartDelay, e);
        }
    }

    private void BeginGrace(ITimer grace)
    {
        _logger!.HandoverBegan(GetType().Name, _options.GracePeriod);
        grace.Change(_options.GracePeriod, Timeout.InfiniteTimeSpan);
    }
}
