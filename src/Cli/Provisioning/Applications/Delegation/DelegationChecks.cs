using Coordination.Client;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;

namespace Coordination.Cli.Applications;

/// <summary>The checks of <c>doctor</c> for the roots that have editors. Only the administrator can read all that they need.</summary>
internal static class DelegationChecks
{
    public static async Task<Finding[]> RunAsync(ICoordinationClient client, CancellationToken cancellationToken)
    {
        ICoordinationClient server = client.WithoutChroot().Client;
        List<DelegatedRoot> roots = await DelegatedRoots.TryReadAsync(server, cancellationToken);
        if (roots is [] || !await Administration.IsSuperuserAsync(server, cancellationToken))
            return [];

        Roster roster = await Roster.ReadAsync(server, cancellationToken);
        List<Finding?> findings = [];
        foreach (DelegatedRoot root in roots)
        {
            findings.Add(await CheckCopiesAsync(server, roster, root, cancellationToken));
            findings.Add(await CheckKeysAsync(server, roster, root, cancellationToken));
        }

        return [.. findings.OfType<Finding>()];
    }

    /// <summary>A copy misses the changes by other programs, by other users and by the tool of 0.11.0.</summary>
    private static async Task<Finding?> CheckCopiesAsync(ICoordinationClient server, Roster roster, DelegatedRoot root, CancellationToken cancellationToken)
    {
        CopiedAcl own = await CopiedAcl.ReadAsync(server, root.Path, root.GrantEditors(roster, root.Path), root.RootCopy, cancellationToken);
        CopiedAcl reports = await CopiedAcl.ReadAsync(server, root.Reports, root.GrantEditors(roster, root.Reports), root.ReportsCopy, cancellationToken);
        string[] identities = [.. own.Outdated.Union(reports.Outdated, StringComparer.Ordinal)];
        return identities is [] ? null : new(Severity.Warning, "copied-acl",
            $"The ACL of {root.Path} or of its reports has missed a change of access for {ZnodeOptions.Some(identities)}.",
            "To update it, repeat an editor's 'coordination cert issue' command, or run 'coordination app add' with the application's name.");
    }

    /// <summary>A running instance cannot report such a key, because the servers send it no event for a znode that it may not read.</summary>
    private static async Task<Finding?> CheckKeysAsync(ICoordinationClient server, Roster roster, DelegatedRoot root, CancellationToken cancellationToken)
    {
        if (roster.Applications.FirstOrDefault(each => each.Root.Value == root.Chroot) is not { } application)
            return null;

        string[] keys = new OwnAcls(await new AclEditor(server).ReadTreeAsync(root.Path, cancellationToken)).FindUnreadable(application.Identities);
        return keys is [] ? null : new(Severity.Error, "unreadable-key",
            $"The application '{application.Name}' may not read {ZnodeOptions.Some(keys)}, so a new instance cannot load {root.Path}.",
            "To let a key inherit its ACL again, run 'coordination acl set PATH world:anyone:cdrwa'. Then set the key again, so that running instances read it.")
        {
            Paths = keys,
        };
    }
}
