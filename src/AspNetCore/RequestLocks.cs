using Coordination.Client;
using Coordination.Recipes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.HttpResults;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.AspNetCore;

/// <summary>
/// Owns the locks of one request. They are acquired after parameter binding, which supplies their names, and released after the result is
/// written, because a result can still do protected work while it streams.
/// </summary>
internal sealed class RequestLocks : IRequestLocks
{
    private (string Name, IDistributedLockHandle Handle)[] _held = [];
    private IDisposable[] _links = [];

    /// <summary>The source of the <c>RequestAborted</c> token that parameter binding copies before any lock is acquired.</summary>
    private CancellationTokenSource? _bindingSource;
    private LockScope? _scope;
    private bool _isUnavailable;
    private EventStreamWatch? _streamWatch;

    /// <summary>The handle of the lock that was declared last, while the request holds it.</summary>
    public IDistributedLockHandle? Handle { get; private set; }

    private bool IsLost
    {
        get
        {
            foreach ((_, IDistributedLockHandle handle) in _held)
            {
                if (handle.HandleLostToken.IsCancellationRequested)
                    return true;
            }

            return false;
        }
    }

    public IDistributedLockHandle this[string name] => Find(name) is not null
        ? new InjectedHandle(this) { Name = name }
        : throw new InvalidOperationException(OneLine(
            $"The current request does not hold the lock '{name}'. It holds [{string.Join(", ", _held.Select(static held => held.Name))}]. "
            + "Pass a name from RequireLock with its placeholders filled in, while the handler or its result runs."));

    public IDistributedLockHandle? Find(string name)
    {
        foreach ((string held, IDistributedLockHandle handle) in _held)
        {
            if (held == name)
                return handle;
        }

        return null;
    }

    public static RequestLocks Of(HttpContext context) =>
        context.RequestServices.GetIfMarked<RequestLocks>() ?? throw PackageSetup.NotRegistered();

    /// <summary>Runs an endpoint from parameter binding to the end of its result, and then releases its locks.</summary>
    public async Task RunAsync(HttpContext context, RequestDelegate endpoint)
    {
        CancellationToken aborted = context.RequestAborted;
        using var bindingSource = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        (_bindingSource, context.RequestAborted) = (bindingSource, bindingSource.Token);
        using LockScope scope = _scope = LockScope.Enter(context.GetEndpoint());
        bool wasLost;
        try
        {
            await endpoint(context);
            wasLost = IsLost;
        }
        catch (Exception e) when (IsCausedByLoss(e))
        {
            wasLost = true;
        }
        finally
        {
            (_bindingSource, context.RequestAborted) = (null, aborted);

            // A release that outlasts this wait continues in the background. A request that found no server has waited long enough.
            TimeSpan wait = _isUnavailable ? TimeSpan.Zero : DistributedLockProvider.RequestOutageTimeout;
            TimeProvider time = context.RequestServices.GetCoordinationRecipeClock();
            await ReleaseAsync().WaitAsync(wait, time, CancellationToken.None).ConfigureAwait(RetryRules.NoThrow);
        }

        if (wasLost)
            await ReportLossAsync(context);
    }

