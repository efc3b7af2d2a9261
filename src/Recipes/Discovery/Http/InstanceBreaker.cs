using System.ComponentModel.DataAnnotations;
using System.Net;
using Polly;
using Polly.CircuitBreaker;
using Polly.Timeout;

namespace Coordination.Recipes;

/// <summary>
/// A Polly circuit breaker for one instance. It opens when too many requests fail, and excludes the instance until one trial request
/// succeeds. It only affects which instance is picked, and never fails a request.
/// </summary>
internal sealed class InstanceBreaker
{
    /// <summary>A request that the caller cancels counts as a timeout only if it has had no response for at least this long.</summary>
    private static readonly TimeSpan Unanswered = TimeSpan.FromSeconds(1);

    private static readonly ResiliencePropertyKey<long> SentAt = new("coordination.sent-at");

    private readonly CandidateLoad _load;
    private readonly TimeProvider _time;
    private readonly ResiliencePipeline<HttpResponseMessage> _pipeline;
    private volatile bool _isOpen;

    public InstanceBreaker(CandidateLoad load, Action<CircuitBreakerStrategyOptions<HttpResponseMessage>>? configure, TimeProvider time)
    {
        (_load, _time) = (load, time);
        var options = new CircuitBreakerStrategyOptions<HttpResponseMessage>
        {
            ShouldHandle = outcome => new(IsFailure(outcome.Outcome, outcome.Context)),
        };
        configure?.Invoke(options);
        Func<OnCircuitOpenedArguments<HttpResponseMessage>, ValueTask>? opened = options.OnOpened;
        Func<OnCircuitClosedArguments<HttpResponseMessage>, ValueTask>? closed = options.OnClosed;
        options.OnOpened = what =>
        {
            _isOpen = true;
            load.ExcludeFor(what.BreakDuration, time);
            return opened?.Invoke(what) ?? default;
        };
        options.OnClosed = what =>
        {
            _isOpen = false;
            load.ExcludeFor(TimeSpan.Zero, time);
            return closed?.Invoke(what) ?? default;
        };
        _pipeline = new ResiliencePipelineBuilder<HttpResponseMessage> { TimeProvider = time }.AddCircuitBreaker(options).Build();
    }

    /// <summary>Validates the circuit breaker options before any instance exists. Returns the error, or null if they are valid.</summary>
    public static string? Violation(Action<CircuitBreakerStrategyOptions<HttpResponseMessage>>? configure)
    {
        var options = new CircuitBreakerStrategyOptions<HttpResponseMessage>();
        configure?.Invoke(options);
        try
        {
            _ = new ResiliencePipelineBuilder<HttpResponseMessage>().AddCircuitBreaker(options);
            return null;
        }
        catch (ValidationException e)
        {
            return e.Message;
        }
    }

    /// <summary>Sends a request and records its outcome.</summary>
    /// <returns>The response, or null if nothing was sent because the circuit is open or a trial request is in flight.</returns>
    public async Task<HttpResponseMessage?> TrySendAsync(Func<Task<HttpResponseMessage>> send, CancellationToken cancellationToken)
    {
        bool sent = false;
        ResilienceContext context = ResilienceContextPool.Shared.Get(cancellationToken);
        context.Properties.Set(SentAt, _time.GetTimestamp());
        try
        {
            return await _pipeline.ExecuteAsync(
                async _ =>
                {
                    sent = true;
                    return await send();
                },
                context);
        }
        catch (BrokenCircuitException e) when (!sent)
        {
            _load.ExcludeFor(e.RetryAfter ?? TimeSpan.Zero, _time);
            return null;
        }
        finally
        {
            ResilienceContextPool.Shared.Return(context);
        }
    }

    private bool IsFailure(Outcome<HttpResponseMessage> outcome, ResilienceContext context) => outcome.Exception switch
    {
        null => outcome.Result?.StatusCode
            is >= HttpStatusCode.InternalServerError or HttpStatusCode.RequestTimeout or HttpStatusCode.TooManyRequests,
        HttpRequestException or TimeoutException or TimeoutRejectedException => true,

        // While the breaker is open, this request is the trial that tests the instance. Count its cancellation as a failure, because Polly
        // would otherwise close the breaker although the instance never responded.
        OperationCanceledException => !context.CancellationToken.IsCancellationRequested || _isOpen
            || _time.GetElapsedTime(context.Properties.GetValue(SentAt, 0)) >= Unanswered,
        _ => false,
    };
}
