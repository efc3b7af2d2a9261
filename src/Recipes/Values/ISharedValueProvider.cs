using System.Text.Json.Serialization.Metadata;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Creates shared values and counters by name under the base path passed to <c>AddSharedValues</c>. Names are encoded as described for
/// <see cref="IDistributedLockProvider"/>. To use a full znode path, see <see cref="SharedValueExtensions"/>.
/// </summary>
public interface ISharedValueProvider
{
    /// <summary>Creates a shared value that is stored as JSON.</summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    /// <param name="name">The name, relative to the base path. Use <c>/</c> to separate path segments.</param>
    /// <param name="type">The JSON serialization metadata for the type, from a <c>JsonSerializerContext</c>.</param>
    /// <param name="seed">The value to use until the first write.</param>
    /// <returns>The shared value. Dispose it to stop watching the znode.</returns>
    ISharedValue<T> CreateValue<T>(string name, JsonTypeInfo<T> type, T seed);

    /// <summary>Creates a shared string that is stored as UTF-8.</summary>
    /// <param name="name">The name, relative to the base path. Use <c>/</c> to separate path segments.</param>
    /// <param name="seed">The value to use until the first write.</param>
    /// <returns>The shared value. Dispose it to stop watching the znode.</returns>
    ISharedValue<string> CreateText(string name, string seed = "");

    /// <summary>Creates a shared 32-bit integer that is compatible with Curator's <c>SharedCount</c>.</summary>
    /// <param name="name">The name, relative to the base path. Use <c>/</c> to separate path segments.</param>
    /// <param name="seed">The value to use until the first write.</param>
    /// <returns>The shared value. Dispose it to stop watching the znode.</returns>
    ISharedValue<int> CreateCount(string name, int seed = 0);

    /// <summary>
    /// Creates a shared 64-bit integer that supports compare-and-set. It is stored in the same format as a default
    /// <see cref="CreateCounter"/> counter and Curator's <c>DistributedAtomicLong</c>.
    /// </summary>
    /// <param name="name">The name, relative to the base path. Use <c>/</c> to separate path segments.</param>
    /// <param name="seed">The value to use until the first write. A counter on the same path starts at zero regardless.</param>
    /// <returns>The shared value. Dispose it to stop watching the znode.</returns>
    ISharedValue<long> CreateLongCount(string name, long seed = 0);

    /// <summary>Creates a counter.</summary>
    /// <param name="name">The name, relative to the base path. Use <c>/</c> to separate path segments.</param>
    /// <param name="layout">How the counter is stored in its znode.</param>
    /// <returns>The counter.</returns>
    IDistributedCounter CreateCounter(string name, CounterLayout layout = CounterLayout.Int64);
}

internal sealed class SharedValueProvider(RecipeContext context, ZnodePath basePath) : ISharedValueProvider
{
    public ISharedValue<T> CreateValue<T>(string name, JsonTypeInfo<T> type, T seed) =>
        new SharedValue<T>(context, context.Names.ToPath(basePath, name), new JsonFormat<T>(type), seed);

    public ISharedValue<string> CreateText(string name, string seed = "") =>
        new SharedValue<string>(context, context.Names.ToPath(basePath, name), new TextFormat(), seed);

    public ISharedValue<int> CreateCount(string name, int seed = 0) =>
        new SharedValue<int>(context, context.Names.ToPath(basePath, name), new Int32Format(), seed);

    public ISharedValue<long> CreateLongCount(string name, long seed = 0) =>
        new SharedValue<long>(context, context.Names.ToPath(basePath, name), new Int64Format(), seed);

    public IDistributedCounter CreateCounter(string name, CounterLayout layout = CounterLayout.Int64) =>
        new DistributedCounter(context, context.Names.ToPath(basePath, name), layout);
}
