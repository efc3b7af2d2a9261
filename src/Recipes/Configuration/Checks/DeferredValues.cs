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

    /// <summary>Whether a property has the form <c>Client => _client.Value</c>.</summary>
    public static bool AreUnwrappedBy(PropertyInfo property) =>
        property is { CanWrite: false, GetMethod: { } getter } && !getter.IsDefined(typeof(CompilerGeneratedAttribute))
        && TypesIn(property.DeclaringType).SelectMany(static type => type.GenericTypeArguments).Any(property.PropertyType.IsAssignableFrom);

    private static IEnumerable<Type> TypesIn(Type? owner) => FieldComparison.FieldsOf(owner).Select(static field => field.FieldType).Where(IsDeferred);
}
