using Coordination.Recipes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.ServiceDiscovery.Http;

namespace Coordination.ServiceDiscovery;

/// <summary>Adds a <see cref="FailoverHandler"/> to every HTTP pipeline that has the framework's resolver.</summary>
internal static class FailoverSetup
{
    /// <summary>Registers failover once. The framework's services must already be registered.</summary>
    public static void AddTo(IServiceCollection services)
    {
        if (services.Any(static service => service.ServiceType == typeof(InstanceTable)))
            return;

        services.AddSingleton(static s => new InstanceTable(s.GetCoordinationRecipeClock(), s.GetRequiredService<ILoggerFactory>()));

        // The first filter finishes last, so no other filter can add a handler after the failover handler.
        services.Insert(0, ServiceDescriptor.Singleton<IHttpMessageHandlerBuilderFilter, ClientFilter>());

        Type factory = typeof(IServiceDiscoveryHttpMessageHandlerFactory);
        if (services.Last(service => service.ServiceType == factory && !service.IsKeyedService).ImplementationType is { } framework)
        {
            services.AddKeyedSingleton(factory, nameof(FailoverSetup), framework);
            services.AddSingleton<IServiceDiscoveryHttpMessageHandlerFactory, HandlerFactory>();
        }
    }

    private static FailoverHandler NewHandler(HttpMessageHandler primary, InstanceTable table, IServiceProvider services)
    {
        ConnectLimit.AddTo(primary, services.GetCoordinationRecipeClock());

        // A chain may contain a retry handler, whose connection error does not prove that the request was not sent.
        return new(table, ConnectionWatch.AddTo(primary), canFailOver: primary is not DelegatingHandler);
    }

    /// <summary>Covers the clients of <see cref="IHttpClientFactory"/>, which include gRPC clients.</summary>
    private sealed class ClientFilter(InstanceTable table, IServiceProvider services) : IHttpMessageHandlerBuilderFilter
    {
        public Action<HttpMessageHandlerBuilder> Configure(Action<HttpMessageHandlerBuilder> next) => builder =>
        {
            next(builder);
            IList<DelegatingHandler> chain = builder.AdditionalHandlers;
            if (chain.FirstOrDefault(IsResolver) is not { } resolver)
                return;

            chain.Insert(chain.IndexOf(resolver), new ServiceCall.Recorder());
            chain.Insert(chain.IndexOf(resolver) + 1, new ServiceCall.PathRestorer(table));
            chain.Add(NewHandler(builder.PrimaryHandler, table, services));
        };

        // The resolver's type is internal.
        private static bool IsResolver(DelegatingHandler handler) =>
            handler.GetType().Assembly == typeof(IServiceDiscoveryHttpMessageHandlerFactory).Assembly;
    }

    /// <summary>Covers YARP's forwarder, and clients that an application builds itself.</summary>
    private sealed class HandlerFactory(
        [FromKeyedServices(nameof(FailoverSetup))] IServiceDiscoveryHttpMessageHandlerFactory framework, InstanceTable table, IServiceProvider services)
        : IServiceDiscoveryHttpMessageHandlerFactory
    {
        public HttpMessageHandler CreateHandler(HttpMessageHandler handler)
        {
            FailoverHandler failover = NewHandler(handler, table, services);
            failover.InnerHandler = handler;
            ServiceCall.PathRestorer restorer = new(table) { InnerHandler = failover };
            return new ServiceCall.Recorder { InnerHandler = framework.CreateHandler(restorer) };
        }
    }
}
