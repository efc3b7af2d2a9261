using System.Net.Security;
using Coordination.Protocol;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Polly;

namespace Coordination.Client;

/// <summary>The callbacks of one client, which cannot be set from configuration.</summary>
internal sealed record CoordinationHooks
{
    public Action<ResiliencePipelineBuilder>? ConfigureRetry { get; set; }

    public Action<ResiliencePipelineBuilder>? ConfigureCallRetry { get; set; }

    public Action<SslClientAuthenticationOptions>? ConfigureTls { get; set; }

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

    /// <summary>Evaluated at registration, because a test host is recognizable only until it has built the application.</summary>
    public bool IsUnderTestHost { get; } = TestHost.IsCalling();

    /// <summary>Whether a container without a hosted server has created this client, as the temporary one of an early configuration read can.</summary>
    public bool HadClientWithoutServer { get; set; }

    public static string NameOf(object? key) => key?.ToString() ?? Options.DefaultName;

    public static CoordinationClient ClientOf(IServiceProvider services, object? key) =>
        key is null ? services.GetRequiredService<CoordinationClient>() : services.GetRequiredKeyedService<CoordinationClient>(key);

    public static ILogger LoggerOf(IServiceProvider services) => new OneLineLogger(
        ((services.GetService<IStartupServices>() ?? services).GetService<ILoggerFactory>() ?? NullLoggerFactory.Instance)
            .CreateLogger("Coordination.Client"));

    /// <summary>Resolves the in-process server that has the client's service key, or else the unkeyed in-process server.</summary>
    public static ICoordinationEndpoint? EndpointOf(IServiceProvider services, object? key) =>
        (key is null ? null : services.GetKeyedService<ICoordinationEndpoint>(key)) ?? services.GetService<ICoordinationEndpoint>();
}
