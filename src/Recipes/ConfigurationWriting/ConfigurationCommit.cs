using Coordination.Protocol;
using Coordination.Recipes.Inspection;

namespace Coordination.Recipes;

/// <summary>Describes a change that the servers have stored. Use <see cref="ConfigurationRollout"/> to see whether applications accept it.</summary>
public sealed class ConfigurationCommit
{
    /// <summary>Initializes a result for a substitute of <see cref="IConfigurationWriter"/>. Its plan is empty.</summary>
    /// <param name="changes">The keys that changed.</param>
    /// <param name="revision">The revision of the change.</param>
    /// <param name="warning">A warning about the change.</param>
    public ConfigurationCommit(IReadOnlyList<ConfigurationKeyChange> changes, long? revision = null, string? warning = null)
    {
        ArgumentNullException.ThrowIfNull(changes);
        var source = new CoordinationConfigurationSource();
        Plan = new(new(source, ConfigurationSnapshot.From(source, []), new(ZnodePath.Root)));
        (Changes, Revision, Replaced) = (changes, revision, []);
        Warnings = warning is null ? [] : [warning];
    }

    internal ConfigurationCommit(ConfigurationPlan plan, Dictionary<ZnodePath, ZnodeContent> replaced) =>
        (Plan, Changes, Replaced) = (plan, plan.Changes, replaced);

    /// <summary>Gets the plan that was committed.</summary>
    public ConfigurationPlan Plan { get; }

    /// <summary>Gets the keys that changed.</summary>
    public IReadOnlyList<ConfigurationKeyChange> Changes { get; }

    /// <summary>Gets the revision of the change, or <see langword="null"/> if nothing was written or the change is not in the history.</summary>
    public long? Revision { get; internal init; }

    /// <summary>Gets the warnings about the change, such as an exposed key or why the change is not in the history. They contain no values.</summary>
    public IReadOnlyList<string> Warnings { get; internal init; } = [];

    /// <summary>Gets all <see cref="Warnings"/> as one text, or <see langword="null"/> if there are none.</summary>
    public string? Warning => Warnings.Count == 0 ? null : string.Join(' ', Warnings);

    /// <summary>The previous content of the znodes that changed.</summary>
    internal Dictionary<ZnodePath, ZnodeContent> Replaced { get; }
}
