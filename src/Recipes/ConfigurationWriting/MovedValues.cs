using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Inspection;

namespace Coordination.Recipes;

/// <summary>Finds the values that a change moves to a key with more readers. An ACL stays with the key, not with the value.</summary>
internal static class MovedValues
{
    private const int MaxWarnings = 10;

    /// <summary>Throws if such a value shifts within its list.</summary>
    /// <param name="tree">The ACLs, including those of the znodes that the plan creates.</param>
    /// <returns>Warnings about renamed keys. They are not refused, because the values of unrelated keys are often equal.</returns>
    public static async Task<IEnumerable<string>> CheckAsync(AclTree tree, ConfigurationPlan plan, CancellationToken cancellationToken)
    {
        List<Origin> origins = [];
        foreach (ConfigurationKeyChange change in plan.Changes.Where(static change => IsRecognizable(change.OldValue)))
        {
            ZnodePath from = plan.Before.Snapshot.GetPaths(change.Key)[^1];
            if (await tree.GetEffectiveAsync(from, cancellationToken) is { IsPublic: false } acl)
                origins.Add(new(change, from, $"{acl.Owner == from} {string.Join('\n', acl.Readers)}"));
        }

        if (origins.Count == 0)
            return [];
        if (await FindAsync(tree, plan, origins, ShapeOf, cancellationToken) is [var shift, ..])
            throw Refusal(shift.From, plan.After.GetPaths(shift.To.Key)[^1]);
        await CheckReplacedAsync(tree, plan, cancellationToken);

        List<Origin> removed = origins.FindAll(static origin => string.IsNullOrEmpty(origin.Change.NewValue));
        List<Move> moves = await FindAsync(tree, plan, removed, static _ => "", cancellationToken);
        return moves.Where(static move => string.IsNullOrEmpty(move.To.OldValue)).Take(MaxWarnings).Select(static move =>
            $"'{InstanceReport.Clean(move.To.Key)}' has the value that is removed from {move.From}, but has more readers. "
            + "If it is a secret, give the new key that ACL, and replace the value if it is already stored.");
    }

    /// <summary>Finds the keys that get the value of an origin with the same shape and fewer readers.</summary>
    private static async Task<List<Move>> FindAsync(
        AclTree tree, ConfigurationPlan plan, List<Origin> origins, Func<string, string> shapeOf, CancellationToken cancellationToken)
    {
        // One origin for each ACL is enough, which keeps the check linear for a long list of equal values.
        ILookup<(string Shape, string? Value), Origin> candidates = origins
            .DistinctBy(origin => (shapeOf(origin.Change.Key), origin.Change.OldValue, origin.Protection))
            .ToLookup(origin => (shapeOf(origin.Change.Key), origin.Change.OldValue));
        List<Move> moves = [];
        foreach (ConfigurationKeyChange change in plan.Changes)
        {
            foreach (Origin origin in candidates[(shapeOf(change.Key), change.NewValue)])
            {
                if (!await AclLookup.ExposesAsync(tree, plan.After.GetPaths(change.Key)[^1], origin.Path, cancellationToken))
                    continue;

                moves.Add(new(origin.Path, change));
                break;
            }
        }

        return moves;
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
            from element in KeySections.ElementsOf(change.Key).Where(moves.ContainsKey).Take(1)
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
        .Where(static pair => IsRecognizable(pair.Value) && KeySections.ElementsOf(pair.Key).Any())
        .GroupBy(static pair => (ShapeOf(pair.Key), pair.Value))
        .Where(static same => !same.Skip(1).Any())
        .ToDictionary(static same => same.Key, static same => KeySections.ElementsOf(same.First().Key).First());

    /// <summary>An equal Boolean in another element is no evidence of a move.</summary>
    private static bool IsRecognizable(string? value) => !string.IsNullOrEmpty(value) && !bool.TryParse(value, out _);

    /// <summary>Returns a text that is equal for keys that differ only in their indexes.</summary>
    private static string ShapeOf(string key) => string.Join(
        KeySections.Delimiter,
        key.Split(KeySections.Delimiter).Select(static name => KeySections.IsIndex(name) ? "0" : name.ToUpperInvariant()));

    private static CoordinationException Refusal(ZnodePath from, ZnodePath to) => new(
        ErrorCode.InvalidAcl,
        $"The value of {from} would move to another element of its list, {to}, which has more readers. Nothing was changed. "
        + "Keep the element at its index, or give the whole list its ACL. If the values are only equal by coincidence, set the keys one at a time.",
        to);

    /// <param name="Protection">A text that is equal for znodes with the same readers.</param>
    private sealed record Origin(ConfigurationKeyChange Change, ZnodePath Path, string Protection);

    private sealed record Move(ZnodePath From, ConfigurationKeyChange To);
}
