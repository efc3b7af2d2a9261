using System.Diagnostics;
using System.Net;
using Coordination.Protocol;

namespace Coordination.Client;

/// <content>Spans and metrics for calls. They cost nothing without a listener.</content>
internal sealed partial class ZnodeOperations
{
    private static readonly ActivitySource Activities = new(CoordinationDiagnostics.ActivitySourceName);

    /// <summary>Whether the calls are background work, whose spans can join a running trace but never start one.</summary>
    private bool IsBackground { get; init; }

    private bool StartsSpan => traces && (IsBackground ? CoordinationDiagnostics.HasRunningParent : CoordinationDiagnostics.CanStartSpan);

    /// <summary>Whether metrics or spans have a listener.</summary>
    private bool IsObserved => metrics.MeasuresDuration || (traces && Activities.HasListeners());

    /// <summary>Returns the same operations for background work.</summary>
    /// <returns>Operations that start no root spans.</returns>
    public ZnodeOperations InBackground() => new(loop, paths, access, metrics, traces) { IsBackground = true };

    /// <summary>Sends a request alone, or the group that contains it.</summary>
    private void Send(PendingRequest request, PendingRequest[]? group)
    {
        if (group is null)
            loop.Send(request);
        else
            loop.Send(group);
    }

    private ValueTask<Reply<T>> MeasureAsync<T>(
        string operation, ZnodePath path, PendingRequest request, Task<Reply<T>> answer, Answers answers, PendingRequest[]? group = null)
    {
        if (!IsObserved)
        {
            Send(request, group);
            return new(answer);
        }

        return new(ObserveAsync(operation, path, request, answer, answers, group));
    }

    private async Task<Reply<T>> ObserveAsync<T>(
        string operation, ZnodePath path, PendingRequest request, Task<Reply<T>> answer, Answers answers, PendingRequest[]? group)
    {
        Activity? activity = StartsSpan ? Start(operation) : null;
        activity?.SetTag("coordination.path", path.Value);
        long start = Stopwatch.GetTimestamp();
        string? error = null;
        try
        {
            Send(request, group);
            Reply<T> reply = await answer;
            if (reply.Error == ErrorCode.Ok)
                return reply;

            // A resent write may have failed because its first attempt succeeded, so its error is not an expected result.
            if (answers.Include(reply.Error) && !(request.NeedsQuorum && reply.TimesSent > 1))
                activity?.SetTag("coordination.result", reply.Error.ToString());
            else
                error = reply.Error.ToString();
            return reply;
        }
        catch (Exception e)
        {
            error = e.GetType().FullName;
            activity?.SetStatus(ActivityStatusCode.Error, e.Message);
            throw;
        }
        finally
        {
            metrics.Operation(operation, Stopwatch.GetElapsedTime(start), error);
            if (activity is not null)
                End(activity, error);
        }
    }

    // Activity listeners run synchronously, and the runtime does not catch their exceptions. The call must still be made.
    private static Activity? Start(string operation)
    {
        try
        {
            return Activities.StartActivity("coordination." + operation, ActivityKind.Client);
        }
        catch (Exception)
        {
            return null;
        }
    }

    private void End(Activity activity, string? error)
    {
        Describe(activity, error);
        try
        {
            activity.Dispose();
        }
        catch (Exception)
        {
            // A listener's exception must not replace the call's result.
        }
    }

    // The server is recorded at the end of the span, because the client does not know earlier which one will respond.
    private void Describe(Activity activity, string? error)
    {
        SessionInfo session = loop.Publisher.Session;
        if (session.Server is IPEndPoint server)
            activity.SetTag("server.address", session.Host ?? server.Address.ToString()).SetTag("server.port", server.Port);
        if (error is null)
            return;

        activity.SetTag("error.type", error);
        if (activity.Status != ActivityStatusCode.Error)
            activity.SetStatus(ActivityStatusCode.Error);
    }
}
