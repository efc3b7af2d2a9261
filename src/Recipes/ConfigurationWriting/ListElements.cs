using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Inspection;

namespace Coordination.Recipes;

/// <summary>Keeps an undo out of the list elements that have changed. A key names a position, where another element may be by now.</summary>
/// <remarks>A list is a section that has or had the child <c>0</c>. Other numeric keys are those of a dictionary.</remarks>
internal static class ListElements
{
    /// <summary>Plans to undo a change, or throws if it wrote into an element that differs from what it left.</summary>
    /// <param name="replaced">The znode contents that the change replaced.</param>
    /// <param name="left">The configuration after the change.</param>
    /// <param name="isUnknown">Whether an unrecorded write may have changed a znode since the change.</param>
    public static ConfigurationPlan PlanUndo(
        StoredConfiguration stored, Dictionary<ZnodePath, ZnodeContent> replaced, ConfigurationSnapshot left, Func<Znode, bool> isUnknown)
    {
        ConfigurationSnapshot now = stored.Snapshot;
        replaced = KeyTreeLayout.KeepLaterEntries(stored, replaced, left);
        ConfigurationPlan plan = stored.PlanZnodes(replaced);
        string[] keys = [.. now.Values.Keys, .. left.Values.Keys, .. plan.After.Values.Keys];
        HashSet<string> known = KeySections.SectionsOf(keys);
        known.UnionWith(keys);
        HashSet<string> elements = new(plan.Changes.Select(change => ElementOf(change.Key, known)).OfType<string>(), known.Comparer);
        if (elements.Count == 0)
            return plan;

        foreach (ConfigurationKeyChange later in ConfigurationKeyChange.Between(left.Values, now.Values))
        {
            if (WrittenElementOf(later.Key) is { } changed && !IsRespelled(later.Key, left, now))
                throw Conflict(stored, changed, "has changed since");
        }

        // The znodes of sections count too, because they show that a key was added or deleted.
        IEnumerable<(string Key, ZnodePath Path)> znodes = stored.Znodes.Keys.Select(path => (now.GetKey(path) ?? "", path))
            .Concat(now.Values.Keys.SelectMany(now.GetPaths, static (key, path) => (key, path)));
        List<ZnodePath> guarded = [];
        foreach ((string key, ZnodePath path) in znodes)
        {
            if (WrittenElementOf(key) is not { } element)
                continue;
            if (isUnknown(stored.Znodes[path]))
                throw Conflict(stored, element, "may have changed since, because the history has a gap");
            guarded.Add(path);
        }

        return stored.PlanZnodes(replaced, guarded);

        string? WrittenElementOf(string key) => ElementOf(key, known) is { } outermost && elements.TryGetValue(outermost, out string? name) ? name : null;
    }

    /// <summary>A JSON Boolean is stored as <c>True</c>, so storing a whole list again can respell a <c>true</c> that was typed.</summary>
    private static bool IsRespelled(string key, ConfigurationSnapshot left, ConfigurationSnapshot now) =>
        bool.TryParse(left.Values.GetValueOrDefault(key), out bool before) && bool.TryParse(now.Values.GetValueOrDefault(key), out bool after) && before == after;

    /// <summary>Returns the element of the outermost list that contains a key, or null.</summary>
    /// <param name="known">All keys and sections.</param>
    private static string? ElementOf(string key, HashSet<string> known)
    {
        int start = 0;
        foreach (string name in key.Split(KeySections.Delimiter))
        {
            if (KeySections.IsIndex(name) && known.Contains(string.Concat(key.AsSpan(0, start), "0")))
                return key[..(start + name.Length)];
            start += name.Length + 1;
        }

        return null;
    }

    private static CoordinationException Conflict(StoredConfiguration stored, string element, string reason) => new(
        ErrorCode.BadVersion,
        $"The change wrote into a list element, and '{InstanceReport.Clean(element)}' {reason}. Undoing it could change another element that now has "
        + "that position. Nothing was changed. Set the keys that you want to restore, or roll back.",
        stored.Root);
}
