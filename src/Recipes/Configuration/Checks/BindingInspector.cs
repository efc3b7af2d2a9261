using System.Collections;
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>Compares the stored keys with the options that were bound from them, and finds those that the binder skipped or misread.</summary>
[RequiresUnreferencedCode("Inspects the options with reflection.")]
internal sealed class BindingInspector(ConfigurationValues stored, IConfiguration configuration, OptionsTrial[] trials)
{
    /// <summary>Stands for a bound value that cannot be located, such as an element of a set.</summary>
    private static readonly object Unknown = new();

    private readonly List<ConfigurationWarning> _warnings = [];

    /// <summary>What any options have read, with the enclosing sections. Several options can share a section.</summary>
    private readonly HashSet<string> _used = new(
        trials.SelectMany(static trial => trial.Reads.Paths).SelectMany(static path => KeyReads.AncestorsOf(path).Prepend(path)),
        StringComparer.OrdinalIgnoreCase);

    public List<ConfigurationWarning> Inspect()
    {
        foreach (OptionsTrial trial in trials.Where(static trial => !trial.IsPartial))
        {
            // Logging providers share their sections with code that does not use options.
            if (trial.Options is not { } options || options.GetType().Namespace?.StartsWith("Microsoft.Extensions.Logging", StringComparison.Ordinal) == true)
                continue;
            foreach (string section in SectionsOf(options.GetType(), trial.Reads))
                Visit(section, options.GetType(), options);
        }

        return _warnings;
    }

    private static bool TryConvert(string text, Type type, out object? value)
    {
        try
        {
            value = type == typeof(byte[]) ? Convert.FromBase64String(text) : TypeDescriptor.GetConverter(type).ConvertFromInvariantString(text);
            return true;
        }
        catch (Exception)
        {
            value = null;
            return false;
        }
    }

    private static string? Nearest(string name, IEnumerable<string> candidates)
    {
        int limit = name.Length < 6 ? 1 : 2;
        return candidates.Where(candidate => Math.Abs(candidate.Length - name.Length) <= limit)
            .Select(candidate => (Name: candidate, Edits: EditDistance.Between(name.ToUpperInvariant(), candidate.ToUpperInvariant())))
            .Where(candidate => candidate.Edits <= limit)
            .OrderBy(static candidate => candidate.Edits)
            .FirstOrDefault().Name;
    }

    /// <summary>Infers where options are bound, which .NET does not record: in the sections in which all of their properties were read.</summary>
    private string[] SectionsOf(Type type, KeyReads reads)
    {
        if (BindableType.ElementTypesOf(type) is not null)
            return reads.Roots();

        PropertyInfo[] properties = [.. BindableType.PropertiesOf(type)];
        string[] names = [.. properties.Select(BindableType.KeyOf)];
        PropertyInfo[] settable = [.. properties.Where(static property => property.GetSetMethod() is not null)];

        // The source-generated binder does not read a property whose type it does not support, such as a delegate.
        PropertyInfo[] simple = [.. settable.Where(static property => Type.GetTypeCode(property.PropertyType) != TypeCode.Object)];
        string[] expected = [.. (simple.Length > 0 ? simple : settable).Select(BindableType.KeyOf)];
        IEnumerable<string> sections =
            from section in reads.Paths.Select(KeyReads.ParentOf).Distinct(StringComparer.OrdinalIgnoreCase)
            where names.Any(name => reads.Paths.Contains(KeyReads.Combine(section, name)))

            // A read does not reach this library if a later source has the key.
            where expected.Select(name => KeyReads.Combine(section, name)).All(key => reads.Paths.Contains(key) || configuration[key] is not null)
            select section;
        string[] found = KeyReads.Outermost(new(sections, StringComparer.OrdinalIgnoreCase));

        // The binder reads no property if the section has no children, for example because it holds a JSON text.
        return found.Length == 0 && reads.Paths.Count == 1 && reads.HasListed ? reads.Roots() : found;
    }

    private void Visit(string key, Type declared, object? bound, bool isReadOnly = false)
    {
        if (BindableType.TakesAnything(declared))
            return;

        Type type = Nullable.GetUnderlyingType(declared) ?? declared;
        bool hasValue = stored.Keys.TryGetValue(key, out string? text);
        bool hasChildren = ChildrenOf(key).Any();
        if (BindableType.IsScalar(type) && !hasChildren)
        {
            if (hasValue)
                VisitValue(key, text, declared, bound, isReadOnly);
        }
        else if (BindableType.IsSingleValue(type) && hasChildren)
        {
            Warn(key, "must be a single value, so the keys under it are ignored.");
        }
        else if (bound is null && hasChildren)
        {
            Warn(key, "has no effect, because the binder cannot create or set its property.");
        }
        else if (hasValue || hasChildren)
        {
            if (!string.IsNullOrEmpty(text))
                Warn(key, "must be a section, so its single value is ignored. Store one key for each element or property.");
            if (BindableType.ElementTypesOf(type) is { } types)
                VisitElements(key, types, bound);
            else
                VisitProperties(key, type, bound);
        }
    }

