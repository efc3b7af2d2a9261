using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Coordination.Recipes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Mvc.ApiExplorer;
using Microsoft.AspNetCore.Mvc.Controllers;
using Microsoft.AspNetCore.Mvc.RazorPages;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Coordination.AspNetCore;

/// <summary>Registers this package's services, and validates the locks of all endpoints when the application starts.</summary>
internal sealed class PackageSetup : IStartupFilter
{
    /// <summary><c>Coordination.Recipes</c> calls this method by name, so that applications do not have to. Do not rename it.</summary>
    public static void Register(IServiceCollection services, bool isDefaultClient)
    {
        FallbackExceptionHandler.Register(services);
        FallbackExceptionHandler.AddFirst(services, ServiceDescriptor.Singleton<IStartupFilter, MisdirectionMiddleware>());
        if (!isDefaultClient)
            return;

        services.MarkRegistered<RequestLocks>().TryAddScoped<RequestLocks>();
        services.TryAddScoped<IDistributedLockHandle, InjectedHandle>();
        services.TryAddScoped<IRequestLocks>(static scope => scope.GetRequiredService<RequestLocks>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IStartupFilter, PackageSetup>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IApiDescriptionProvider, LockResponses>());
    }

    public static InvalidOperationException NotRegistered() =>
        new("RequireLock needs the locks of the default Coordination client. Call builder.AddCoordination() before builder.Build().");

    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app =>
    {
        next(app);

        // Reading the endpoints builds them, which validates their lock templates now instead of at the first request.
        foreach (Endpoint endpoint in app.ApplicationServices.GetService<EndpointDataSource>()?.Endpoints ?? [])
            Validate(endpoint);
    };

    private static void Validate(Endpoint endpoint)
    {
        EndpointMetadataCollection metadata = endpoint.Metadata;
        if (metadata.GetMetadata<ISuppressMatchingMetadata>() is { SuppressMatching: true })
            return;

        if (metadata.GetMetadata<RequireLockAttribute>() is { } attribute && metadata.GetMetadata<ControllerActionDescriptor>() is null)
        {
            throw new InvalidOperationException(OneLine(
                $"The endpoint '{endpoint.DisplayName}' has [RequireLock], which works only on controllers. "
                + $"Call .RequireLock(\"{attribute.Template}\") on the endpoint instead."));
        }

        if (FindLockedPageOrHubMethod(metadata) is { } method)
        {
            throw new InvalidOperationException(OneLine(
                $"{method.DeclaringType?.Name}.{method.Name} has [RequireLock], which works only on controllers. "
                + "Acquire the lock in the method instead."));
        }

        // MVC stores endpoint filters per action, so two routes to one action would both run the filters of the last route.
        if (metadata.GetMetadata<EndpointLockFilter>() is not null && metadata.GetMetadata<ControllerActionDescriptor>() is not null)
        {
            throw new InvalidOperationException(OneLine(
                $"RequireLock was called on a route of the controller action '{endpoint.DisplayName}'. "
                + "Put [RequireLock] on the action or its controller instead."));
        }

        if (metadata.GetMetadata<EndpointLockFilter>() is { IsInstalled: false })
        {
            throw new InvalidOperationException(OneLine(
                $"RequireLock cannot protect the endpoint '{endpoint.DisplayName}', because it does not run endpoint filters. "
                + "Acquire the lock in its handler instead."));
        }
    }

    /// <summary>
    /// Finds a lock attribute on a page handler or hub method. Razor Pages and SignalR do not copy those attributes to the endpoint's
    /// metadata.
    /// </summary>
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "A trimmed method cannot run, so it needs no lock.")]
    private static MethodInfo? FindLockedPageOrHubMethod(EndpointMetadataCollection metadata)
    {
        Type? type = metadata.GetMetadata<HubMetadata>()?.HubType ?? metadata.GetMetadata<CompiledPageActionDescriptor>()?.HandlerTypeInfo;
        return type is null ? null : Array.Find(type.GetMethods(), static method => Attribute.IsDefined(method, typeof(RequireLockAttribute)));
    }
}
