using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Refuses a change that moves a value to a list element with more readers. An ACL stays with the index, not with the value.</summary>
internal static class ListShift
{
    /// <param name="tree">The ACLs, including those of the znodes that the plan creates.</param>
    public static async Task CheckAsync(AclTree tree, ConfigurationPlan plan, CancellationToken cancellationToken)
    {
        // One origin for each ACL is enough, which keeps the check linear for a long list of equal values.
        Dictionary<(string Shape, string? Value), Dictionary<string, ZnodePath>> origins = [];
        foreach (ConfigurationKeyChange change in plan.Changes.Where(static change => !string.IsNullOrEmpty(change.OldValue)))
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
    }

    /// <summary>Returns a text that is equal for keys that differ only in their indexes.</summary>
    private static string ShapeOf(string key) => string.Join(
        KeySections.Delimiter,
        key.Split(KeySections.Delimiter).Select(static name => name.Length > 0 && name.All(char.IsAsciiDigit) ? "0" : name.ToUpperInvariant()));

    private static CoordinationException Refusal(ZnodePath from, ZnodePath to) => new(
        ErrorCode.InvalidAcl,
        $"The value of {from} would move to another element of its list, {to}, which has more readers. Nothing was changed. "
        + "Keep the element at its index, or give the whole list its ACL. If the values are only equal by coincidence, set the keys one at a time.",
        to);
}
