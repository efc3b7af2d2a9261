using Coordination.Recipes;
using Microsoft.Extensions.Http;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Provides extension methods that let an <see cref="HttpClient"/> address services by name instead of by host.</summary>
public static class CoordinationHttpClientBuilderExtensions
{
    /// <summary>
    /// Routes requests for <c>https+http://orders/...</c> to an instance of the service <c>orders</c>, using TLS if the instance supports
    /// it. If the instance is unreachable, the request goes to another one. Requires <c>AddServiceDirectory()</c>.
    /// </summary>
    /// <remarks>
    /// Prefer <c>AddServiceDiscovery()</c> from Coordination.ServiceDiscovery, unless you need a load-balancing strategy or circuit
    /// breakers.
    /// <c>http://orders</c>, <c>https://orders</c> and their WebSocket forms are also routed, unless the host contains a dot or has a port.
    /// <c>http://_grpc.orders</c> is routed to the endpoint named <c>grpc</c>. The connect timeout is 5 seconds unless the primary handler
    /// sets <see cref="SocketsHttpHandler.ConnectTimeout"/>. With a primary handler of another type, an unresponsive machine is not skipped.
    /// The options are named after the HTTP client and are validated when the host starts. Calling this method again applies the additional
    /// settings.
    /// </remarks>
    /// <param name="builder">The HTTP client builder.</param>
    /// <param name="configure">
    /// An optional delegate that configures how instances are selected. The default strategy is round robin.
    /// </param>
    /// <param name="serviceKey">
    /// The key of the coordination client whose directory to use, or <see langword="null"/> for the unkeyed client.
    /// </param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    public static IHttpClientBuilder AddCoordinationServiceDiscovery(
        this IHttpClientBuilder builder, Action<ServicePickerOptions>? configure = null, object? serviceKey = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        string name = builder.Name;
        builder.Services.AddRecipeOptions(
            name, configure, static options => options.Violation() ?? InstanceBreaker.Violation(options.ConfigureCircuitBreaker));
        if (builder.Services.Has<ServiceRouter>(name))
            return builder;

        builder.Services.AddKeyedSingleton(name, (services, _) => new ServiceRouter(
            Directory(services, serviceKey),
            services.OptionsNamed<ServicePickerOptions>(name),
            services.GetCoordinationRecipeClock(),
            serviceKey is null ? services.GetIfMarked<RecipeContext>() : services.GetKeyedService<RecipeContext>(serviceKey)));

        // PostConfigure runs after all other HttpClient configuration, so it also adjusts a primary handler that is set later.
        builder.Services.PostConfigure<HttpClientFactoryOptions>(name, static o => o.HttpMessageHandlerBuilderActions.Add(HandlerPipeline.Adjust));
        return builder.AddHttpMessageHandler(services => new ServiceDiscoveryHandler(services.GetRequiredKeyedService<ServiceRouter>(name)));
    }

    private static IServiceDirectory Directory(IServiceProvider services, object? key) =>
        (key is null ? services.GetService<IServiceDirectory>() : services.GetKeyedService<IServiceDirectory>(key))
        ?? throw new InvalidOperationException(
            "No IServiceDirectory is registered. Call AddServiceDirectory() on the builder that AddCoordination(...) returns.");
}
