using System.Reactive;
using System.Reactive.Linq;
using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// Keeps background work alive. A failure of any type is logged, shown in the client's health check and retried. Only cancellation or a
/// closed client ends the work. Disposal removes the failure from the health check.
/// </summary>
/// <param name="client">The client whose health check shows a failure, or null to only log it.</param>
/// <param name="subject">The work as the start of a sentence, with its path: "The election at /leaders/mail".</param>
/// <param name="log">Logs a failure. It is not called while the same failure repeats.</param>
internal sealed class BackgroundLoop(ICoordinationClient? client, TimeProvider time, string subject, Action<Exception> log) : IDisposable
{
    public static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly HealthProblem? _problem = client is null ? null : new(client);

    /// <summary>The latest failure, or null if the work has succeeded since.</summary>
    public Exception? Failure { get; private set; }

    /// <summary>Receives every failure, and null for every success.</summary>
    public Action<Exception?>? Attempted { get; set; }

    /// <summary>Whether a failure means that the client is closed permanently, and not that some other object was disposed.</summary>
    public static bool IsClientClosed(Exception failure) => failure switch
    {
        AuthenticationFailedException => true,
        ObjectDisposedException disposed => disposed.ObjectName.EndsWith(nameof(CoordinationClient), StringComparison.Ordinal),
        _ => false,
    };

    /// <summary>Repeats a step until it succeeds. It throws only if <paramref name="stop"/> is canceled or the client is closed.</summary>
    public async Task<T> RetryAsync<T>(Func<Task<T>> step, CancellationToken stop)
    {
        while (true)
        {
            try
            {
                T result = await step();
                Succeeded();
                return result;
            }
            catch (Exception e) when (!IsClientClosed(e))
            {
                stop.ThrowIfCancellationRequested();
                await PauseAsync(e, stop);
            }
        }
    }

    /// <inheritdoc cref="RetryAsync{T}"/>
    public Task RetryAsync(Func<Task> step, CancellationToken stop) => RetryAsync(
        async () =>
        {
            await step();
            return true;
        },
        stop);

    /// <summary>Resubscribes after every error until the client is closed. A value counts as a success.</summary>
    /// <param name="source">The stream. Each subscription must start with the current state.</param>
    /// <param name="interrupted">Receives each error. The last value may be stale until the next one arrives.</param>
    public IObservable<T> Retry<T>(IObservable<T> source, Action<Exception>? interrupted = null) => source
        .Do(_ => Succeeded())
        .RetryWhen(errors => errors.SelectMany(error =>
        {
            if (IsClientClosed(error))
                return Observable.Throw<Unit>(error);

            Failed(error);
            interrupted?.Invoke(error);
            return Observable.FromAsync(token => Task.Delay(RetryDelay, time, token));
        }));

    /// <summary>Reports a failure. Call it directly only from a loop that schedules its own retries.</summary>
    public void Failed(Exception failure)
    {
        if (Failure is not { } previous || Describe(previous) != Describe(failure))
            log(failure);
        Failure = failure;
        Attempted?.Invoke(failure);
        _problem?.Report($"{subject} failed: {Describe(failure)}.");
    }

    /// <summary>Reports a failure and waits until the next attempt is due.</summary>
    public Task PauseAsync(Exception failure, CancellationToken stop)
    {
        Failed(failure);
        return Task.Delay(RetryDelay, time, stop);
    }

    public void Succeeded()
    {
        Failure = null;
        Attempted?.Invoke(null);
        _problem?.Clear();
    }

    public void Dispose() => _problem?.Dispose();

    // Omits the message, which can contain secrets, and the exception's path, which can differ in every attempt.
    private static string Describe(Exception failure) => failure switch
    {
        CoordinationException { Code: ErrorCode.NoAuth } => "access is denied",
        CoordinationException error => error.Code.ToString(),
        _ => failure.GetType().Name,
    };
}
