using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Settings;

/// <summary>Refuses to replace a section if a value could leave the ACL that protects it.</summary>
internal static class SectionAcls
{
    public static async Task CheckAsync(ICoordinationClient client, SettingSection section, ConfigurationPlan plan, CancellationToken cancellationToken)
    {
        HashSet<ZnodePath> kept = [.. plan.After.Znodes.Select(static znode => znode.Path)];
        string[] outsiders = [.. section.Values.Keys.Where(key => !string.IsNullOrEmpty(section.Values[key]) && !HasOwnZnode(plan, key))];
        foreach (ZnodePath path in plan.Before.Snapshot.Znodes.Select(static znode => znode.Path).Where(path => path != plan.Before.Root))
        {
            if (plan.Before.Snapshot.GetKey(path) is { } key && RiskFor(path, key) is { } risk && await HasOwnAclAsync(client, path, cancellationToken))
                throw new CliException(ExitCodes.Conflict, $"{path} has its own ACL, and {risk} Nothing was changed.");
        }

        string? RiskFor(ZnodePath path, string key)
        {
            if (Array.Find(outsiders, other => SettingKeys.IsAtOrUnder(other, key)) is { } outsider)
                return $"'{outsider}' would be stored outside it, because that key cannot be a znode. Rename the key.";
            if (!SettingKeys.IsAtOrUnder(key, section.Key))
                return null;
            if (!kept.Contains(path))
                return "this change would delete it, so a later value would be unprotected. If you mean that, use 'config rm' first.";

            bool isInList = key[section.Key.Length..].Split(':').Any(static name => name.Length > 0 && name.All(char.IsAsciiDigit));
            return isInList ? "its value could move to another element of the list. Give the whole list that ACL, or set single keys." : null;
        }
    }

    private static bool HasOwnZnode(ConfigurationPlan plan, string key) =>
        plan.After.GetPaths(key).Any(path => string.Equals(plan.After.GetKey(path), key, StringComparison.OrdinalIgnoreCase));

    private static async Task<bool> HasOwnAclAsync(ICoordinationClient client, ZnodePath path, CancellationToken cancellationToken)
    {
        HashSet<Acl> own = [.. (await client.GetAclAsync(path, cancellationToken)).Entries];
        return !own.SetEquals(Acl.Open) && !own.SetEquals((await client.GetAclAsync(path.Parent, cancellationToken)).Entries);
    }
}
