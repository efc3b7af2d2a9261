using Coordination.Cli.Applications;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Ensembles;

/// <summary>The checks of <c>doctor</c> for the ACLs that keep applications apart, and for the members that must enforce them.</summary>
internal sealed class ProtectionChecks(ICoordinationClient client, EnsembleStatus status, ApplicationSurvey registry)
{
    /// <summary>The identity in the folder <c>app</c> that <c>init</c> writes.</summary>
    private const string SharedIdentity = "x509:CN=app";
    private const int MaxSubtrees = 30;

    private readonly AclTree _acls = new(client);
    private readonly string[] _notInheriting = ServerFeature.InheritedAcls.NotEnforcing(status);

    public bool AllInherit => ServerFeature.InheritedAcls.IsConfirmed(status);

    /// <summary>Whether a server has answered without confirming inherited ACLs. After a failed request, both properties can be false.</summary>
    private bool SomeDoNotInherit => _notInheriting.Length > 0;

    public IEnumerable<Finding> Inheritance(List<(ZnodePath Path, ZnodePath Ancestor)> exposed)
    {
        bool isReliedOn = exposed.Count > 0 || registry.Applications.Count > 0
            || status.Servers.Any(static server => ServerChecks.Metric(server, "inherit_acls") == 1);
        if (isReliedOn && ServerFeature.InheritedAcls.Unknown(status, "inherited-acls") is { } unknown)
            yield return unknown;
        if (isReliedOn && SomeDoNotInherit)
        {
            yield return new(Severity.Warning, "inherited-acls",
                $"Inherited ACLs are not enforced, or not reported, by {string.Join(", ", _notInheriting)}. "
                + "Without them, every client can read and change a znode that has the open ACL.",
                ServerFeature.InheritedAcls.Advice);
        }

        ILookup<ZnodePath, string> subtrees =
            (SomeDoNotInherit ? exposed : []).ToLookup(static znode => znode.Ancestor, static znode => znode.Path.Value);
        foreach (IGrouping<ZnodePath, string> subtree in subtrees.Take(MaxSubtrees))
            yield return Exposed($"The ACL of {subtree.Key} does", [.. subtree]);
        if (subtrees.Count > MaxSubtrees)
            yield return Exposed("Other ACLs do", [.. subtrees.Skip(MaxSubtrees).SelectMany(static subtree => subtree)]);

        if (registry.Applications.Count > 0 && MemberReports.NotAsked(status).Any())
        {
            yield return new(Severity.Warning, "inherited-acls", "A member that was not asked may expose the applications' znodes.",
                "Name every member in --server or the context.");
        }
    }

    public async Task<List<Finding>> RootsAsync(CancellationToken cancellationToken)
    {
        List<Finding> findings = [.. registry.Damaged.Select(static path => new Finding(
            Severity.Warning, "applications", $"The application record {path} is damaged.", "Delete it, and add the application again."))];
        await _acls.LoadAsync(registry.Applications.Select(static application => application.Root), cancellationToken);
        foreach (RegisteredApplication application in registry.Applications)
        {
            if (RootProblem(await _acls.GetStoredAsync(application.Root, cancellationToken)) is { } problem)
            {
                findings.Add(new(Severity.Warning, "applications", $"The root of {application.Name}, {application.Root}, {problem}.",
                    "Run 'coordination app add' for it again."));
            }
        }

        return findings;
    }

    public async Task<Finding[]> QuotasAsync(List<StoredQuota> quotas, CancellationToken cancellationToken)
    {
        string[] names = [QuotaStore.LimitsName, QuotaStore.UsageName];
        await _acls.LoadAsync(from quota in quotas from name in names select QuotaFolder(quota.Path) / name, cancellationToken);
        List<string> unprotected = [];
        foreach (ZnodePath path in quotas.Select(static quota => quota.Path))
        {
            ZnodePath folder = QuotaFolder(path);
            if (await ApplicationMayAsync(Permissions.Delete, folder, cancellationToken)
                || await ApplicationMayAsync(Permissions.Write, folder / QuotaStore.LimitsName, cancellationToken)
                || await ApplicationMayAsync(Permissions.Write, folder / QuotaStore.UsageName, cancellationToken))
            {
                unprotected.Add(path.Value);
            }
        }

        return unprotected.Count == 0 ? [] :
        [
            new(Severity.Warning, "quota-acl", $"An application can change or delete these quotas: {ZnodeOptions.Some(unprotected)}.",
                "Let only the administrator change /zookeeper/quota and the znodes under it, with 'coordination acl set'."),
        ];
    }

    private static Finding Exposed(string subject, string[] paths) => new(
        Severity.Warning, "exposed-znodes", $"{subject} not protect these open znodes: {ZnodeOptions.Some(paths)}.",
        "Enforce inherited ACLs, or give each znode an ACL with 'coordination acl set'. --json lists them all.")
    {
        Paths = paths,
    };

    /// <summary>An unreadable root has no entries, and no problem here, because the walk reports it.</summary>
    private static string? RootProblem(IReadOnlyList<Acl>? acl) => acl switch
    {
        null => "does not exist",
        _ when acl.Any(static entry => entry.Scheme == "world") => "has world:anyone in its ACL",
        _ => null,
    };

    private static ZnodePath QuotaFolder(ZnodePath path) => ApplicationMap.Join("/zookeeper/quota", path);

    private async Task<bool> ApplicationMayAsync(Permissions permission, ZnodePath path, CancellationToken cancellationToken)
    {
        if (await _acls.GetStoredAsync(path, cancellationToken) is null)
            return false;

        EffectiveAcl acl = await _acls.FindAsync(path, cancellationToken);
        if (acl.Owner != path && SomeDoNotInherit)
            return true;

        // With the admin permission, a client can grant itself any other.
        Permissions sufficient = permission | Permissions.Admin;
        return acl.Entries.Any(entry => (entry.Permissions & sufficient) != Permissions.None && IsApplication($"{entry.Scheme}:{entry.Id}"));
    }

    private bool IsApplication(string identity) => identity is "world:anyone" or SharedIdentity
        || registry.Applications.Any(application => application.Identities.Contains(identity, StringComparer.Ordinal));
}
