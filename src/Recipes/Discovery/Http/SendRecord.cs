using System.Collections.Immutable;
using Polly.CircuitBreaker;

namespace Coordination.Recipes;

/// <summary>What happened to a request for one instance. Inner handlers can send it several times, also concurrently and as copies.</summary>
internal sealed class SendRecord(Uri instance, string? target, KeptBody? body)
{
    public static readonly HttpRequestOptionsKey<SendRecord?> Key = new("coordination.service.sends");

    private static readonly AsyncLocal<SendRecord?> Current = new();

    private int _started;
    private ImmutableArray<(Exception Error, SendVerdict Verdict)> _failures = [];

    /// <summary>Gets the instance's <see cref="ServiceTarget"/>, if it has one.</summary>
    public string? Target => target;

    public KeptBody? Body => body;

    /// <summary>Starts a record for a request that addresses an instance. It applies until the calling async method ends.</summary>
    public static SendRecord Begin(HttpRequestMessage request, ServiceInstance instance, KeptBody? body)
    {
        SendRecord record = Current.Value = new(request.RequestUri!, ServiceTarget.Find(instance, request.RequestUri!), body);
        request.Options.Set(Key, record);
        return record;
    }

    /// <summary>Finds the record of a request. A copy without the options is recognized by its address, unlike a request for a token.</summary>
    public static SendRecord? Of(HttpRequestMessage request)
    {
        if (request.Options.TryGetValue(Key, out SendRecord? record))
            return record;

        return Current.Value is { } current && current.IsFor(request.RequestUri) ? current : null;
    }

    public void ReportStart() => Interlocked.Increment(ref _started);

    public void ReportFailure(Exception error, SendVerdict verdict) =>
        ImmutableInterlocked.Update(ref _failures, static (all, failure) => all.Add(failure), (error, verdict));

    /// <summary>
    /// Combines the verdicts if every attempt failed, and the call ended with one of those errors. After any other error, a handler may
    /// have sent the request another way.
    /// </summary>
    public SendVerdict Evaluate(Exception error)
    {
        ImmutableArray<(Exception Error, SendVerdict Verdict)> failures = _failures;
        Exception? wrapped = error is HttpRequestException ? error.InnerException : null;
        if (failures.Length != Volatile.Read(ref _started) || !failures.Any(failure => failure.Error == error || failure.Error == wrapped))
            return default;

        return failures.Select(static failure => failure.Verdict)
            .Aggregate(static (x, y) => new(x.MayResend && y.MayResend, x.IsDown || y.IsDown, x.WasReceived || y.WasReceived));
    }

    /// <summary>Returns whether an inner handler retried an instance that is down, or its circuit breaker rejected that retry.</summary>
    public bool ProvesInnerRetry(Exception error) => _failures.Count(static failure => failure.Verdict.IsDown) switch
    {
        0 => false,
        1 => error is BrokenCircuitException,
        _ => true,
    };

    private bool IsFor(Uri? url) => url is { IsAbsoluteUri: true } && url.Authority == instance.Authority;
}
