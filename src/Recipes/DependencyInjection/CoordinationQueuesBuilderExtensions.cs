using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization.Metadata;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Provides extension methods that add queue workers to an <see cref="ICoordinationBuilder"/>.</summary>
public static class CoordinationQueuesBuilderExtensions
{
    private const DynamicallyAccessedMemberTypes Constructors = DynamicallyAccessedMemberTypes.PublicConstructors;

    /// <summary>Registers a worker that runs a handler for each item of a queue, whose JSON values it reads with reflection.</summary>
    /// <inheritdoc cref="AddQueueWorker{T, THandler}(ICoordinationBuilder, string, JsonTypeInfo{T}, Action{QueueWorkerOptions})"/>
    [RequiresDynamicCode(JsonQueueExtensions.UsesReflection)]
    [RequiresUnreferencedCode(JsonQueueExtensions.UsesReflection)]
    public static ICoordinationBuilder AddQueueWorker<T, [DynamicallyAccessedMembers(Constructors)] THandler>(
        this ICoordinationBuilder builder, string name, Action<QueueWorkerOptions>? configure = null)
        where THandler : class, IQueueHandler<T> => builder.AddQueueWorker<T, THandler>(name, JsonQueueExtensions.TypeInfoOf<T>(), configure);

    /// <summary>Registers a worker that runs a handler for each item of a queue. Use this overload with trimming and Native AOT.</summary>
    /// <remarks>
    /// The worker starts after all hosted services have started, and stops before them. The method also registers <see cref="IQueueProvider"/>.
    /// For another base path than <c>/queues</c>, call <c>AddQueues</c> too.
    /// </remarks>
    /// <typeparam name="T">The type of the values.</typeparam>
    /// <typeparam name="THandler">The handler type. It is registered as a scoped service unless it is already registered.</typeparam>
    /// <param name="builder">The builder to add to.</param>
    /// <param name="name">The name of the queue.</param>
    /// <param name="typeInfo">Describes how a value is deserialized.</param>
    /// <param name="configure">An optional delegate that configures the options.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    /// <exception cref="ArgumentException">The name is empty, or the queue already has a worker.</exception>
    public static ICoordinationBuilder AddQueueWorker<T, [DynamicallyAccessedMembers(Constructors)] THandler>(
        this ICoordinationBuilder builder, string name, JsonTypeInfo<T> typeInfo, Action<QueueWorkerOptions>? configure = null)
        where THandler : class, IQueueHandler<T>
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        ArgumentNullException.ThrowIfNull(typeInfo);
        builder.AddDefaultQueues();
        (object? key, string own) = (builder.ServiceKey, builder.KeyOf(name));
        if (builder.Services.Has<QueueWorker>(own))
        {
            throw new ArgumentException(
                OneLine($"The queue '{name}' already has a worker, and each item would reach only one of the two. Give each handler its own queue."), nameof(name));
        }

        builder.Services.AddRecipeOptions(own, configure, static options => options.Violation());
        builder.Services.TryAddScoped<THandler>();
        builder.Services.AddKeyedSingleton(own, (services, _) =>
        {
            QueueWorkerOptions options = services.OptionsNamed<QueueWorkerOptions>(own);
            QueueOptions layout = new() { Kind = options.Kind, LockPath = options.LockPath is { } locks ? new ZnodePath(locks) : default(ZnodePath?) };
            return new QueueWorker(
                services.Recipes(key),
                services.OfClient<IQueueProvider>(key).CreateQueue(name, layout),
                new(typeof(THandler).Name, options.MaxAttempts),
                options.MaxConcurrency,
                GracePeriods.Resolve(options.GracePeriod, services),
                (item, token) => QueueWorker.HandleAsync<T, THandler>(services, typeInfo, item, token));
        });
        builder.Services.AddSingleton(services => services.GetRequiredKeyedService<QueueWorker>(own));
        builder.Services.AddHostedService<WorkHost<QueueWorker>>();
        return builder;
    }
}
