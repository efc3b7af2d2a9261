using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.HttpResults;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.AspNetCore;

/// <summary>
/// Owns the locks of one request. They are acquired after parameter binding, which supplies their names, and released after the result is
/// written, because a result can still do protected work while it streams.
/// </summary>
internal sealed class RequestLocks
{
    private readonly Dictionary<string, IDistributedLockHandle> _held = [];
    private readonly Stack<IDisposable> _links = [];

    /// <summary>The source of the <c>RequestAborted</c> token that parameter binding copies before any lock is acquired.</summary>
    private CancellationTokenSource? _bindingSource;

    /// <summary>The handle of the lock that was declared last, while the request holds it.</summary>
    public IDistributedLockHandle? Handle { get; private set; }

    private bool IsLost => _held.Values.Any(static handle => handle.HandleLostToken.IsCancellationRequested);

    public static RequestLocks Of(HttpContext context) =>
        context.RequestServices.GetService<RequestLocks>() ?? throw PackageSetup.NotRegistered();

    /// <summary>Runs an endpoint from parameter binding to the end of its result, and then releases its locks.</summary>
    public async Task RunAsync(HttpContext context, RequestDelegate endpoint)
    {
        CancellationToken aborted = context.RequestAborted;
        using var bindingSource = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        (_bindingSource, context.RequestAborted) = (bindingSource, bindingSource.Token);
        bool wasLost;
        try
        {
            await endpoint(context);
            wasLost = IsLost;
        }
        catch (OperationCanceledException) when (IsLost)
        {
            wasLost = true;
        }
        finally
        {
            (_bindingSource, context.RequestAborted) = (null, aborted);
            await ReleaseAsync();
        }

        if (wasLost)
            await ReportLossAsync(context);
    }

    /// <summary>Acquires the locks, and makes the loss of any lock cancel <c>RequestAborted</c>.</summary>
    /// <returns>The response to send instead of running the handler, or null if all locks are held.</returns>
    public async Task<ProblemHttpResult?> AcquireAsync(HttpContext context, RequiredLock[] required)
    {
        if (Array.Find(required, static one => one.InvalidPlaceholder is not null) is { } invalid)
        {
            return Problem(
                StatusCodes.Status400BadRequest,
                "A value is not valid.",
                $"'{invalid.InvalidPlaceholder}' must have 1 to {Placeholder.MaxLength} characters and cannot contain '/'.");
        }

        IDistributedLockProvider locks = context.RequestServices.GetRequiredService<IDistributedLockProvider>();
        try
        {
            // Acquire the locks in name order, so that two requests cannot deadlock.
            foreach ((string name, TimeSpan timeout, _) in required.OrderBy(static one => one.Name, StringComparer.Ordinal))
            {
                if (_held.ContainsKey(name))
                    continue;
                if (await locks.CreateLock(name).TryAcquireAsync(timeout, context.RequestAborted) is not { } handle)
                    return Problem(StatusCodes.Status409Conflict, "The resource is locked.", $"The lock '{name}' is in use. Try again later.");
                _held.Add(name, handle);
                Link(context, handle);
            }
        }
        catch (Exception e) when (e is Polly.ExecutionRejectedException
            or CoordinationException { Code: ErrorCode.ConnectionLoss or ErrorCode.SessionExpired or ErrorCode.NotReadOnly })
        {
            // The exception lists the servers' addresses, which a response must not reveal. The client logs them.
            return Problem(StatusCodes.Status503ServiceUnavailable, "Locks are unavailable.", "The request was not processed. Try again later.");
        }

        ThrowIfLost();
        Handle = _held[required[^1].Name];
        return null;
    }

    /// <summary>Throws if a lock was lost, so that a handler that ignored its cancellation token does not report success.</summary>
    public void ThrowIfLost()
    {
        if (IsLost)
            throw new OperationCanceledException("The lock of the request was lost.");
    }

    private static async Task ReportLossAsync(HttpContext context)
    {
        HttpResponse response = context.Response;
        if (response.HasStarted || response.BodyWriter is { CanGetUnflushedBytes: true, UnflushedBytes: > 0 })
        {
            // The response has already started, so abort the connection. A truncated stream would otherwise look complete.
            context.Abort();
            return;
        }

        response.Clear();
        await Problem(
            StatusCodes.Status503ServiceUnavailable,
            "The lock was lost.",
            "The lock was lost while the request was running. Some or all of its work may have been done.").ExecuteAsync(context);
    }

    private static ProblemHttpResult Problem(int status, string title, string detail) =>
        TypedResults.Problem(detail, statusCode: status, title: title);

    private void Link(HttpContext context, IDistributedLockHandle handle)
    {
        CancellationTokenSource linked = handle.CreateLinkedTokenSource(context.RequestAborted);
        _links.Push(linked);
        _links.Push(handle.HandleLostToken.UnsafeRegister(static source => _ = ((CancellationTokenSource)source!).CancelAsync(), _bindingSource));
        context.RequestAborted = linked.Token;
    }

    private async Task ReleaseAsync()
    {
        Handle = null;
        while (_links.TryPop(out IDisposable? link))
            link.Dispose();
        await Task.WhenAll(_held.Values.Select(static handle => handle.DisposeAsync().AsTask()));
        _held.Clear();
    }
}
