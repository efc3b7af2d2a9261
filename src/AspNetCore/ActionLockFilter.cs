using System.Reflection;
using System.Runtime.ExceptionServices;
using Microsoft.AspNetCore.Mvc;
using Microsoft.AspNetCore.Mvc.ApplicationModels;
using Microsoft.AspNetCore.Mvc.Filters;

namespace Coordination.AspNetCore;

/// <summary>Applies all <see cref="RequireLockAttribute"/> instances of one action and its controller.</summary>
internal sealed class ActionLockFilter(ParameterInfo[] parameters) : IAsyncResourceFilter, IAsyncActionFilter
{
    private readonly List<Func<IList<object?>, RequiredLock>> _names = [];

    public static void Add(ActionModel action, LockTemplate template)
    {
        if (action.Filters.OfType<ActionLockFilter>().FirstOrDefault() is not { } filter)
        {
            filter = new(action.ActionMethod.GetParameters());
            action.Filters.Add(filter);
        }

        filter._names.Add(template.Bind(action.ActionMethod, action.DisplayName));
    }

    public async Task OnResourceExecutionAsync(ResourceExecutingContext context, ResourceExecutionDelegate next) =>
        await RequestLocks.Of(context.HttpContext).RunAsync(context.HttpContext, async _ =>
        {
            // MVC reports an exception in the result of next() instead of throwing it.
            ResourceExecutedContext executed = await next();
            if (executed is { Exception: { } failure, ExceptionHandled: false } && RequestLocks.Of(context.HttpContext).IsCausedByLoss(failure))
            {
                executed.ExceptionHandled = true;
                ExceptionDispatchInfo.Throw(failure);
            }
        });

    public async Task OnActionExecutionAsync(ActionExecutingContext context, ActionExecutionDelegate next)
    {
        object?[] arguments = Array.ConvertAll(
            parameters,
            parameter => context.ActionArguments.TryGetValue(parameter.Name!, out object? value) ? value
                : parameter.HasDefaultValue ? parameter.DefaultValue : null);
        RequestLocks locks = RequestLocks.Of(context.HttpContext);
        if (await locks.AcquireAsync(context.HttpContext, LockTemplate.Fill(_names, arguments)) is { } rejection)
        {
            context.Result = new ObjectResult(rejection.ProblemDetails) { StatusCode = rejection.StatusCode };
            return;
        }

        foreach (ParameterInfo token in parameters.Where(static parameter => parameter.ParameterType == typeof(CancellationToken)))
            context.ActionArguments[token.Name!] = context.HttpContext.RequestAborted;
        if (await next() is { Exception: null })
            locks.ThrowIfLost();
    }
}
