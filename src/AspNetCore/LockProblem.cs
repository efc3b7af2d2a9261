using Coordination.Client;
using Coordination.Protocol;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.HttpResults;

namespace Coordination.AspNetCore;

/// <summary>
/// A response that <c>RequireLock</c> and the exception handler share. None quotes an exception, because that can list the servers' addresses.
/// </summary>
internal sealed record LockProblem(int Status, string Title, string RetryAfter, string? Type = null)
{
    public static readonly LockProblem Busy = new(StatusCodes.Status409Conflict, "The resource is locked.", "1");
    public static readonly LockProblem Lost = new(StatusCodes.Status503ServiceUnavailable, "The lock was lost.", "5");

    /// <summary>A lock timeout while the handler ran. Its type tells it from <see cref="Busy"/>, which promises that the handler did not run.</summary>
    public static readonly LockProblem BusyInHandler = Busy with { Type = "urn:coordination:problem:lock-timeout-in-handler" };

    /// <summary>An outage before the handler began. Callers can rely on this title to repeat a request.</summary>
    public static readonly LockProblem Unavailable = Lost with { Title = "Locks are unavailable." };

    /// <summary>An outage while the handler ran.</summary>
    public static readonly LockProblem Interrupted = Lost with { Title = "The request was interrupted." };

    public static bool IsOutage(Exception failure) =>
        failure is CoordinationException { Code: ErrorCode.ConnectionLoss or ErrorCode.SessionExpired or ErrorCode.NotReadOnly };

    public static bool CanReplace(HttpResponse response) =>
        !response.HasStarted && response.BodyWriter is not { CanGetUnflushedBytes: true, UnflushedBytes: > 0 };

    /// <summary>Sets the response's <c>Retry-After</c> header, and returns the result to send.</summary>
    public ProblemHttpResult Prepare(HttpResponse response, string detail)
    {
        response.Headers.RetryAfter = RetryAfter;
        return TypedResults.Problem(detail, statusCode: Status, title: Title, type: Type);
    }

    public Task ReplaceAsync(HttpResponse response, string detail)
    {
        response.Clear();
        return Prepare(response, detail).ExecuteAsync(response.HttpContext);
    }
}
