using System.Collections.Immutable;
using Polly.CircuitBreaker;

namespace Coordination.Recipes;

/// <summary>What happened to a request for one instance. Inner handlers can send it several times, also concurrently and as copies.</summary>
internal sealed class SendRecord(Uri instance)
{
    public static readonly HttpRequestOptionsKey<SendRecord?> Key = new("coordination.service.sends");

    private static readonly AsyncLocal<SendRecord?> Current = new();

    private int _started;
    private ImmutableArray<Exception> _connectFailures = [];

    /// <summary>Starts a record for a request that addresses an instance. It applies until the calling async method ends.</summary>
    public static SendRecord Begin(HttpRequestMessage request)
    {
        SendRecord record = Current.Value = new(request.RequestUri!);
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

    public void ReportConnectFailure(Exception error) => ImmutableInterlocked.Update(ref _connectFailures, static (all, e) => all.Add(e), error);

    /// <summary>
    /// Returns whether every attempt failed to connect, and the call ended with one of those errors. After any other error, a handler may
    /// have sent the request another way.
    /// </summary>
    public bool ProvesUnsent(Exception error)
    {
        ImmutableArray<Exception> failures = _connectFailures;
        Exception? wrapped = error is HttpRequestException ? error.InnerException : null;
        return failures.Length == Volatile.Read(ref _started) && failures.Any(failure => failure == error || failure == wrapped);
    }

    /// <summary>Returns whether an inner handler retried a failed connection, or its circuit breaker rejected that retry.</summary>
    public bool ProvesInnerRetry(Exception error) => _connectFailures.Length switch
    {
        0 => false,
        1 => error is BrokenCircuitException,
        _ => true,
    };

    private bool IsFor(Uri? target) => target is { IsAbsoluteUri: true } && target.Authority == instance.Authority;
}
