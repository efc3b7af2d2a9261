using Coordination.Client;
using Coordination.Protocol;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>Finds keys whose shape is probably not the one that applications read.</summary>
internal static class KeyShapes
{
    private const int MaxNamed = 10;

    /// <summary>Throws if a plan newly gives a key both a value and children. Empty values do not count, and Spring's keys often have both.</summary>
    public static void RequireUnmixed(ConfigurationPlan plan)
    {
        if (!plan.MayMixShapes && plan.Before.Source.Layout != ConfigurationLayout.SpringCloud
            && Describe(MixedIn(plan.After.Values).Except(MixedIn(plan.Before.Snapshot.Values), StringComparer.OrdinalIgnoreCase)) is { } problem)
        {
            throw new CoordinationException(
                ErrorCode.BadArguments, $"Nothing was changed. With this change, {problem} To keep both, pass --allow-mixed-shape. "
                    + "To replace a list, store a JSON array with --section.", plan.Before.Root);
        }

        static IEnumerable<string> MixedIn(IReadOnlyDictionary<string, string?> values) =>
            KeySections.SectionsOf(values.Keys.Where(key => values[key] is [_, ..])).Where(section => values.GetValueOrDefault(section) is [_, ..]);
    }

    /// <summary>Returns a warning about the keys with both a value and children, at or above those that a plan sets, or null.</summary>
    /// <remarks>Most readers of such a key ignore one of the two.</remarks>
    public static string? WarningOf(ConfigurationPlan plan)
    {
        HashSet<string> assigned = AssignedBy(plan);
        IReadOnlyDictionary<string, string?> values = plan.After.Values;
        IEnumerable<string> withChildren = assigned.Where(KeySections.SectionsOf(values.Keys).Contains);
        IEnumerable<string> withValue = KeySections.SectionsOf(assigned).Where(section => !string.IsNullOrEmpty(values.GetValueOrDefault(section)));
        return Describe(withChildren.Union(withValue, StringComparer.OrdinalIgnoreCase));
    }

    /// <summary>Returns the plan, or throws if it sets a feature flag to a value that is neither empty nor a Boolean.</summary>
    public static ConfigurationPlan RequireBooleanFlags(ConfigurationPlan plan) => FlagWarningOf(plan, AssignedBy(plan)) is { } problem
        ? throw new CoordinationException(ErrorCode.BadArguments, $"{problem} Nothing was changed.", plan.Before.Root)
        : plan;

    public static string? FlagWarningOf(ConfigurationPlan plan, IEnumerable<string> keys) => keys.Where(key =>
        "FeatureManagement".Equals(ConfigurationPath.GetParentPath(key), StringComparison.OrdinalIgnoreCase)
        && plan.After.Values.GetValueOrDefault(key) is [_, ..] value && !bool.TryParse(value, out _)).ToArray() is [_, ..] flags
        ? $"{Name(flags)} must be true or false, because any other value turns a feature flag off."
        : null;

    private static string? Describe(IEnumerable<string> keys) => keys.ToArray() is [_, ..] mixed
        ? $"{Name(mixed)} {(mixed.Length == 1 ? "has" : "have")} both a value and child keys, so applications may ignore this change. "
            + "To keep only what you set, use 'config set' or 'config import' with --replace-shape."
        : null;

    private static string Name(string[] keys) =>
        string.Join(", ", keys.Order(StringComparer.OrdinalIgnoreCase).Take(MaxNamed).Select(static key => $"'{InstanceReport.Clean(key)}'"))
        + (keys.Length > MaxNamed ? Invariant($" and {keys.Length - MaxNamed} more") : "");

    /// <summary>Returns a warning if a section's new keys all start with its name again, as those of an export do, or null.</summary>
    public static string? RepeatedNameWarningOf(string section, string[] keys)
    {
        string name = ConfigurationPath.GetSectionKey(section);
        bool repeats = keys.Length > 0 && (AreUnder(section) || (!KeySections.IsIndex(name) && AreUnder(name)));
        return repeats
            ? $"Every key repeats the section's name, as in '{InstanceReport.Clean(keys[0])}', so applications may not find them. "
                + "Leave that name out of the keys, or store an export with 'config import'."
            : null;

        bool AreUnder(string prefix) => Array.TrueForAll(keys, key => KeySections.IsAtOrUnder(key, $"{section}:{prefix}"));
    }

    /// <summary>Returns the keys that a plan leaves above or under those that it sets.</summary>
    public static HashSet<string> LeftoversOf(ConfigurationPlan plan)
    {
        HashSet<string> assigned = AssignedBy(plan);
        HashSet<string> sections = KeySections.SectionsOf(assigned);
        return plan.After.Values.Keys
            .Where(key => !assigned.Contains(key) && (sections.Contains(key) || KeySections.SectionsOf([key]).Any(assigned.Contains)))
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
    }

    private static HashSet<string> AssignedBy(ConfigurationPlan plan) => plan.Changes.Select(static change => change.Key)
        .Concat(plan.Assigned).Where(plan.After.Values.ContainsKey).ToHashSet(StringComparer.OrdinalIgnoreCase);
}