    /// <summary>Acquires the locks, and makes the loss of any lock cancel <c>RequestAborted</c>.</summary>
    /// <returns>The response to send instead of running the handler, or null if all locks are held.</returns>
    public async ValueTask<ProblemHttpResult?> AcquireAsync(HttpContext context, RequiredLock[] required)
    {
        if (Array.Find(required, static one => one.InvalidPlaceholder is not null) is { } invalid)
        {
            return TypedResults.Problem(
                $"'{invalid.InvalidPlaceholder}' must have 1 to {Placeholder.MaxLength} characters.",
                statusCode: StatusCodes.Status400BadRequest,
                title: "A value is not valid.");
        }

        // Only these locks can become overdue. Those that the handler takes may belong to background work that outlasts it.
        WorkMarker? work = RequestWork.Of(context);
        _scope?.Work = work;
        try
        {
            // Acquire the locks in name order, so that two requests cannot deadlock.
            RequiredLock[] ordered = required.Length == 1 ? required : [.. required.OrderBy(static one => one.Name, StringComparer.Ordinal)];
            foreach ((string name, LockTemplate template, _) in ordered)
            {
                if (Find(name) is not null)
                    continue;
                if (await CreateLock(context, name, required).TryAcquireAsync(template.Timeout, context.RequestAborted) is not { } handle)
                    return LockProblem.Busy.Prepare(context.Response, $"The lock '{name}' is in use. Try again later.");

                _held = [.. _held, (name, handle)];
                _scope?.Add(HoldHandle.HoldOf(handle));
                Link(context, handle);
            }
        }
        catch (Exception e) when (e is Polly.ExecutionRejectedException || LockProblem.IsOutage(e))
        {
            _isUnavailable = true;
            return LockProblem.Unavailable.Prepare(context.Response, "The request was not processed. Try again later.");
        }
        finally
        {
            _scope?.Work = null;
        }

        ThrowIfLost();
        if (work is { Kind: LockWorkKind.Request } && _scope is not null)
            _streamWatch ??= new(context.Response, _scope, context.RequestServices.GetCoordinationRecipeClock());
        Handle = Find(required[^1].Name);
        return null;
    }

    /// <summary>Throws if a lock was lost, so that a handler that ignored its cancellation token does not report success.</summary>
    public void ThrowIfLost()
    {
        if (IsLost)
            throw new OperationCanceledException("The lock of the request was lost.");
    }

    /// <summary>Whether a lock was lost, and the failure is that of canceled work or of a guarded write.</summary>
    public bool IsCausedByLoss(Exception failure) => IsLost && failure is OperationCanceledException or SessionLostException;

    private static IDistributedLock CreateLock(HttpContext context, string name, RequiredLock[] required)
    {
        IDistributedLockProvider locks = context.RequestServices.GetRequiredService<IDistributedLockProvider>();
        if (locks is DistributedLockProvider own)
            locks = own.ForRequests;

        // An endpoint and its group can name the same lock. The limit that was declared last applies.
        foreach (RequiredLock one in required)
        {
            if (one.Template.MaximumHoldTime is { } limit && one.Name == name)
                locks = locks.WithMaximumHoldTime(limit);
        }

        return locks.CreateLock(name);
    }

    private static async Task ReportLossAsync(HttpContext context)
    {
        if (LostHandleScope.IsResponseCompleted)
            return;

        // A compressor would put the bytes that it has kept before the problem details.
        HttpResponse response = context.Response;
        if (LockProblem.CanReplace(response) && response.Headers.ContentEncoding.Count == 0)
        {
            await LockProblem.Lost.ReplaceAsync(
                response, "The request lost its lock or held it for too long. Some or all of its work may have been done.");
            return;
        }

        // A truncated body must not look complete to the caller or to a cache. Only an exception stops a cache, and none stores a WebSocket.
        if (!LockProblem.CanReplace(response))
            context.Abort();
        if (response.StatusCode != StatusCodes.Status101SwitchingProtocols && !HttpMethods.IsConnect(context.Request.Method))
            throw ResponseGuard.Failure();
    }

    private void Link(HttpContext context, IDistributedLockHandle handle)
    {
        // A mocked handle returns null, because mocking libraries override default interface methods.
        CancellationTokenSource linked = handle.CreateLinkedTokenSource(context.RequestAborted)
            ?? CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, handle.HandleLostToken);

        // The code that cancels HandleLostToken logs the exceptions of this source's callbacks too.
        _links = [handle.HandleLostToken.UnsafeRegister(static source => ((CancellationTokenSource)source!).Cancel(), _bindingSource), linked, .. _links];
        context.RequestAborted = linked.Token;
    }

    private Task ReleaseAsync()
    {
        Handle = null;
        _streamWatch?.Dispose();
        _streamWatch = null;
        Array.ForEach(_links, static link => link.Dispose());
        Task[] releases = Array.ConvertAll(_held, static held => held.Handle.DisposeAsync().AsTask());
        (_held, _links) = ([], []);
        return Task.WhenAll(releases);
    }
}
