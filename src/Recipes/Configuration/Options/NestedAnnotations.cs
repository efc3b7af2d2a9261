using System.Collections;
using System.ComponentModel.DataAnnotations;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;

namespace Coordination.Recipes;

internal sealed record InvalidMember(string Path, string? Value);

/// <summary>Checks the data annotations of the objects inside an options object. .NET checks only its own properties.</summary>
[RequiresUnreferencedCode("Inspects the options with reflection.")]
internal sealed class NestedAnnotations
{
    private const int MaxDepth = 64;

    private readonly HashSet<object> _visited = new(ReferenceEqualityComparer.Instance);
    private readonly List<InvalidMember> _invalid = [];

    /// <summary>Returns the invalid members, by their paths relative to the options.</summary>
    public static InvalidMember[] Check(object options)
    {
        var walk = new NestedAnnotations();
        walk.Visit(options, "", depth: 0);
        return [.. walk._invalid];
    }

    private static string? TextOf(object? value) => Convert.ToString(value, CultureInfo.InvariantCulture);

    private static IEnumerable<(string Name, object? Value)> PartsOf(object value) => value switch
    {
        IDictionary entries => entries.Keys.Cast<object>().Select(key => (TextOf(key) ?? "", entries[key])),
        IEnumerable items when BindableType.ElementTypesOf(value.GetType()) is not null =>
            items.Cast<object?>().Select(static (item, i) => (TextOf(i)!, item)),
        _ => BindableType.PropertiesOf(value.GetType()).Select(property => (BindableType.KeyOf(property), StoredValueOf(property, value))),
    };

    /// <summary>Skips a computed property, which can produce new objects without end.</summary>
    private static object? StoredValueOf(PropertyInfo property, object owner)
    {
        if (DeferredValues.AreUnwrappedBy(property))
            return null;

        object? value = BindableType.ValueOf(property, owner);
        return property.CanWrite || ReferenceEquals(value, BindableType.ValueOf(property, owner)) ? value : null;
    }

    private void Visit(object? value, string path, int depth)
    {
        if (value is null or IConvertible or byte[] || BindableType.IsUninitialized(value) || depth == MaxDepth || !_visited.Add(value))
            return;

        Type type = value.GetType();
        bool isRuntimeObject = type.Namespace?.Split('.')[0] == nameof(System) && BindableType.ElementTypesOf(type) is null;
        if (isRuntimeObject)
            return;

        if (depth > 0)
            Validate(value, path);
        foreach ((string name, object? part) in PartsOf(value))
            Visit(part, KeyReads.Combine(path, name), depth + 1);
    }

    private void Validate(object value, string path)
    {
        List<ValidationResult> results = [];
        try
        {
            Validator.TryValidateObject(value, new(value), results, validateAllProperties: true);
        }
        catch (Exception e)
        {
            results.Add(new(e.Message));
        }

        // Use only the names of real properties, because a custom validator can put a value into a member name.
        foreach (ValidationResult result in results)
        {
            _invalid.AddRange(BindableType.PropertiesOf(value.GetType())
                .Where(property => result.MemberNames.Contains(property.Name, StringComparer.Ordinal))
                .Select(property => new InvalidMember(KeyReads.Combine(path, BindableType.KeyOf(property)), TextOf(BindableType.ValueOf(property, value))))
                .DefaultIfEmpty(new(path, result.ErrorMessage)));
        }
    }
}
