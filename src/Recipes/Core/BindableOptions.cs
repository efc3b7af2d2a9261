using System.ComponentModel;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>The base class of the options whose durations are checked for a missing unit when you bind them to a configuration section.</summary>
public abstract class BindableOptions
{
    private protected BindableOptions()
    {
    }

    /// <summary>
    /// Tells the options which section they are bound to. .NET's configuration binder sets this property, and your code does not need it.
    /// It always returns <see langword="null"/>.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IConfigurationSection? BindingMarker
    {
        get => null;
        set => BoundSections = value is null ? BoundSections : [.. BoundSections, ConfigurationPath.GetParentPath(value.Path) ?? ""];
    }

    /// <summary>The paths of those sections. .NET records them nowhere else.</summary>
    internal string[] BoundSections { get; private set; } = [];
}
