using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>Detects an outage by sending an ordinary read. A watch would wait for a connection indefinitely instead of failing.</summary>
/// <param name="read">A read that fails if the client has no connection within its operation timeout.</param>
/// <param name="time">The clock for the delay between reads.</param>
internal sealed class OutageProbe(Func<CancellationToken, Task> read, TimeProvider time)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <summary>Reads until a read finds no connection, <paramref name="resolved"/> completes, or the token is canceled.</summary>
    /// <returns>The exception of the failed read, or null.</returns>
    public async Task<ConnectionUnavailableException?> FindOutageAsync(Task resolved, CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task<ConnectionUnavailableException?> reading = ReadUntilOutageAsync(stop.Token);
        await Task.WhenAny(resolved, reading);
        await stop.CancelAsync();
        return await reading;
    }

    private async Task<ConnectionUnavailableException?> ReadUntilOutageAsync(CancellationToken cancellationToken)
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                await read(cancellationToken).WaitAsync(cancellationToken);
            }
            catch (ConnectionUnavailableException e)
            {
                return e;
            }
            catch (Exception e) when (RetryRules.IsUnavailable(e))
            {
                return new($"The application's retry pipeline rejected the call: {e.Message}", innerException: e);
            }
            catch (Exception)
            {
                // Ignore other errors. The watch itself reports a rejected request and the disposal of the client.
            }

            await Task.Delay(Interval, time, cancellationToken).ConfigureAwait(RetryRules.NoThrow);
        }

        return null;
    }
}
