using Coordination.Client;
using Microsoft.Extensions.Logging;

namespace Coordination.Dashboard;

/// <summary>Runs reads that outlive the request that started them.</summary>
internal sealed class BackgroundWork(ILogger logger, TimeSpan idleTimeout, CancellationToken stopping)
{
    public TimeSpan IdleTimeout => idleTimeout;

    public CancellationToken Stopping => stopping;

    /// <summary>
    /// Starts work on the thread pool without the HTTP request's user, logging scope and trace. Otherwise, a scan would add a span to that
    /// request's trace for every znode that it reads.
    /// </summary>
    public static Task Start(Func<Task> work)
    {
        using (ExecutionContext.SuppressFlow())
        {
            return Task.Run(
                async () =>
                {
                    using (CoordinationDiagnostics.SuppressRootSpans())
                        await work();
                },
                CancellationToken.None);
        }
    }

    /// <summary>Returns the message that viewers see for a failed read, and logs the failure if it is unexpected.</summary>
    public string Describe(Exception exception)
    {
        if (exception is ConnectionUnavailableException { InnerException: null })
            return "The dashboard could not reach a server.";
        if (exception is CoordinationException or RequestRejectedException or NotSupportedException or InvalidDataException or TimeoutException)
            return exception.Message;
        if (exception is ObjectDisposedException or OperationCanceledException)
            return "The client is closed.";

        logger.ReadFailed(exception);
        return "An unexpected error occurred. The application's log has the details.";
    }
}
