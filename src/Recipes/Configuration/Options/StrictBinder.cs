using System.Diagnostics.CodeAnalysis;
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

    // Call the binder through a delegate, because the binding source generator rejects a direct call whose type is unknown at compile time.
    private readonly Action<IConfiguration, object?> _bind = ConfigurationBinder.Bind;
    private readonly BindingInspector _inspector = new(isStrict: true);

    /// <summary>Fills options from a section, or throws if a value would be dropped.</summary>
    /// <param name="custom">The application's binding delegate, or null for the reflection binder.</param>
    public static void Bind<TOptions>(IConfiguration section, TOptions options, Action<IConfiguration, TOptions>? custom)
        where TOptions : class
    {
        var binder = new StrictBinder();
        binder._inspector.Visit(section, typeof(TOptions), BindingInspector.Unknown);
        string? error = binder._inspector.Findings.Find(static finding => finding.Error is not null)?.Error;
        bool hasFindings = error is not null || binder._inspector.EmptyElements.Count > 0;

        // Apply the errors and empty elements found above only if the options are bound the way the reflection binder binds them. A custom
        // delegate that binds differently may handle those values correctly.
        if (hasFindings && (custom is null || binder.BindsAlike(section, custom)))
            section = error is not null ? throw new UnbindableException(error) : binder.WithoutEmptyElements(section);
        (custom ?? binder._bind)(section, options);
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
            foreach (KeyValuePair<string, string?> pair in children.Where(child => !_inspector.EmptyElements.Contains(child.Path)).SelectMany(KeysOf))
                yield return pair;
        }
    }
}
