namespace Coordination.Recipes;

/// <summary>Finds keys that have both a value and children. Most readers of such a key ignore one of the two.</summary>
internal static class KeyShapes
{
    private const int MaxNamed = 10;

    /// <summary>Returns a warning about such keys at or above those that a plan sets, or null if there are none.</summary>
    public static string? WarningOf(ConfigurationPlan plan)
    {
        HashSet<string> assigned = AssignedBy(plan);
        IReadOnlyDictionary<string, string?> values = plan.After.Values;
        IEnumerable<string> withChildren = assigned.Where(KeySections.SectionsOf(values.Keys).Contains);
        IEnumerable<string> withValue = KeySections.SectionsOf(assigned).Where(section => !string.IsNullOrEmpty(values.GetValueOrDefault(section)));
        string[] mixed = [.. withChildren.Union(withValue, StringComparer.OrdinalIgnoreCase).Order(StringComparer.OrdinalIgnoreCase)];
        if (mixed.Length == 0)
            return null;

        string names = string.Join(", ", mixed.Take(MaxNamed).Select(static key => $"'{InstanceReport.Clean(key)}'"));
        string more = mixed.Length > MaxNamed ? Invariant($" and {mixed.Length - MaxNamed} more") : "";
        return $"{names}{more} {(mixed.Length == 1 ? "has" : "have")} both a value and child keys, so applications may ignore this change. "
            + "To keep only what you set, use 'config set' or 'config import' with --replace-shape.";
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
