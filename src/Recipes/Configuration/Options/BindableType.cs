using System.Collections;
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>Describes a type as .NET's configuration binder sees it.</summary>
[RequiresUnreferencedCode("Inspects the options type with reflection.")]
internal static class BindableType
{
    /// <summary>The attribute exists from Microsoft.Extensions 11 on.</summary>
    private const string IgnoreAttribute = "Microsoft.Extensions.Configuration.ConfigurationIgnoreAttribute";

    public static bool TakesAnything(Type type) => type == typeof(object) || typeof(IConfiguration).IsAssignableFrom(type);

    public static IEnumerable<PropertyInfo> PropertiesOf(Type type) =>
        from property in type.GetProperties(BindingFlags.Public | BindingFlags.Instance)
        where property.GetMethod is { IsPublic: true } && property.GetIndexParameters().Length == 0
        where !Attribute.GetCustomAttributes(property).Any(static attribute => attribute.GetType().FullName == IgnoreAttribute)
        select property;

    public static string KeyOf(PropertyInfo property) => property.GetCustomAttribute<ConfigurationKeyNameAttribute>()?.Name ?? property.Name;

    /// <returns>Null if there is no owner or the getter throws.</returns>
    public static object? ValueOf(PropertyInfo property, object? owner)
    {
        try
        {
            return owner is null ? null : property.GetValue(owner);
        }
        catch (Exception e) when (e is TargetInvocationException or NotSupportedException)
        {
            return null;
        }
    }

    /// <summary>Whether a value is a collection such as a default <c>ImmutableArray</c>, whose members throw.</summary>
    public static bool IsUninitialized(object? value) =>
        value is IEnumerable and ValueType && value.Equals(RuntimeHelpers.GetUninitializedObject(value.GetType()));

    public static bool IsScalar(Type type) => type == typeof(byte[]) || TypeDescriptor.GetConverter(type).CanConvertFrom(typeof(string));

    /// <returns>The key and value types of a dictionary, the element type of another collection, or null.</returns>
    public static Type[]? ElementTypesOf(Type type)
    {
        return ArgumentsOf(typeof(IDictionary<,>)) ?? ArgumentsOf(typeof(IReadOnlyDictionary<,>))
            ?? ArgumentsOf(type.IsInterface ? typeof(IEnumerable<>) : typeof(ICollection<>));

        Type[]? ArgumentsOf(Type definition) => type.GetInterfaces().Prepend(type)
            .FirstOrDefault(candidate => candidate.IsGenericType && candidate.GetGenericTypeDefinition() == definition)?.GenericTypeArguments;
    }

    public static bool IsKeyType(Type type) => Type.GetTypeCode(type) is TypeCode.String or (>= TypeCode.SByte and <= TypeCode.UInt64);

    public static bool IsKey(string name, Type type)
    {
        try
        {
            if (type.IsEnum || type.IsPrimitive)
                _ = type.IsEnum ? Enum.Parse(type, name, ignoreCase: true) : Convert.ChangeType(name, type, CultureInfo.InvariantCulture);
            return true;
        }
        catch (Exception e) when (e is ArgumentException or FormatException or OverflowException)
        {
            return false;
        }
    }

    /// <summary>Whether a type can be bound only from text, and not from a section.</summary>
    public static bool IsSingleValue(Type type) =>
        IsScalar(type) && (type.IsValueType || type == typeof(string) || type == typeof(Uri)) && !type.GetProperties().Any(static p => p.CanWrite);
}
