using System.Net.Security;
using Coordination.Client;
using Coordination.Protocol;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Polly;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods that add callbacks and a health check to a registered client.</summary>
public static class CoordinationBuilderExtensions
{
    /// <summary>Replaces the reconnect pipeline, which sets the delay after every server has been tried without success.</summary>
    /// <remarks>
    /// The pipeline's callbacks run on the client's I/O thread and must not block. The pipeline does not affect which requests are resent.
    /// </remarks>
    /// <param name="builder">The client builder.</param>
    /// <param name="configure">A callback that adds strategies to an empty pipeline builder, which already uses the client's clock.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    public static ICoordinationBuilder ConfigureRetry(this ICoordinationBuilder builder, Action<ResiliencePipelineBuilder> configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(configure);
        builder.Services.Configure<CoordinationHooks>(CoordinationBuilder.NameOf(builder.ServiceKey), hooks => hooks.ConfigureRetry = configure);
        return builder;
    }

    /// <summary>
    /// Configures how often, and after what delay, the client retries a call that is known to have had no effect. By default, such calls
    /// are not retried.
    /// </summary>
    /// <remarks>
    /// The client decides which calls are safe to retry: those that got no connection within
    /// <see cref="CoordinationOptions.OperationTimeout"/>, and those that the server throttled. Recipes, guaranteed deletes and creates
    /// with <see cref="CreateOptions.SurviveLostReply"/> have their own retries. The pipeline does not retry a lock that finds no server,
    /// and a timeout strategy does not interrupt an attempt.
    /// </remarks>
    /// <param name="builder">The client builder.</param>
    /// <param name="configure">
    /// A callback that adds strategies to an empty pipeline builder. See <see cref="CoordinationClientServices.ConfigureCallRetry"/>.
    /// </param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    public static ICoordinationBuilder ConfigureCallRetry(this ICoordinationBuilder builder, Action<ResiliencePipelineBuilder> configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(configure);
        builder.Services.Configure<CoordinationHooks>(CoordinationBuilder.NameOf(builder.ServiceKey), hooks => hooks.ConfigureCallRetry = configure);
        return builder;
    }

    /// <summary>
    /// Enables TLS for every connection and applies settings that <see cref="CoordinationOptions.Tls"/> does not offer, such as a server
    /// certificate validation callback or a client certificate from a certificate store.
    /// </summary>
    /// <param name="builder">The client builder.</param>
    /// <param name="configure">
    /// A callback that runs once per connection, on a dedicated thread, after the certificate files are read.
    /// </param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    public static ICoordinationBuilder ConfigureTls(this ICoordinationBuilder builder, Action<SslClientAuthenticationOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(configure);
        builder.Services.Configure<CoordinationHooks>(CoordinationBuilder.NameOf(builder.ServiceKey), hooks => hooks.ConfigureTls = configure);
        return builder;
    }

    /// <summary>Chooses the ACL by path for every znode that is created without one, including parents and the znodes of recipes.</summary>
    /// <param name="builder">The client builder.</param>
    /// <param name="choose">
    /// A callback that receives the path, relative to the chroot, and returns the ACL, or <see langword="null"/> to use
    /// <see cref="CoordinationOptions.DefaultAccess"/>. It must not block.
    /// </param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    public static ICoordinationBuilder ConfigureAccess(this ICoordinationBuilder builder, Func<ZnodePath, IReadOnlyList<Acl>?> choose)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(choose);
        builder.Services.Configure<CoordinationHooks>(CoordinationBuilder.NameOf(builder.ServiceKey), hooks => hooks.ChooseAccess = choose);
        return builder;
    }

    /// <summary>Adds a health check for the client that suits a readiness probe.</summary>
    /// <remarks>
    /// <para>
    /// The check answers within three seconds. It is degraded while the client has no session or no quorum responds, so that an outage of
    /// the servers does not remove every replica. It is unhealthy only if a server refuses the client's credentials from the start.
    /// <see cref="CoordinationOptions.QuorumConfirmationAge"/> limits how often it contacts the quorum.
    /// </para>
    /// <para>If the name is already registered, the call is ignored, unless its options replace a check that was added without any.</para>
    /// </remarks>
    /// <param name="builder">The client builder.</param>
    /// <param name="name">The name of the check. The default is <c>coordination</c>, or <c>coordination:key</c> for a keyed client.</param>
    /// <param name="failureStatus">
    /// The status to report whenever the client has no session or <paramref name="timeout"/> elapses. Pass
    /// <see cref="HealthStatus.Unhealthy"/> if an instance can do nothing without the servers.
    /// </param>
    /// <param name="tags">Optional tags for filtering health checks.</param>
    /// <param name="timeout">An optional shorter time limit for the check.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    public static ICoordinationBuilder AddHealthCheck(
        this ICoordinationBuilder builder,
        string? name = null,
        HealthStatus? failureStatus = null,
        IEnumerable<string>? tags = null,
        TimeSpan? timeout = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        object? key = builder.ServiceKey;
        string unique = name ?? (key is null ? "coordination" : $"coordination:{key}");
        builder.Services.AddHealthChecks();
        CheckFactory factory = new(key, failureStatus, HasOptions: failureStatus is not null || tags is not null || timeout is not null);
        builder.Services.Configure<HealthCheckServiceOptions>(options =>
        {
            if (options.Registrations.FirstOrDefault(check => check.Name == unique) is { } earlier)
            {
                if (!factory.HasOptions || earlier.Factory.Target is not CheckFactory { HasOptions: false })
                    return;
                options.Registrations.Remove(earlier);
            }

            options.Registrations.Add(new(unique, factory.Create, failureStatus ?? HealthStatus.Degraded, tags, timeout));
        });
        return builder;
    }

    private sealed record CheckFactory(object? Key, HealthStatus? FailureStatus, bool HasOptions)
    {
        public CoordinationHealthCheck Create(IServiceProvider services) =>
            new(CoordinationBuilder.ClientOf(services, Key)) { RefusedStatus = FailureStatus ?? HealthStatus.Unhealthy };
    }
}
