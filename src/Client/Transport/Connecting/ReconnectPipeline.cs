using System.Diagnostics.CodeAnalysis;
using Polly;

namespace Coordination.Client;

/// <summary>
/// Decides when the next pass starts. A pass tries every server once, and is one attempt of a Polly pipeline. By default, the pipeline
/// retries forever with jittered exponential backoff. It runs on the I/O thread, which also fires its timers, so its callbacks must not
/// block.
/// </summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "The source has no timer or wait handle.")]
internal sealed class ReconnectPipeline(
    Action<ResiliencePipelineBuilder>? configure, TimeProvider timers, ConnectFailures failures, RequestInbox inbox, Lock ioLock, Action passIsDue)
{
    private static readonly TimeSpan FirstDelay = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RestartDelay = TimeSpan.FromMilliseconds(500);

    private readonly CancellationTokenSource _stop = new();

    // Loading Polly takes longer than connecting, so the default pipeline is built when a pass first fails.
    private ResiliencePipeline? _pipeline = configure is null ? null : Build(configure, timers);
    private Task? _failedPass;
    private TaskCompletionSource? _attempt;

    /// <summary>Starts the retry pipeline, which requests passes over the servers until the client is connected.</summary>
    public void Start() => _ = _pipeline is null ? RunFirstPassAsync() : RunAsync(_pipeline);

    public void Stop(Action<Exception> callbackFailed) => ApplicationTokens.Cancel(_stop, callbackFailed);

    /// <summary>Reports the result of a pass: an exception, or null if the client is connected. The pipeline continues inline.</summary>
    public void PassEnded(Exception? failure)
    {
        TaskCompletionSource? attempt = _attempt;
        _attempt = null;
        if (failure is null)
            attempt?.TrySetResult();
        else
            attempt?.TrySetException(failure);
    }

    private async Task RunFirstPassAsync()
    {
        if (_stop.IsCancellationRequested)
            return;

        Task pass = AttemptAsync().AsTask();
        await pass.ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
        if (pass.IsCompletedSuccessfully)
            return;

        // The pipeline gets this failure as the result of its first attempt, and so chooses every delay.
        try
        {
            (_pipeline, _failedPass) = (Build(AddDefault, timers), pass);
        }
        catch (Exception e)
        {
            // A lack of file descriptors can fail both the pass and the loading of an assembly.
            await PauseAsync(e);
        }

        Start();
    }

    private async Task RunAsync(ResiliencePipeline pipeline)
    {
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                await pipeline.ExecuteAsync(static (self, _) => self.AttemptAsync(), this, _stop.Token);
                return;
            }
            catch (OperationCanceledException) when (_stop.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                // If the application's pipeline gives up, restart it after a fixed delay instead of closing the client.
                await PauseAsync(e);
            }
        }
    }

    private Task PauseAsync(Exception failure)
    {
        failures.Add("retry pipeline", failure.Message);
        return Task.Delay(RestartDelay, timers, CancellationToken.None);
    }

    private ValueTask AttemptAsync()
    {
        if (Interlocked.Exchange(ref _failedPass, null) is { } failed)
            return new(failed);

        // An application's retry strategy may call this from a thread other than the I/O thread.
        TaskCompletionSource attempt = ContinuedInline();
        if (ioLock.IsHeldByCurrentThread)
            Begin();
        else
            inbox.TryPost(Begin);
        return new(attempt.Task);

        void Begin()
        {
            _attempt = attempt;
            passIsDue();
        }
    }

    // Inline continuations are deliberate: they keep the pipeline on the I/O thread.
    private static TaskCompletionSource ContinuedInline() => new(TaskCreationOptions.None);

    private static ResiliencePipeline Build(Action<ResiliencePipelineBuilder> configure, TimeProvider time)
    {
        var builder = new ResiliencePipelineBuilder { TimeProvider = time };
        configure(builder);
        return builder.Build();
    }

    private static void AddDefault(ResiliencePipelineBuilder builder) => builder.AddRetry(new()
    {
        ShouldHandle = new PredicateBuilder().Handle<ConnectionUnavailableException>(),
        MaxRetryAttempts = int.MaxValue,
        BackoffType = DelayBackoffType.Exponential,
        UseJitter = true,
        Delay = FirstDelay,
        MaxDelay = MaxDelay,
    });
}
