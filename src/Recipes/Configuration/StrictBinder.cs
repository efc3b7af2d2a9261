using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>
/// Detects values that .NET's reflection binder would silently bind incorrectly. That binder drops a collection element that fails to bind,
/// ignores a single value in place of a section, and turns an empty parent znode into an element. Its strict mode cannot be used, because
/// it also rejects unknown keys.
/// </summary>
[RequiresDynamicCode(UsesReflection)]
[RequiresUnreferencedCode(UsesReflection)]
internal sealed class StrictBinder
{
    private const string UsesReflection = "Inspects the options type with reflection.";

    // Call the binder through delegates, because the binding source generator rejects a direct call whose type is unknown at compile time.
    private readonly Action<IConfiguration, object?> _bind = ConfigurationBinder.Bind;
    private readonly Func<IConfiguration, Type, object?> _get = ConfigurationBinder.Get;
    private readonly HashSet<string> _emptyElements = new(StringComparer.OrdinalIgnoreCase);
    private InvalidOperationException? _error;

    /// <summary>Fills options from a section, or throws if a value would be dropped.</summary>
    /// <param name="custom">The application's binding delegate, or null for the reflection binder.</param>
    public static void Bind<TOptions>(IConfiguration section, TOptions options, Action<IConfiguration, TOptions>? custom)
        where TOptions : class
    {
        var binder = new StrictBinder();
        binder.VisitChildren(section, typeof(TOptions));
        bool hasFindings = binder._error is not null || binder._emptyElements.Count > 0;

        // Apply the errors and empty elements found above only if the options are bound the way the reflection binder binds them. A custom
        // delegate that binds differently may handle those values correctly.
        if (hasFindings && (custom is null || binder.BindsAlike(section, custom)))
            section = binder._error is { } error ? throw error : binder.WithoutEmptyElements(section);
        (custom ?? binder._bind)(section, options);
    }

    /// <returns>Whether the section holds only empty strings, which is how empty znodes appear in the configuration.</returns>
    private bool Visit(IConfigurationSection section, Type type, bool isElement)
    {
        if (_error is not null || BindableType.TakesAnything(type))
            return false;

        string? value = section.Value;
        bool isScalar = BindableType.IsScalar(type);
        if (isScalar && value is not null)
        {
            CheckBinding(section, type);
            return false;
        }

        type = Nullable.GetUnderlyingType(type) ?? type;
        bool isCollection = BindableType.ElementTypesOf(type) is not null;
        if (!section.GetChildren().Any())
        {
            if (!string.IsNullOrEmpty(value))
                _error = ConfigurationRejection.Unbindable($"{section.Path} is a single value, but must be a section.");
            return value is "" && !isCollection;
        }

        if (BindableType.IsSingleValue(type))
        {
            _error = ConfigurationRejection.Unbindable($"{section.Path} is a section, but must be a single value.");
            return false;
        }

        if (VisitChildren(section, type))
            return true;

        // Bind the collection element separately, to detect a missing constructor argument or a setter that throws.
        if (isElement && !isCollection && !type.IsAbstract && _error is null)
            CheckBinding(section, type);
        return false;
    }

    /// <returns>Whether all children of the section hold only empty strings, which is how empty znodes appear.</returns>
    private bool VisitChildren(IConfiguration section, Type type)
    {
        if (BindableType.ElementTypesOf(type) is { } types)
        {
            foreach (IConfigurationSection child in section.GetChildren())
            {
                if (types is [var key, _] && !BindableType.IsKey(child.Key, key))
                    _error ??= ConfigurationRejection.Unbindable($"The name of {child.Path} is not {ConfigurationRejection.WithArticle(key.Name)}.");
                else if (Visit(child, types[^1], isElement: true))
                    _emptyElements.Add(child.Path);
            }

            return false;
        }

        int emptyChildren = 0;
        foreach (PropertyInfo property in BindableType.PropertiesOf(type))
        {
            if (Visit(section.GetSection(BindableType.KeyOf(property)), property.PropertyType, isElement: false))
                emptyChildren++;
        }

        return emptyChildren > 0 && emptyChildren == section.GetChildren().Count();
    }

    private void CheckBinding(IConfigurationSection section, Type type)
    {
        try
        {
            _get(section, type);
        }
        catch (Exception)
        {
            // Write a new message, because the exception and its inner exceptions can quote a secret value.
            string name = (Nullable.GetUnderlyingType(type) ?? type).Name;
            _error = ConfigurationRejection.Unbindable($"{section.Path} is not {ConfigurationRejection.WithArticle(name)}.");
        }
    }

    private bool BindsAlike<TOptions>(IConfiguration section, Action<IConfiguration, TOptions> custom)
        where TOptions : class
    {
        try
        {
            (TOptions own, TOptions standard) = (Activator.CreateInstance<TOptions>(), Activator.CreateInstance<TOptions>());
            custom(section, own);
            _bind(section, standard);
            return OptionsState.Comparer.Equals(new(own, onlyKnownType: null), new(standard, onlyKnownType: null));
        }
        catch (Exception)
        {
            // The exception can be ignored: the delegate throws it again when it binds the real options object.
            return false;
        }
    }

    private IConfiguration WithoutEmptyElements(IConfiguration section)
    {
        var copy = new ConfigurationRoot([new SnapshotProvider { Values = ConfigurationValues.From(KeysOf(section)) }]);
        return section is IConfigurationSection { Path: var path } ? copy.GetSection(path) : copy;

        IEnumerable<KeyValuePair<string, string?>> KeysOf(IConfiguration parent)
        {
            IConfigurationSection[] children = [.. parent.GetChildren()];
            if (parent is IConfigurationSection own && (own.Value is not null || children.Length == 0))
                yield return new(own.Path, own.Value);
            foreach (KeyValuePair<string, string?> pair in children.Where(child => !_emptyElements.Contains(child.Path)).SelectMany(KeysOf))
                yield return pair;
        }
    }
}
