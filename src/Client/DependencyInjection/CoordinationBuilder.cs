using System.Net.Security;
using Coordination.Protocol;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Polly;

namespace Coordination.Client;

/// <summary>The callbacks of one client, which cannot be set from configuration.</summary>
internal sealed class CoordinationHooks
{
    /// <summary>Replaces the reconnect pipeline.</summary>
    public Action<ResiliencePipelineBuilder>? ConfigureRetry { get; set; }

    /// <summary>Configures the retries of calls that had no effect.</summary>
    public Action<ResiliencePipelineBuilder>? ConfigureCallRetry { get; set; }

    /// <summary>Adjusts the TLS options of each connection.</summary>
    public Action<SslClientAuthenticationOptions>? ConfigureTls { get; set; }

    /// <summary>Chooses ACLs by path.</summary>
    public Func<ZnodePath, IReadOnlyList<Acl>?>? ChooseAccess { get; set; }

    /// <summary>
    /// The source of time. It is not the container's <see cref="TimeProvider"/>: an application's fake clock would stop the heartbeats.
    /// </summary>
    public ClientTime Time { get; set; } = ClientTime.System;
}

internal sealed class CoordinationBuilder(IServiceCollection services, object? serviceKey) : ICoordinationBuilder
{
    /// <inheritdoc/>
    public IServiceCollection Services { get; } = services;

    /// <inheritdoc/>
    public object? ServiceKey { get; } = serviceKey;

    public string OptionsName { get; } = NameOf(serviceKey);

    /// <summary>Returns the name of a client's options: the key as a string, or the default name if there is no key.</summary>
    public static string NameOf(object? key) => key?.ToString() ?? Options.DefaultName;

    /// <summary>Resolves the client with a key, or the default client if the key is null.</summary>
    public static CoordinationClient ClientOf(IServiceProvider services, object? key) =>
        key is null ? services.GetRequiredService<CoordinationClient>() : services.GetRequiredKeyedService<CoordinationClient>(key);

    /// <summary>Resolves the in-process server for a client: the one with the same key, or else the one without a key.</summary>
    public static ICoordinationEndpoint? EndpointOf(IServiceProvider services, object? key) =>
        (key is null ? null : services.GetKeyedService<ICoordinationEndpoint>(key)) ?? services.GetService<ICoordinationEndpoint>();
}
