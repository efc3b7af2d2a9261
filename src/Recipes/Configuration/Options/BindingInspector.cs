using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Microsoft.Extensions.Configuration;
using static Coordination.Recipes.ConfigurationRejection;

namespace Coordination.Recipes;

/// <summary>A key that .NET's binder skips, misreads or fails on. No text contains its value.</summary>
/// <param name="Warning">The rest of a sentence that starts with the key, or null if the application may handle the key itself.</param>
/// <param name="Error">Why live options reject the key, or null.</param>
/// <param name="Throws">Whether the binder fails, so that plain options reject the key too.</param>
internal sealed record BindingFinding(string Key, string? Warning, string? Error = null, bool Throws = false, bool IsUnknownKey = false);

/// <summary>Walks the keys of a section along an options type and, if there is one, the object that was bound from them.</summary>
/// <param name="isStrict">Whether the walk is for live options, and can therefore run the constructors and setters of elements.</param>
[RequiresDynamicCode("Inspects the options with reflection.")]
[RequiresUnreferencedCode("Inspects the options with reflection.")]
internal sealed class BindingInspector(bool isStrict)
{
    /// <summary>Stands for a value that has not been bound yet or cannot be located, such as an element of a set.</summary>
    public static readonly object Unknown = new();

    // The binding source generator rejects a direct call whose type is unknown at compile time.
    private readonly Func<IConfiguration, Type, object?> _get = ConfigurationBinder.Get;
    private int _collectionDepth;

    public List<BindingFinding> Findings { get; } = [];

    /// <summary>The empty parent znodes that the binder would turn into elements.</summary>
    public HashSet<string> EmptyElements { get; } = new(StringComparer.OrdinalIgnoreCase);

    /// <param name="options">The bound object, or null to predict what binding the same sections again would do.</param>
    public static BindingFinding[] Inspect(IConfiguration configuration, Type type, KeyReads reads, object? options)
    {
        var inspector = new BindingInspector(isStrict: false);
        try
        {
            // The binder lists its section. Code that only reads single keys may parse them in its own way.
            foreach (string path in DotNetInternals.IsLogging(type) ? [] : SectionsOf(configuration, type, reads))
            {
                if (options is not null || reads.Listed.Contains(path))
                    inspector.Visit(path.Length == 0 ? configuration : configuration.GetSection(path), type, options ?? Unknown, isRoot: true);
            }
        }
        catch (Exception)
        {
            // The application's collections and converters can throw, which must not fail its read.
        }

        return [.. inspector.Findings];
    }

    /// <returns>Whether the section holds only empty strings, which is how empty znodes appear.</returns>
    public bool Visit(IConfiguration section, Type declared, object? bound, bool isReadOnly = false, bool isRoot = false)
    {
        if (BindableType.TakesAnything(declared))
            return false;

        bound = BindableType.IsUninitialized(bound) && !BindableType.IsScalar(declared) ? null : bound;
        (string key, string? text) = section is IConfigurationSection named ? (named.Path, named.Value) : ("", null);
        Type type = Nullable.GetUnderlyingType(declared) ?? declared;

        // If the stored key has the wrong shape, the value or the children of another source would silently take its place.
        ConfigurationValues? stored = SnapshotScope.LastWith(key);
        bool hasText = text is not null && stored?.Keys.ContainsKey(key) != false;
        IConfigurationSection[] children = BindableType.IsScalar(type) && hasText ? [] : [.. section.GetChildren()];
        if (BindableType.IsScalar(type) && children.Length == 0)
            return VisitValue((IConfigurationSection)section, declared, bound, isReadOnly);
        if (BindableType.IsSingleValue(type))
            return Add(new(key, "must be a single value, so the keys under it are ignored.", $"{key} is a section, but must be a single value."));

        if (!string.IsNullOrEmpty(text))
        {
            bool mayBeDecoded = !isRoot && children.Length == 0 && _collectionDepth == 0 && bound is not (null or ICollection { Count: 0 });
            bool isAlone = children.Length == 0 || (stored?.Keys.GetValueOrDefault(key) == text && !stored.ChildrenOf(key).Any());
            Add(new(key, mayBeDecoded ? null : "must be a section, so its single value is ignored. Store one key for each element or property.",
                isAlone ? $"{key} is a single value, but must be a section." : null));
        }

        if (bound is null && children.Length > 0)
            return Add(new(key, "has no effect, because the binder cannot create or set its property."));
        if (BindableType.ElementTypesOf(type) is { } types)
            return (children.Length > 0 || text is "") && VisitElements(key, children, types, bound);
        return children.Length == 0 ? text is "" : VisitProperties(section, children, bound == Unknown ? type : bound!.GetType(), bound);
    }

    /// <summary>Infers where options are bound, which .NET does not record: in the sections in which all of their properties were read.</summary>
    private static string[] SectionsOf(IConfiguration configuration, Type type, KeyReads reads)
    {
        if (BindableType.ElementTypesOf(type) is not null)
            return reads.Roots;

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
        return found.Length == 0 && reads.Paths.Count == 1 ? [.. reads.Listed] : found;
    }

    private static bool IsMisspelling(string key, string property) => key.Length > 2 && !char.IsAsciiDigit(key[^1])
        && Math.Abs(key.Length - property.Length) <= 1 && EditDistance.Between(key.ToUpperInvariant(), property.ToUpperInvariant()) == 1;

