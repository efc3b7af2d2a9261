using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Coordination.Recipes;

/// <summary>Puts values into a queue as JSON, for a worker that was added with <c>AddQueueWorker</c>.</summary>
/// <typeparam name="T">The type of the values.</typeparam>
/// <param name="queue">The queue.</param>
/// <param name="typeInfo">Describes how a value is serialized.</param>
public sealed class JsonQueue<T>(IDistributedQueue queue, JsonTypeInfo<T> typeInfo)
    where T : notnull
{
    /// <summary>Adds a value to a queue whose kind needs no priority, due time or ID.</summary>
    /// <inheritdoc cref="PutAsync(T, QueuePlace, CancellationToken)"/>
    public ValueTask PutAsync(T value, CancellationToken cancellationToken = default) => PutAsync(value, place: default, cancellationToken);

    /// <summary>Adds a value to the queue.</summary>
    /// <param name="value">The value.</param>
    /// <param name="place">The priority, due time or ID of the item, if the queue's kind requires one.</param>
    /// <param name="cancellationToken">A token to cancel the wait. The item might still be added.</param>
    /// <inheritdoc cref="IDistributedQueue.PutAsync" path="/exception"/>
    public ValueTask PutAsync(T value, QueuePlace place, CancellationToken cancellationToken = default) =>
        queue.PutAsync(JsonSerializer.SerializeToUtf8Bytes(value ?? throw new ArgumentNullException(nameof(value)), typeInfo), place, cancellationToken);
}

/// <summary>Provides extension methods that create a queue of JSON values.</summary>
public static class JsonQueueExtensions
{
    internal const string UsesReflection = "Serializes with reflection. Use the overload that takes a JsonTypeInfo.";

    /// <summary>It writes the names that a generated context reads by default. Without fields, a tuple would be stored as an empty object.</summary>
    private static readonly JsonSerializerOptions Options = new() { PropertyNameCaseInsensitive = true, IncludeFields = true };

    /// <summary>Creates a queue whose values are serialized with reflection.</summary>
    /// <inheritdoc cref="CreateQueue{T}(IQueueProvider, string, JsonTypeInfo{T}, QueueOptions)"/>
    [RequiresDynamicCode(UsesReflection)]
    [RequiresUnreferencedCode(UsesReflection)]
    public static JsonQueue<T> CreateQueue<T>(this IQueueProvider queues, string name, QueueOptions? options = null)
        where T : notnull => queues.CreateQueue(name, TypeInfoOf<T>(), options);

    /// <summary>Creates a queue of JSON values. Use this overload with trimming and Native AOT, or for your own serializer options.</summary>
    /// <typeparam name="T">The type of the values.</typeparam>
    /// <param name="queues">The provider.</param>
    /// <param name="name">The name, relative to the base path.</param>
    /// <param name="typeInfo">Describes how a value is serialized.</param>
    /// <param name="options">The queue's kind, or <see langword="null"/> for a first-in, first-out queue.</param>
    /// <returns>The queue.</returns>
    public static JsonQueue<T> CreateQueue<T>(this IQueueProvider queues, string name, JsonTypeInfo<T> typeInfo, QueueOptions? options = null)
        where T : notnull
    {
        ArgumentNullException.ThrowIfNull(queues);
        ArgumentNullException.ThrowIfNull(typeInfo);
        return new(queues.CreateQueue(name, options), typeInfo);
    }

    [RequiresDynamicCode(UsesReflection)]
    [RequiresUnreferencedCode(UsesReflection)]
    internal static JsonTypeInfo<T> TypeInfoOf<T>()
    {
        Options.MakeReadOnly(populateMissingResolver: true);
        return (JsonTypeInfo<T>)Options.GetTypeInfo(typeof(T));
    }
}
