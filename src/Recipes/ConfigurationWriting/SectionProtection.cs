using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Inspection;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>Finds the values whose znode has a reader that one of the key's sections does not have.</summary>
/// <param name="tree">The ACLs, including those of the znodes that the plan creates.</param>
internal sealed class SectionProtection(AclTree tree, KeptAcls kept, ConfigurationPlan plan)
{
    private const int ListedKeys = 10;

    private readonly ILookup<string?, ZnodePath> _znodes = plan.Before.Znodes.Keys.Union(plan.After.Znodes.Select(static znode => znode.Path))
        .ToLookup(plan.After.GetKey, StringComparer.OrdinalIgnoreCase);

    /// <summary>Throws if the plan exposes a new value.</summary>
    /// <returns>Warnings about the changed keys that were exposed before.</returns>
    public async Task<IEnumerable<string>> CheckAsync(CancellationToken cancellationToken)
    {
        List<Exposure> written = await FindAsync(plan.After, plan.Changes.Select(static change => change.Key), cancellationToken);
        if (written.Find(IsNew) is { } added)
        {
            throw new CoordinationException(
                ErrorCode.InvalidAcl,
                $"{added.Name} would be stored outside the ACL of {added.Section}, in {added.Holder}, which has more readers. "
                + $"Nothing was changed. {added.Remedy}",
                added.Holder);
        }

        // The history stores all extra keys together, so a removed one keeps their readers there.
        IEnumerable<string> cleared = plan.Changes.Where(static change => string.IsNullOrEmpty(change.NewValue)).Select(static change => change.Key);
        List<Exposure> removed = (await FindAsync(plan.Before.Snapshot, cleared, cancellationToken))
            .FindAll(static exposure => exposure.IsExtraKey && !exposure.IsUncertain);
        return removed.Count == 0
            ? Describe(written)
            : Describe(written).Append($"The old value of {NamesOf(removed)} was stored outside the ACL of its section. Purge the history.");
    }

    /// <summary>Returns warnings about the stored keys that are exposed, and whose znode or section is at or under a path.</summary>
    public async Task<IEnumerable<string>> ListAsync(ZnodePath path, CancellationToken cancellationToken) => Describe(
        (await FindAsync(plan.After, plan.After.Values.Keys.Order(StringComparer.Ordinal), cancellationToken))
            .Where(exposure => exposure.Section.IsAtOrBelow(path) || exposure.Holder.IsAtOrBelow(path)));

    private static IEnumerable<string> Describe(IEnumerable<Exposure> exposures) =>
        from exposure in exposures
        group exposure by (exposure.Section, exposure.Condition, exposure.Remedy) into same
        select $"Clients that may not read {same.Key.Section} can read {NamesOf([.. same])}{same.Key.Condition}. {same.Key.Remedy}";

    private static string NamesOf(List<Exposure> exposures) => string.Join(", ", exposures.Take(ListedKeys).Select(static exposure => exposure.Name))
        + (exposures.Count > ListedKeys ? Invariant($" and {exposures.Count - ListedKeys} more") : "");

    private static IEnumerable<string> SelfAndSections(string key)
    {
        for (string? section = key; section is not null; section = ConfigurationPath.GetParentPath(section))
            yield return section;
    }

    private bool IsNew(Exposure exposure)
    {
        ConfigurationSnapshot before = plan.Before.Snapshot;
        bool wasThere = !string.IsNullOrEmpty(before.Values.GetValueOrDefault(exposure.Key)) && before.GetPaths(exposure.Key)[^1] == exposure.Holder;
        bool isRestored = plan.Contents.GetValueOrDefault(exposure.Holder)?.Acl is not null;
        return !wasThere && !isRestored && !exposure.IsOverridden && !exposure.IsUncertain;
    }

    private async Task<List<Exposure>> FindAsync(ConfigurationSnapshot snapshot, IEnumerable<string> keys, CancellationToken cancellationToken)
    {
        (string Key, ZnodePath Holder)[] values =
            [.. from key in keys where !string.IsNullOrEmpty(snapshot.Values.GetValueOrDefault(key)) select (key, snapshot.GetPaths(key)[^1])];
        HashSet<string> sections = new(values.SelectMany(static value => SelfAndSections(value.Key)), StringComparer.OrdinalIgnoreCase);
        await tree.LoadAsync(sections.SelectMany(section => _znodes[section]).Concat(values.Select(static value => value.Holder)), cancellationToken);
        await kept.LoadAsync(sections.Where(section => !_znodes.Contains(section)).Select(TargetOf), cancellationToken);

        List<Exposure> exposures = [];
        foreach ((string key, ZnodePath holder) in values)
        {
            if (await FindAsync(key, holder, cancellationToken) is { } exposure)
                exposures.Add(exposure);
        }

        return exposures;
    }

