using System.Net.Mime;
using Coordination.Client;
using Coordination.Recipes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Mvc;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.AspNetCore;

/// <summary>
/// The response to one of the SDK's exceptions, with the status of <c>RequireLock</c>. It is a feature of the request, because the
/// application's handlers can still write the body or choose another status.
/// </summary>
internal sealed class FailureResponse
{
    private const string Detail = "Some or all of the request's work may have been done.";

    private readonly HttpContext _context;
    private readonly Exception _failure;
    private readonly LockProblem _problem;
    private bool _overridesPage;

    private FailureResponse(HttpContext context, Exception failure, LockProblem problem) => (_context, _failure, _problem) = (context, failure, problem);

    public bool IsForBrowser => _context.Request.Headers.Accept.ToString().StartsWith(MediaTypeNames.Text.Html, StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns null for an exception that has no response here, and for a response that can no longer be replaced.</summary>
    public static FailureResponse? For(HttpContext context, Exception failure)
    {
        if (ProblemOf(failure) is not { } problem || !LockProblem.CanReplace(context.Response))
            return null;
        if (context.Features.Get<FailureResponse>() is { } known)
            return known;

        FailureResponse response = new(context, failure, problem);
        context.Features.Set(response);
        context.Response.OnStarting(response.OnStartingAsync);
        return response;
    }

    public Task WriteAsync() => _problem.ReplaceAsync(_context.Response, Detail);

    /// <summary>Replaces the default status for an exception. The application's handlers can change it again.</summary>
    public void ProposeStatus()
    {
        if (_context.Response.StatusCode == StatusCodes.Status500InternalServerError)
            _context.Response.StatusCode = _problem.Status;
    }

    /// <summary>Sets the status, and keeps it if a page that knows nothing of this failure answers 500, or even reports success.</summary>
    public void ImposeStatus() => (_context.Response.StatusCode, _overridesPage) = (_problem.Status, true);

    /// <summary>Fills in the members that still have their defaults, in problem details that ASP.NET Core or the application writes.</summary>
    public void Describe(ProblemDetails details)
    {
        if (details.Status != _problem.Status)
            return;

        ProblemDetails defaults = TypedResults.Problem(statusCode: _problem.Status).ProblemDetails;
        if (details.Title is null || details.Title == defaults.Title)
            details.Title = _problem.Title;
        if (details.Type is null || details.Type == defaults.Type)
            details.Type = _problem.Type ?? defaults.Type;
        details.Detail ??= Detail;
    }

    /// <summary>Polly's exceptions and other cancellations have no response here, because any other dependency can cause them too.</summary>
    private static LockProblem? ProblemOf(Exception failure) => failure switch
    {
        LockTimeoutException => LockProblem.BusyInHandler,
        LockLostException => LockProblem.Lost,
        OperationCanceledException when LostHandleScope.HasLoss => LockProblem.Lost,
        CoordinationException when LockProblem.IsOutage(failure) || RetryRules.IsTransient(failure) => LockProblem.Interrupted,
        _ => null,
    };

    private Task OnStartingAsync()
    {
        HttpResponse response = _context.Response;
        if (_overridesPage && response.StatusCode is StatusCodes.Status500InternalServerError or (>= 200 and <= 299))
            response.StatusCode = _problem.Status;
        if (response.StatusCode != _problem.Status)
            return Task.CompletedTask;

        if (response.Headers.RetryAfter.Count == 0)
            response.Headers.RetryAfter = _problem.RetryAfter;

        // ASP.NET Core does not log a handled exception.
        if (_problem != LockProblem.BusyInHandler)
            _context.RequestServices.RecipesLog().RequestInterrupted(_failure);
        return Task.CompletedTask;
    }
}
