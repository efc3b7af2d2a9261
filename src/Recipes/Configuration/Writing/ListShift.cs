using Coordination.Client;
using Coordination.Protocol;
using Microsoft.Extensions.Configuration;
using Coordination.Recipes.Inspection;

namespace Coordination.Recipes;

/// <summary>Refuses a change that moves a value to a list element with more readers. An ACL stays with the index, not with the value.</summary>
internal static class ListShift
{
    /// <param name="tree">The ACLs, including those of the znodes that the plan creates.</param>
    public static async Task CheckAsync(AclTree tree, ConfigurationPlan plan, CancellationToken cancellationToken)
    {
        // One origin for each ACL is enough, which keeps the check linear for a long list of equal values.
        Dictionary<(string Shape, string? Value), Dictionary<string, ZnodePath>> origins = [];
        foreach (ConfigurationKeyChange change in plan.Changes.Where(static change => IsRecognizable(change.OldValue)))
        {
            ZnodePath from = plan.Before.Snapshot.GetPaths(change.Key)[^1];
            EffectiveAcl acl = await tree.GetEffectiveAsync(from, cancellationToken);
            if (acl.IsPublic)
                continue;

            (string, string?) value = (ShapeOf(change.Key), change.OldValue);
            origins.TryAdd(value, new(StringComparer.Ordinal));
            origins[value].TryAdd($"{acl.Owner == from} {string.Join('\n', acl.Readers)}", from);
        }

        foreach (ConfigurationKeyChange change in plan.Changes)
        {
            if (!origins.TryGetValue((ShapeOf(change.Key), change.NewValue), out Dictionary<string, ZnodePath>? candidates))
                continue;

            ZnodePath to = plan.After.GetPaths(change.Key)[^1];
            foreach (ZnodePath from in candidates.Values)
            {
                if (await AclLookup.ExposesAsync(tree, to, from, cancellationToken))
                    throw Refusal(from, to);
            }
        }

        if (origins.Count > 0)
            await CheckReplacedAsync(tree, plan, cancellationToken);
    }

    /// <summary>Checks the values that are replaced while their element moves, as when one import adds a tenant and rotates another's key.</summary>
    private static async Task CheckReplacedAsync(AclTree tree, ConfigurationPlan plan, CancellationToken cancellationToken)
    {
        Dictionary<string, string> moves = FindMovedElements(plan);
        HashSet<string> written = new(
            from change in plan.Changes where !string.IsNullOrEmpty(change.NewValue) select change.Key, StringComparer.OrdinalIgnoreCase);
        IEnumerable<(string Old, string New)> keys =
            from change in plan.Changes
            where !string.IsNullOrEmpty(change.OldValue)
            from element in ElementsOf(change.Key).Where(moves.ContainsKey).Take(1)
            select (change.Key, string.Concat(moves[element], change.Key.AsSpan(element.Length)));
        foreach ((string oldKey, string newKey) in keys.Where(key => written.Contains(key.New)))
        {
            ZnodePath origin = plan.Before.Snapshot.GetPaths(oldKey)[^1];
            ZnodePath target = plan.After.GetPaths(newKey)[^1];
            if (await AclLookup.ExposesAsync(tree, target, origin, cancellationToken))
                throw Refusal(origin, target);
        }
    }

    /// <summary>Maps old elements to new ones. An element has moved if its unique values that remain, such as a name, are all in one other.</summary>
    private static Dictionary<string, string> FindMovedElements(ConfigurationPlan plan)
    {
        Dictionary<(string Shape, string? Value), string> after = ElementsByUniqueValue(plan.After);
        return ElementsByUniqueValue(plan.Before.Snapshot)
            .Where(pair => after.ContainsKey(pair.Key))
            .GroupBy(static pair => pair.Value, pair => after[pair.Key], StringComparer.OrdinalIgnoreCase)
            .Where(static targets => targets.ToHashSet(StringComparer.OrdinalIgnoreCase) is { Count: 1 } only && !only.Contains(targets.Key))
            .ToDictionary(static targets => targets.Key, static targets => targets.First(), StringComparer.OrdinalIgnoreCase);
    }

    private static Dictionary<(string Shape, string? Value), string> ElementsByUniqueValue(ConfigurationSnapshot snapshot) => snapshot.Values
        .Where(static pair => IsRecognizable(pair.Value) && ElementsOf(pair.Key).Any())
        .GroupBy(static pair => (ShapeOf(pair.Key), pair.Value))
        .Where(static same => !same.Skip(1).Any())
        .ToDictionary(static same => same.Key, static same => ElementsOf(same.First().Key).First());

    /// <summary>Returns the list elements that contain a key, innermost first.</summary>
    private static IEnumerable<string> ElementsOf(string key)
    {
        for (string? section = key; section is not null; section = ConfigurationPath.GetParentPath(section))
        {
            if (IsIndex(ConfigurationPath.GetSectionKey(section)))
                yield return section;
        }
    }

    /// <summary>An equal Boolean in another element is no evidence of a move.</summary>
    private static bool IsRecognizable(string? value) => !string.IsNullOrEmpty(value) && !bool.TryParse(value, out _);

    private static bool IsIndex(string name) => name.Length > 0 && name.All(char.IsAsciiDigit);

    /// <summary>Returns a text that is equal for keys that differ only in their indexes.</summary>
    private static string ShapeOf(string key) => string.Join(
        KeySections.Delimiter,
        key.Split(KeySections.Delimiter).Select(static name => IsIndex(name) ? "0" : name.ToUpperInvariant()));

    private static CoordinationException Refusal(ZnodePath from, ZnodePath to) => new(
        ErrorCode.InvalidAcl,
        $"The value of {from} would move to another element of its list, {to}, which has more readers. Nothing was changed. "
        + "Keep the element at its index, or give the whole list its ACL. If the values are only equal by coincidence, set the keys one at a time.",
        to);
}
