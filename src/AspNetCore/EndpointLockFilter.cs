using Coordination.Recipes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.AspNetCore;

/// <summary>Applies all <c>RequireLock</c> calls of one endpoint and its groups. The filter also serves as endpoint metadata.</summary>
internal sealed class EndpointLockFilter
{
    private readonly List<LockTemplate> _templates = [];

    /// <summary>Whether the endpoint runs this filter. Some kinds of endpoint, such as Razor Pages, ignore endpoint filters.</summary>
    public bool IsInstalled { get; private set; }

    public static void Add(EndpointBuilder endpoint, LockTemplate template)
    {
        if (endpoint.Metadata.OfType<EndpointLockFilter>().FirstOrDefault() is not { } filter)
        {
            filter = new();
            endpoint.Metadata.Add(filter);
            endpoint.FilterFactories.Add((context, next) => filter.Install(context, next, endpoint));
            if (endpoint.RequestDelegate is { } inner)
                endpoint.RequestDelegate = context => RequestLocks.Of(context).RunAsync(context, inner);
        }

        filter._templates.Add(template);
    }

    private EndpointFilterDelegate Install(EndpointFilterFactoryContext factory, EndpointFilterDelegate next, EndpointBuilder endpoint)
    {
        if (factory.ApplicationServices.GetService<IServiceProviderIsService>()?.IsService(typeof(IDistributedLockProvider)) == false)
            throw PackageSetup.NotRegistered();

        Func<IList<object?>, RequiredLock>[] names = [.. _templates.Select(template => template.Bind(factory.MethodInfo, endpoint.DisplayName))];
        int[] tokens =
        [
            .. from parameter in factory.MethodInfo.GetParameters()
               where parameter.ParameterType == typeof(CancellationToken)
               select parameter.Position,
        ];
        LockResponses.AddTo(endpoint.Metadata);
        IsInstalled = true;
        return async invocation =>
        {
            // Minimal APIs run filters even if binding failed. The arguments then have default values, and the handler is skipped.
            HttpContext context = invocation.HttpContext;
            if (context.Response.StatusCode == StatusCodes.Status400BadRequest)
                return TypedResults.Empty;

            RequestLocks locks = RequestLocks.Of(context);
            if (await locks.AcquireAsync(context, LockTemplate.Fill(names, invocation.Arguments)) is { } rejection)
                return rejection;

            foreach (int position in tokens)
                invocation.Arguments[position] = context.RequestAborted;
            object? result = await next(invocation);
            locks.ThrowIfLost();
            return result;
        };
    }
}