    private void VisitValue(string key, string? text, Type type, object? bound, bool isReadOnly)
    {
        if (text is null)
        {
            if (type.IsValueType && Nullable.GetUnderlyingType(type) is null)
                Warn(key, $"is null, which {ConfigurationRejection.WithArticle(type.Name)} cannot hold. To restore its default, remove the key.");
            return;
        }

        if (!TryConvert(text, type, out object? value))
        {
            // If the options have a value for the key, the application has parsed the text itself.
            if (bound == Unknown)
                Warn(key, $"is not {ConfigurationRejection.WithArticle(type.Name)}, so the binder drops its element.");
            return;
        }

        string? surprise = SurprisingValues.Explain(text, value);
        bool isBound = bound == Unknown || value is not (IComparable or Uri) || value.Equals(bound);
        if (isBound && surprise is not null)
            Warn(key, surprise);
        else if (!isBound && isReadOnly)
            Warn(key, "has no effect, because its property has no public setter.");
        else if (!isBound && surprise is null && !IsDerivedFrom(text, bound))
            Warn(key, "has another value in the options, because the application changes it after binding.");

        // Applications often trim a text, or complete it to a path or an address.
        static bool IsDerivedFrom(string text, object? bound) =>
            bound is string or Uri && bound.ToString()!.Contains(text.Trim(' ', '/', '.'), StringComparison.OrdinalIgnoreCase);
    }

    private void VisitElements(string key, Type[] types, object? bound)
    {
        string[] names = [.. (key.Length == 0 ? configuration : configuration.GetSection(key)).GetChildren().Select(static child => child.Key)];
        int earlier = _warnings.Count;
        foreach ((int position, string name) in names.Index())
        {
            string element = KeyReads.Combine(key, name);
            if (types is not [var keyType, _] || BindableType.IsKey(name, keyType))
                Visit(element, types[^1], Locate(position, name));
            else if (stored.Keys.ContainsKey(element) || ChildrenOf(element).Any())
                Warn(element, $"is ignored, because its name is not {ConfigurationRejection.WithArticle(keyType.Name)}.");
        }

        if (types.Length == 1 && bound is IEnumerable items && items.Cast<object?>().Skip(names.Length).Any())
            Warn(key, "is added to the elements that the options already have. Leave the property's default empty, and bind it only once.");
        else if (bound is IList shorter && shorter.Count < names.Count(name => HasContent(KeyReads.Combine(key, name))) && _warnings.Count == earlier)
            Warn(key, "has elements that the binder cannot create or add.");

        object? Locate(int position, string name) => bound switch
        {
            IList list when list.Count == names.Length => list[position],
            IDictionary entries when types[0] == typeof(string) && entries.Contains(name) => entries[name],
            _ => Unknown,
        };
    }

    private void VisitProperties(string key, Type declared, object? bound)
    {
        bool isLocated = bound is not null && bound != Unknown;
        Type type = isLocated ? bound!.GetType() : declared;
        PropertyInfo[] properties = [.. BindableType.PropertiesOf(type)];
        foreach (PropertyInfo property in properties)
        {
            string child = KeyReads.Combine(key, BindableType.KeyOf(property));
            if (stored.Keys.ContainsKey(child) || ChildrenOf(child).Any())
                Visit(child, property.PropertyType, isLocated ? BindableType.ValueOf(property, bound) : Unknown, property.GetSetMethod() is null);
        }

        string[] names = [.. properties.Select(BindableType.KeyOf)];
        foreach (string name in ChildrenOf(key).Except(names, StringComparer.OrdinalIgnoreCase).Where(name => !_used.Contains(KeyReads.Combine(key, name))))
        {
            // The top level has the keys of the whole application, so only a likely misspelling is reported there.
            if (Nearest(name, names) is { } nearest)
                Warn(KeyReads.Combine(key, name), $"matches no property of {type.Name}. Did you mean '{KeyReads.Combine(key, nearest)}'?");
            else if (key.Length > 0)
                Warn(KeyReads.Combine(key, name), $"matches no property of {type.Name}.");
        }
    }

    private bool HasContent(string key) =>
        !string.IsNullOrEmpty(stored.Keys.GetValueOrDefault(key)) || ChildrenOf(key).Any(name => HasContent(KeyReads.Combine(key, name)));

    private IEnumerable<string> ChildrenOf(string key) => stored.ChildrenOf(key.Length == 0 ? null : key);

    private void Warn(string key, string problem) => _warnings.Add(new(key, $"'{key}' {problem}"));
}
