using System.Runtime.CompilerServices;
using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>The one <typeparamref name="T"/> that a client's recipes share. It lives as long as the client.</summary>
/// <typeparam name="T">A type that only its owner defines, so never a plain collection.</typeparam>
internal static class PerClient<T>
    where T : class, new()
{
    private static readonly int Index = ClientSlots.NextIndex();

    public static T Of(ICoordinationClient client) => ClientSlots.Of(client).Get<T>(Index);

    /// <summary>Returns the same object without a lookup in the weak table, which every free lock would otherwise repeat.</summary>
    public static T Of(RecipeContext context) => context.Slots.Get<T>(Index);
}

/// <summary>One client's storage for <see cref="PerClient{T}"/>. Thread-safe.</summary>
internal sealed class ClientSlots
{
    private static readonly ConditionalWeakTable<ICoordinationClient, ClientSlots> OfClients = [];
    private static int _indexes;

    private readonly Lock _gate = new();

    // Replaced on every addition, so that readers need no lock.
    private volatile object?[] _values = [];

    public static int NextIndex() => Interlocked.Increment(ref _indexes) - 1;

    public static ClientSlots Of(ICoordinationClient client) => OfClients.GetValue(client, static _ => new());

    public T Get<T>(int index)
        where T : class, new() => (T)(Find(index) ?? Add(index, new T()));

    private object? Find(int index) => _values is var values && index < values.Length ? values[index] : null;

    /// <summary>Returns the stored value, which is another thread's if that thread was first.</summary>
    private object Add(int index, object value)
    {
        lock (_gate)
        {
            object?[] values = new object?[Math.Max(_values.Length, index + 1)];
            _values.CopyTo(values, 0);
            object stored = values[index] ??= value;
            _values = values;
            return stored;
        }
    }
}
