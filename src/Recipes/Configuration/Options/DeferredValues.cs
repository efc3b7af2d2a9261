using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Coordination.Recipes;

/// <summary>Recognizes lazy values and tasks in options. Reading one runs the application's code or waits for it.</summary>
internal static class DeferredValues
{
    public static bool IsDeferred(Type? type)
    {
        if (type is null)
            return false;

        Type definition = type.IsGenericType ? type.GetGenericTypeDefinition() : type;
        return definition == typeof(Lazy<>) || definition == typeof(Task) || definition == typeof(ValueTask) || definition == typeof(ValueTask<>)
            || IsDeferred(type.BaseType);
    }

    public static bool AreHeldBy(Type owner) => TypesIn(owner).Any();

    /// <summary>Omits the deferred values that only the object itself can have created, because their inputs are in its other fields.</summary>
    public static IEnumerable<FieldInfo> FieldsToCompare(Type owner) =>
        FieldComparison.FieldsOf(owner).Where(field => !IsDeferred(field.FieldType) || CanBeSupplied(field, owner));

    /// <summary>Whether a property has the form <c>Client => _client.Value</c>.</summary>
    public static bool AreUnwrappedBy(PropertyInfo property) =>
        property is { CanWrite: false, GetMethod: { } getter } && !getter.IsDefined(typeof(CompilerGeneratedAttribute))
        && TypesIn(property.DeclaringType).SelectMany(static type => type.GenericTypeArguments).Any(property.PropertyType.IsAssignableFrom);

    /// <summary>A read-only field can still be set through a constructor or an <c>init</c> accessor.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "The application cannot call a member that trimming removed.")]
    private static bool CanBeSupplied(FieldInfo field, Type owner) => !field.IsInitOnly
        || owner.GetConstructors() is not [var only] || only.GetParameters().Length > 0
        || Array.Exists(
            owner.GetProperties(BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance),
            property => property.CanWrite && property.PropertyType == field.FieldType);

    private static IEnumerable<Type> TypesIn(Type? owner) => FieldComparison.FieldsOf(owner).Select(static field => field.FieldType).Where(IsDeferred);
}
