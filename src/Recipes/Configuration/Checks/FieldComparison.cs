using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Coordination.Recipes;

/// <summary>Compares two objects without running the application's code. A getter could open a connection or wait for a task.</summary>
internal sealed class FieldComparison
{
    private const int MaxDepth = 32;
    private const BindingFlags Declared = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.DeclaredOnly;

    private int _stepsLeft = 200_000;

    /// <summary>Returns false if the objects differ or cannot be compared. Native AOT hides fields from reflection.</summary>
    public static bool ProvesEqual(object? first, object? second) =>
        RuntimeFeature.IsDynamicCodeSupported && new FieldComparison().AreEqual(first, second, depth: 0);

    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "The application cannot read a field that trimming removed.")]
    private static IEnumerable<FieldInfo> FieldsOf(Type? type) => type is null ? [] : type.GetFields(Declared).Concat(FieldsOf(type.BaseType));

    private bool AreEqual(object? first, object? second, int depth)
    {
        if (ReferenceEquals(first, second))
            return true;

        _stepsLeft--;
        if (first is null || first.GetType() != second?.GetType() || depth == MaxDepth || _stepsLeft < 0)
            return false;

        return (first, second) switch
        {
            _ when first is string || first.GetType().IsPrimitive => first.Equals(second),
            (Uri x, Uri y) => x.OriginalString == y.OriginalString,
            (Array x, Array y) => x.Length == y.Length
                && x.Cast<object?>().Zip(y.Cast<object?>()).All(pair => AreEqual(pair.First, pair.Second, depth + 1)),
            _ => FieldsOf(first.GetType()).All(field => AreEqual(field.GetValue(first), field.GetValue(second), depth + 1)),
        };
    }
}
