namespace Coordination.Recipes;

/// <summary>A check of the host's configuration. It can reject a change, but never keeps the host from starting.</summary>
internal interface IConfigurationCheck
{
    /// <summary>Returns everything that is invalid in the current configuration, including what the host started with.</summary>
    IEnumerable<ConfigurationViolation> Violations() => [];

    /// <summary>Returns the keys of a provider that are valid, but probably do not have their intended effect.</summary>
    IEnumerable<ConfigurationWarning> Warnings(CoordinationConfigurationProvider provider) => [];
}

/// <summary>An invalid part of the configuration.</summary>
/// <param name="Identity">Stays equal while the same key has the same invalid value. It is never shown, so it can contain the value.</param>
/// <param name="Sections">The keys or sections that are invalid. The sources that supply them report the violation.</param>
/// <param name="Reason">One or more sentences that contain no configuration value.</param>
internal sealed record ConfigurationViolation(string Identity, IReadOnlyList<string> Sections, string Reason)
{
    /// <summary>What reading the options throws if they have no last valid object. Null if the application can run with the value.</summary>
    public Exception? Error { get; init; }

    /// <summary>Whether it appeared although none of the stored values that the options read has changed. It then blocks no change.</summary>
    public bool IsUnrelated { get; init; }

    /// <summary>Whether setup steps that have not run yet could resolve it.</summary>
    public bool IsTentative { get; init; }
}