    private async Task<Exposure?> FindAsync(string key, ZnodePath holder, CancellationToken cancellationToken)
    {
        ZnodePath root = plan.Before.Root;
        bool isOverridden = false;
        Exposure? uncertain = null;
        foreach (ZnodePath section in await GetSectionsAsync(key, cancellationToken))
        {
            // Another client has just deleted the section, so its readers are unknown.
            IReadOnlyList<Acl>? acl = await tree.GetStoredAsync(section, cancellationToken);
            if (acl is null && plan.Before.Znodes.ContainsKey(section))
                throw ConfigurationTransaction.Failure(ErrorCode.NoNode, section);
            if (acl is null || AclTree.IsOpen(acl))
                continue;

            // An additional reader of a single key is no exposure, unless its section hides values from the root's readers.
            bool applies = !isOverridden || await AclLookup.ExposesAsync(tree, root, section, cancellationToken);
            if (applies && await AclLookup.ExposesAsync(tree, holder, section, cancellationToken))
                return new(key, holder, section, isOverridden && holder.IsAtOrBelow(section));
            if (await NeedsUnconfirmedInheritanceAsync(holder, acl, cancellationToken))
                uncertain ??= new(key, holder, section, IsOverridden: false, IsUncertain: true);
            isOverridden |= !acl.ToHashSet().SetEquals(await tree.GetStoredAsync(root, cancellationToken) ?? Acl.Open);
        }

        return uncertain;
    }

    /// <summary>By default, a server neither passes ACLs on nor reports whether it does.</summary>
    private async Task<bool> NeedsUnconfirmedInheritanceAsync(ZnodePath holder, IReadOnlyList<Acl> section, CancellationToken cancellationToken) =>
        AclTree.IsOpen(await tree.GetStoredAsync(holder, cancellationToken) ?? Acl.Open)
        && AclLookup.Exposes(await tree.GetStoredAsync(plan.Before.Root, cancellationToken) ?? Acl.Open, section)
        && !await tree.ServersInheritAsync(cancellationToken);

    /// <summary>Returns the znodes with the ACLs of a key and its sections, nearest first.</summary>
    private async Task<List<ZnodePath>> GetSectionsAsync(string key, CancellationToken cancellationToken)
    {
        List<ZnodePath> znodes = [];
        foreach (string section in SelfAndSections(key))
        {
            if (_znodes.Contains(section))
                znodes.AddRange(_znodes[section]);
            else if (await kept.FindAsync(TargetOf(section), cancellationToken) is { } acl)
                znodes.Add(AssumeSection(section, acl));
        }

        return znodes;
    }

    private KeptAclTarget TargetOf(string section) => new(plan.Before.Root, section);

    /// <summary>Gives a removed section its kept ACL in the tree, and returns the section's path.</summary>
    private ZnodePath AssumeSection(string section, KeptAcl acl)
    {
        string relative = section.Replace(':', '/');
        ZnodePath path = plan.Before.Root / (ZnodePath.Violation($"/{relative}") is null ? relative : acl.Znode.Path.Name);
        tree.Assume(path, acl.Entries);
        return path;
    }

    /// <param name="Holder">The znode with the value.</param>
    /// <param name="IsOverridden">Whether an ACL inside the section, other than a copy of the root's, chose the additional readers.</param>
    /// <param name="IsUncertain">Whether the value is safe if the servers pass ACLs on, which they do not report.</param>
    private sealed record Exposure(string Key, ZnodePath Holder, ZnodePath Section, bool IsOverridden, bool IsUncertain = false)
    {
        public string Condition => IsUncertain ? ", unless the servers have coordination.inheritAcls=true (allow mntr to confirm that)" : "";

        public string Name => $"'{InstanceReport.Clean(Key)}'";

        public bool IsExtraKey => Holder.Name == ConfigurationKeys.ExtraKeysName;

        public string Remedy => IsExtraKey
            ? "A key that is not a valid znode name, such as one with '/', and a value that starts with a byte-order mark get no znode of their own. "
                + "Rename the key or remove the mark, or use a separate root for secrets."
            : "Give the section's ACL to all of its znodes, for example with 'coordination acl set --recursive'.";
    }
}
