using System.Text.Json.Serialization.Metadata;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Provides extension methods that create a shared value or a counter at a specified znode path.</summary>
public static class SharedValueExtensions
{
    /// <summary>Creates a shared value that is stored as JSON.</summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    /// <param name="client">The client to use. The caller remains responsible for disposing it.</param>
    /// <param name="path">The path of the znode.</param>
    /// <param name="type">The JSON serialization metadata for the type, from a <c>JsonSerializerContext</c>.</param>
    /// <param name="seed">The value to use until the first write.</param>
    /// <returns>The shared value. Dispose it to stop watching the znode.</returns>
    public static ISharedValue<T> CreateSharedValue<T>(this ICoordinationClient client, ZnodePath path, JsonTypeInfo<T> type, T seed)
    {
        ArgumentNullException.ThrowIfNull(type);
        return new SharedValue<T>(RecipeContext.Of(client), path, new JsonFormat<T>(type), seed);
    }

    /// <summary>Creates a shared string that is stored as UTF-8.</summary>
    /// <param name="client">The client to use. The caller remains responsible for disposing it.</param>
    /// <param name="path">The path of the znode.</param>
    /// <param name="seed">The value to use until the first write.</param>
    /// <returns>The shared value. Dispose it to stop watching the znode.</returns>
    public static ISharedValue<string> CreateSharedText(this ICoordinationClient client, ZnodePath path, string seed = "") =>
        new SharedValue<string>(RecipeContext.Of(client), path, new TextFormat(), seed);

    /// <summary>Creates a shared value of raw bytes that is compatible with Curator's <c>SharedValue</c>.</summary>
    /// <param name="client">The client to use. The caller remains responsible for disposing it.</param>
    /// <param name="path">The path of the znode.</param>
    /// <param name="seed">The value to use until the first write.</param>
    /// <returns>The shared value. Dispose it to stop watching the znode.</returns>
    public static ISharedValue<ReadOnlyMemory<byte>> CreateSharedBytes(
        this ICoordinationClient client, ZnodePath path, ReadOnlyMemory<byte> seed = default) =>
        new SharedValue<ReadOnlyMemory<byte>>(RecipeContext.Of(client), path, new BytesFormat(), seed);

    /// <summary>Creates a shared 32-bit integer that is compatible with Curator's <c>SharedCount</c>.</summary>
    /// <param name="client">The client to use. The caller remains responsible for disposing it.</param>
    /// <param name="path">The path of the znode.</param>
    /// <param name="seed">The value to use until the first write.</param>
    /// <returns>The shared value. Dispose it to stop watching the znode.</returns>
    public static ISharedValue<int> CreateSharedCount(this ICoordinationClient client, ZnodePath path, int seed = 0) =>
        new SharedValue<int>(RecipeContext.Of(client), path, new Int32Format(), seed);

    /// <summary>
    /// Creates a shared 64-bit integer that supports compare-and-set. It is stored in the same format as a default
    /// <see cref="CreateCounter"/> counter and Curator's <c>DistributedAtomicLong</c>.
    /// </summary>
    /// <param name="client">The client to use. The caller remains responsible for disposing it.</param>
    /// <param name="path">The path of the znode.</param>
    /// <param name="seed">The value to use until the first write. A counter on the same path starts at zero regardless.</param>
    /// <returns>The shared value. Dispose it to stop watching the znode.</returns>
    public static ISharedValue<long> CreateSharedLongCount(this ICoordinationClient client, ZnodePath path, long seed = 0) =>
        new SharedValue<long>(RecipeContext.Of(client), path, new Int64Format(), seed);

    /// <summary>Creates a counter.</summary>
    /// <param name="client">The client to use. The caller remains responsible for disposing it.</param>
    /// <param name="path">The path of the znode.</param>
    /// <param name="layout">How the counter is stored in its znode.</param>
    /// <returns>The counter. It does not need to be disposed.</returns>
    public static IDistributedCounter CreateCounter(
        this ICoordinationClient client, ZnodePath path, CounterLayout layout = CounterLayout.Int64) =>
        new DistributedCounter(RecipeContext.Of(client), path, layout);
}
