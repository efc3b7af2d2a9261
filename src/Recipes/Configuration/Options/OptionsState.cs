using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>
/// A copy of the values in an options object, for detecting changes. Two objects cannot be compared directly, because an
/// <see cref="IConfigurationSection"/> in the older one already shows the new values.
/// </summary>
/// <remarks>
/// A value that cannot be inspected counts as changed, so a subscriber may receive a duplicate. Lazy values and tasks are never read.
/// Those that setup code supplies are compared by reference, or for live options by what may have changed their inputs.
/// </remarks>
internal sealed class OptionsState
{
    /// <summary>Limits the traversal, because computed properties can produce infinite object graphs and sequences.</summary>
    private const int MaxDepth = 32;
    private const int MaxParts = 200_000;

    private static readonly object End = new();

    private readonly List<object?> _parts = [];
    private readonly Dictionary<object, int> _visited = new(ReferenceEqualityComparer.Instance);
    private readonly List<object?> _deferred = [];
    private readonly object? _options;
    private readonly Type? _onlyKnownType;
    private bool _isIncomplete;

    /// <summary>Copies the values of an options object.</summary>
    /// <param name="onlyKnownType">With Native AOT, the only type whose properties are available to reflection; otherwise null.</param>
    public OptionsState(object? options, Type? onlyKnownType)
    {
        (_options, _onlyKnownType) = (options, onlyKnownType);
        Add(() => options, depth: 0);
        if (_deferred.Count > 0 && OptionsOrigin.Of(options) is { Run: { } run } origin)
            _parts.AddRange(StoredKeysOf(run).Append(origin.OtherReloads));
        else
            _parts.AddRange(_deferred);
        _visited.Clear();
    }

    public static IEqualityComparer<OptionsState> Comparer { get; } = EqualityComparer<OptionsState>.Create(static (x, y) =>
    {
        try
        {
            // Properties and Equals methods can hide a value, such as the text that a type converter has parsed.
            return !x!._isIncomplete && !y!._isIncomplete && x._parts.SequenceEqual(y._parts)
                && (x._onlyKnownType is not null || FieldComparison.ProvesEqual(x._options, y._options));
        }
        catch (Exception)
        {
            // The application's Equals method threw, or it is modifying a collection, so treat the value as changed.
            return false;
        }
    });

    /// <summary>
    /// Whether to compare a type with its own <c>Equals</c>. A record's generated equality does not qualify, because it compares lists by
    /// reference and ignores the password in a URI.
    /// </summary>
    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "Only checks which type declares Equals. A trimmed override is never called.")]
    public static bool HasOwnEquality(Type type) =>
        type.GetMethod(nameof(Equals), [type]) is { DeclaringType: { } declaring } equals
        && type.GetMethod(nameof(Equals), [typeof(object)])?.DeclaringType != typeof(object)
        && declaring != typeof(ValueType) && !equals.IsDefined(typeof(CompilerGeneratedAttribute));

    private static IEnumerable<object> StoredKeysOf(OptionsAttempt run) =>
        from key in run.Reads.Paths.Order(StringComparer.OrdinalIgnoreCase)
        from stored in run.Values.Values
        where stored.Keys.ContainsKey(key)
        select (object)(key, stored.Keys[key]);

    private void Add(Func<object?> read, int depth)
    {
        _isIncomplete |= depth == MaxDepth || _parts.Count >= MaxParts;
        if (_isIncomplete)
            return;

        try
        {
            AddValue(read(), depth);
        }
        catch (Exception e)
        {
            // A computed property can throw for some values. The properties that it is computed from are compared instead.
            _parts.Add(e.GetType());
        }
    }

    private void AddValue(object? value, int depth)
    {
        if (value is Uri uri)
        {
            _parts.Add(uri.OriginalString);
        }
        else if (DeferredValues.IsDeferred(value?.GetType()))
        {
            _deferred.Add(value);
            _parts.Add(typeof(DeferredValues));
        }
        else if (value is null or IConvertible || HasOwnEquality(value.GetType()))
        {
            _parts.Add(value);
        }
        else if (!_visited.TryAdd(value, _visited.Count))
        {
            _parts.Add((End, _visited[value]));
        }
        else
        {
            _parts.Add(value.GetType());
            AddContent(value, depth + 1);
            _parts.Add(End);
        }
    }

    private void AddContent(object value, int depth)
    {
        Type type = value.GetType();
        if (value is IConfiguration configuration)
            _parts.AddRange(configuration.AsEnumerable().Select(static pair => (object?)(pair.Key, pair.Value)));
        else if (value is IEnumerable items)
            AddItems(items is IDictionary entries ? entries.Keys.Cast<object?>().Concat(entries.Values.Cast<object?>()) : items, depth);
        if (value is IConfiguration || (value is IEnumerable && FieldComparison.IsStandardCollection(type)))
            return;

        // Any getter of an object that holds a deferred value could read that value, so its fields are copied instead.
        if (_onlyKnownType is not null && type != _onlyKnownType)
            _parts.Add(value);
        else if (_onlyKnownType is null && DeferredValues.AreHeldBy(type))
            AddItems(DeferredValues.FieldsToCompare(type).Select(field => field.GetValue(value)), depth);
        else
            AddMembers(value, depth);
    }

    private void AddItems(IEnumerable items, int depth)
    {
        foreach (object? item in items.Cast<object?>().TakeWhile(_ => !_isIncomplete))
            Add(() => item, depth);
    }

    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "The application cannot read a member that trimming removed.")]
    private void AddMembers(object value, int depth)
    {
        // The binder can also set properties that are not public.
        foreach (PropertyInfo property in value.GetType().GetProperties(BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance))
        {
            if (property.GetMethod is { } getter && (getter.IsPublic || property.CanWrite) && property.GetIndexParameters().Length == 0)
                Add(() => property.GetValue(value), depth);
        }

        foreach (FieldInfo field in value.GetType().GetFields(BindingFlags.Public | BindingFlags.Instance))
            Add(() => field.GetValue(value), depth);
    }
}