    private bool VisitValue(IConfigurationSection section, Type declared, object? bound, bool isReadOnly)
    {
        (string key, Type type) = (section.Path, Nullable.GetUnderlyingType(declared) ?? declared);
        if (section.Value is not { } text)
            return type.IsValueType && type == declared && Add(new(key, $"is null, which {WithArticle(type.Name)} cannot hold. To restore its default, remove the key."));

        if (!TryBind(section, declared, out object? value))
        {
            return bound == Unknown && (isStrict || _collectionDepth > 0)
                ? Add(new(key, $"is not {WithArticle(type.Name)}, so the binder drops its element.", $"{key} is not {WithArticle(type.Name)}."))
                : Add(new(key, Warning: null, $"{DotNetInternals.ConversionStart} at '{key}' to type '{type}'.", Throws: !isReadOnly));
        }

        if (bound == Unknown || value is not (IComparable or Uri) || value.Equals(bound))
            return SurprisingValues.Explain(text, value) is { } surprise && Add(new(key, surprise));
        return isReadOnly && Add(new(key, "has no effect, because its property has no public setter."));
    }

    private bool VisitElements(string key, IConfigurationSection[] elements, Type[] types, object? bound)
    {
        int earlier = Findings.Count;
        if (types is [var unsupported, _] && !BindableType.IsKeyType(unsupported) && elements.Length > 0 && bound is not ICollection { Count: > 0 })
            Add(new(key, $"is ignored, because .NET does not bind a dictionary with {unsupported.Name} keys. Use string keys."));

        _collectionDepth++;
        for (int i = 0; i < elements.Length; i++)
        {
            (IConfigurationSection element, Type type) = (elements[i], types[^1]);
            if (types is [var keyType, _] && !BindableType.IsKey(element.Key, keyType) && WithArticle(keyType.Name) is var expected)
                Add(new(element.Path, $"is ignored, because its name is not {expected}.", $"The name of {element.Path} is not {expected}."));
            else if (Visit(element, type, Locate(i, element.Key)))
                EmptyElements.Add(element.Path);
            else if (isStrict && element.Value is null && !type.IsAbstract && BindableType.ElementTypesOf(type) is null && !TryBind(element, type, out _))
                Add(new(element.Path, Warning: null, $"{element.Path} is not {WithArticle(type.Name)}."));
        }

        _collectionDepth--;
        if (types.Length == 1 && bound is IEnumerable items && items.Cast<object?>().Skip(elements.Length).Any())
            return Add(new(key, "is added to the elements that the options already have. Leave the property's default empty, and bind it only once."));
        bool lacksElements = bound switch
        {
            IList list => list.Count < elements.Count(HasContent),
            IDictionary entries when types[0] == typeof(string) => elements.Any(element => HasContent(element) && !entries.Contains(element.Key)),
            IEnumerable others => elements.Any(HasContent) && !others.Cast<object?>().Any(),
            _ => false,
        };
        return Findings.Count == earlier && lacksElements && Add(new(key, "has elements that the binder cannot create or add."));

        static bool HasContent(IConfigurationSection section) => !string.IsNullOrEmpty(section.Value) || section.GetChildren().Any(HasContent);

        object? Locate(int position, string name) => bound switch
        {
            IList list when list.Count == elements.Length => list[position],
            IDictionary entries when types[0] == typeof(string) && entries.Contains(name) => entries[name],
            _ => Unknown,
        };
    }

    private bool VisitProperties(IConfiguration section, IConfigurationSection[] children, Type type, object? bound)
    {
        // Frameworks bind several classes from one section, add their own defaults and read further keys by hand.
        bool isFramework = type.Namespace?.StartsWith("Microsoft.", StringComparison.Ordinal) == true;
        HashSet<string> present = new(children.Select(static child => child.Key), StringComparer.OrdinalIgnoreCase);
        PropertyInfo[] properties = [.. BindableType.PropertiesOf(type)];
        int empty = 0;
        foreach (PropertyInfo property in properties.Where(property => present.Contains(BindableType.KeyOf(property).Split(':')[0])))
        {
            object? value = bound == Unknown || (isFramework && !property.PropertyType.IsValueType) ? Unknown : BindableType.ValueOf(property, bound);
            if (Visit(section.GetSection(BindableType.KeyOf(property)), property.PropertyType, value, property.GetSetMethod() is null))
                empty++;
        }

        // The strict walk runs inside the setup code, where inspecting an unknown key would count as the application's read of it.
        string[] names = [.. properties.Select(BindableType.KeyOf)];
        foreach (IConfigurationSection child in isFramework || isStrict ? [] : children.ExceptBy(names, static child => child.Key, StringComparer.OrdinalIgnoreCase))
        {
            // A section such as ConnectionStrings is not a misspelling of a single value such as ConnectionString.
            IEnumerable<PropertyInfo> similar = properties.Where(property => IsMisspelling(child.Key, BindableType.KeyOf(property)))
                .Where(property => !BindableType.IsSingleValue(property.PropertyType) || !child.GetChildren().Any());
            if (similar.Select(BindableType.KeyOf).FirstOrDefault() is { } meant)
                Add(new(child.Path, $"matches no property of {type.Name}. Did you mean '{section.GetSection(meant).Path}'?", IsUnknownKey: true));
        }

        return empty == children.Length;
    }

    private bool TryBind(IConfigurationSection section, Type type, out object? value)
    {
        try
        {
            value = _get(section, type);
            return true;
        }
        catch (Exception)
        {
            value = null;
            return false;
        }
    }

    /// <returns>False, because a section with a finding is not empty.</returns>
    private bool Add(BindingFinding finding)
    {
        Findings.Add(finding);
        return false;
    }
}
