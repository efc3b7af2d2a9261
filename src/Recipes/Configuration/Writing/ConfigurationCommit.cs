using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Describes a change that the servers have stored. Use <see cref="ConfigurationRollout"/> to see whether applications accept it.</summary>
public sealed class ConfigurationCommit
{
    internal ConfigurationCommit(ConfigurationPlan plan, Dictionary<ZnodePath, ZnodeContent> replaced) => (Plan, Replaced) = (plan, replaced);

    /// <summary>Gets the plan that was committed.</summary>
    public ConfigurationPlan Plan { get; }

    /// <summary>Gets the keys that changed.</summary>
    public IReadOnlyList<ConfigurationKeyChange> Changes => Plan.Changes;

    /// <summary>Gets the revision of the change, or <see langword="null"/> if nothing was written or the change is not in the history.</summary>
    public long? Revision { get; internal init; }

    /// <summary>Gets a warning about the history, such as why the change was not recorded, or <see langword="null"/>.</summary>
    public string? Warning { get; internal init; }

    /// <summary>The previous content of the znodes that changed.</summary>
    internal Dictionary<ZnodePath, ZnodeContent> Replaced { get; }
}
