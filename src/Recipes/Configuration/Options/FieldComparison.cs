using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace Coordination.Recipes;

/// <summary>Compares two objects without running the application's code. A getter could open a connection or wait for a task.</summary>
internal sealed class FieldComparison
{
    private const int MaxDepth = 32;
    private const BindingFlags Declared = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.DeclaredOnly;

    private readonly Dictionary<object, object> _visited = new(ReferenceEqualityComparer.Instance);
    private int _stepsLeft = 200_000;

    /// <summary>Returns false if the objects differ or are too large. It ignores lazy values and tasks, and does not work with Native AOT.</summary>
    public static bool ProvesEqual(object? first, object? second) => new FieldComparison().AreEqual(first, second, depth: 0);

    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "The application cannot read a field that trimming removed.")]
    public static IEnumerable<FieldInfo> FieldsOf(Type? type) => type is null ? [] : type.GetFields(Declared).Concat(FieldsOf(type.BaseType));

    /// <summary>The fields of these collections also depend on how they have been read, for example through <c>Keys</c>.</summary>
    public static bool IsStandardCollection(Type type) => type.IsArray
        || (!type.IsValueType && type.Namespace?.Split('.') is ["System", "Collections"] or ["System", "Collections", not "Specialized"]);

    /// <summary>Such a class of .NET, for example a certificate, can have handles and caches in its fields.</summary>
    private static bool HasTrustedEquality(Type type) => !type.IsValueType && type.Namespace?.Split('.')[0] == nameof(System) && OptionsState.HasOwnEquality(type);

    private bool AreEqual(object? first, object? second, int depth)
    {
        if (ReferenceEquals(first, second) || (DeferredValues.IsDeferred(first?.GetType()) && second is not null))
            return true;

        _stepsLeft--;
        if (first is null || second is null || first.GetType() != second.GetType() || depth == MaxDepth || _stepsLeft < 0)
            return false;

        return (first, second) switch
        {
            _ when first is string || first.GetType().IsPrimitive => first.Equals(second),
            (Uri x, Uri y) => x.OriginalString == y.OriginalString,
            _ when HasTrustedEquality(first.GetType()) => first.Equals(second),
            _ when !_visited.TryAdd(first, second) && ReferenceEquals(_visited[first], second) => true,
            (IEnumerable x, IEnumerable y) when IsStandardCollection(first.GetType()) =>
                x.Cast<object?>().SequenceEqual(y.Cast<object?>(), EqualityComparer<object?>.Create((a, b) => AreEqual(a, b, depth + 1))),
            _ => FieldsOf(first.GetType()).All(field => AreEqual(field.GetValue(first), field.GetValue(second), depth + 1)),
        };
    }
}
