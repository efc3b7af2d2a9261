using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Coordination.Recipes;

/// <summary>Compares two objects without running the application's code. A getter could open a connection or wait for a task.</summary>
internal sealed class FieldComparison
{
    private const int MaxDepth = 32;
    private const BindingFlags Declared = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.DeclaredOnly;

    private readonly Dictionary<object, object> _visited = new(ReferenceEqualityComparer.Instance);
    private int _stepsLeft = 200_000;

    /// <summary>Returns false if the objects differ or cannot be compared. Native AOT hides fields from reflection.</summary>
    public static bool ProvesEqual(object? first, object? second) =>
        RuntimeFeature.IsDynamicCodeSupported && new FieldComparison().AreEqual(first, second, depth: 0);

    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "The application cannot read a field that trimming removed.")]
    public static IEnumerable<FieldInfo> FieldsOf(Type? type) => type is null ? [] : type.GetFields(Declared).Concat(FieldsOf(type.BaseType));

    /// <summary>The fields of these collections also depend on how they have been read, for example through <c>Keys</c>.</summary>
    private static bool IsStandardCollection(Type type) => type.IsArray || type.Namespace is "System.Collections.Generic" or "System.Collections.Concurrent";

    private bool HaveEqualItems(IEnumerable first, IEnumerable second, int depth)
    {
        try
        {
            return first.Cast<object?>().SequenceEqual(second.Cast<object?>(), EqualityComparer<object?>.Create((x, y) => AreEqual(x, y, depth + 1)));
        }
        catch (InvalidOperationException)
        {
            // The application is modifying a collection.
            return false;
        }
    }

    private bool AreEqual(object? first, object? second, int depth)
    {
        if (ReferenceEquals(first, second))
            return true;

        _stepsLeft--;
        if (first is null || second is null || first.GetType() != second.GetType() || depth == MaxDepth || _stepsLeft < 0)
            return false;

        return (first, second) switch
        {
            _ when first is string || first.GetType().IsPrimitive => first.Equals(second),
            (Uri x, Uri y) => x.OriginalString == y.OriginalString,
            _ when !_visited.TryAdd(first, second) && ReferenceEquals(_visited[first], second) => true,
            (IEnumerable x, IEnumerable y) when IsStandardCollection(first.GetType()) => HaveEqualItems(x, y, depth),
            _ => DeferredValues.FieldsToCompare(first.GetType()).All(field => AreEqual(field.GetValue(first), field.GetValue(second), depth + 1)),
        };
    }
}
