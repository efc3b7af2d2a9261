using System.CommandLine;
using Coordination.Cli.Certificates;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Applications;

/// <summary>Protects the znodes that belong to no application: <c>/</c>, <c>/zookeeper</c> and <c>/apps</c>.</summary>
/// <param name="keepingAccess">The identities of existing clients that keep their access to <c>/</c>.</param>
internal sealed class SharedZnodes(Administration admin, IReadOnlyList<string> keepingAccess)
{
    /// <summary>All permissions except changing the ACL.</summary>
    public const Permissions ReadAndWrite = Permissions.All & ~Permissions.Admin;

    public static readonly ZnodePath SystemPath = new("/zookeeper");

    private AppsAdoption? _planned;

    /// <summary>How to adopt an <c>/apps</c> that the tool did not create, or null to refuse it.</summary>
    public AppsAdoption? Adoption { get; init; }

    private string[] InitialApplication => admin.IsOwn(Identity.Administrator) ? [Identity.InitialApplication] : [];

    public static Option<string[]> KeepAccessOption() => new("--keep-access")
    {
        Description = "An existing client that keeps its access to the znodes outside the applications. You can repeat it.",
        HelpName = "subject|file",
    };

    public static async Task WarnOfAccessAsync(
        Invocation call, Administration admin, RegisteredApplication application, CancellationToken cancellationToken)
    {
        ZnodeAcl acl = await admin.Client.GetAclAsync(ZnodePath.Root, cancellationToken);
        foreach (string identity in acl.Entries.Select(Identity.Of).Intersect(application.Identities, StringComparer.Ordinal))
            call.Output.Warning($"The ACL of / still admits {Identity.Describe(identity)}. If it no longer needs that, use 'coordination acl set /'.");
    }

    /// <summary>Checks that the znodes can be protected, and returns the consequences that the user must confirm.</summary>
    public async Task<List<string>> PlanAsync(CancellationToken cancellationToken)
    {
        ZnodeChildren top = await admin.Client.GetChildrenAsync(ZnodePath.Root, cancellationToken);
        if (top.Names.Contains(ApplicationRegistry.AppsPath.Name, StringComparer.Ordinal) && !await HasRegistryAsync(cancellationToken))
            _planned = Adoption ?? throw AppsAdoption.Refusal();
        List<string> consequences = _planned is null ? [] : await _planned.PlanAsync(cancellationToken);

        // Clients that only take locks leave no znodes behind, so an empty root may still be in use.
        IEnumerable<string> others = top.Names.Except([SystemPath.Name, ApplicationRegistry.AppsPath.Name], StringComparer.Ordinal);
        string[] used = [.. others.Order(StringComparer.Ordinal).Select(static name => $"/{name}")];
        bool isUnused = used.Length == 0 && top.Stat.Cversion <= 0;
        IReadOnlyList<Acl> acl = await ReadRootAclAsync(cancellationToken);
        if (isUnused || !acl.Any(AclEditor.LetsEveryoneWrite))
            return consequences;

        IEnumerable<string> named = admin.Own.Concat(acl).Where(static entry => !AclEditor.IsWorld(entry)).Select(Identity.Of);
        return
        [
            $"This closes /, which clients have used. Only {Identity.Describe([.. named, .. InitialApplication, .. keepingAccess])} can then use "
            + $"the znodes that have no ACL of their own{(used.Length > 0 ? $" ({ZnodeOptions.Some(used)})" : "")}. Every other client loses "
            + "access at once, also with a certificate that you made yourself. Name each such client with --keep-access.",
            .. consequences,
        ];
    }

    public async Task ApplyAsync(CancellationToken cancellationToken)
    {
        bool isOpen = (await ReadRootAclAsync(cancellationToken)).Any(AclEditor.LetsEveryoneWrite);
        IEnumerable<string> clients = isOpen ? InitialApplication.Concat(keepingAccess) : keepingAccess;
        await admin.Acls.ProtectAsync(SystemPath, [.. admin.Own, .. Acl.ReadOnly], cancellationToken);
        await admin.Acls.ProtectAsync(QuotaStore.Root, admin.RecordAcl, cancellationToken);
        await admin.Acls.ProtectAsync(
            ZnodePath.Root,
            [.. admin.Own, .. clients.Select(static client => Identity.Grant(client, Permissions.All)), .. admin.Roster.GrantPeople(ReadAndWrite)],
            cancellationToken);

        if (_planned is not null)
            await _planned.ApplyAsync(cancellationToken);

        // One transaction, because /apps without the registry counts as another program's.
        if (!await HasRegistryAsync(cancellationToken))
        {
            var options = new CreateOptions { Acl = admin.RecordAcl };
            await Administration.CommitAsync(
                admin.Client.BeginTransaction().Create(ApplicationRegistry.AppsPath, default, options)
                    .Create(ApplicationRegistry.RegistryPath, default, options),
                cancellationToken);
        }

        await admin.Acls.ProtectAsync(ApplicationRegistry.AppsPath, admin.RecordAcl, cancellationToken);
        await admin.Acls.ProtectAsync(ApplicationRegistry.RegistryPath, admin.RecordAcl, cancellationToken);
        await admin.Acls.ProtectAsync(ApplicationRegistry.ServicesPath, [.. admin.Own, .. Acl.ReadOnly], cancellationToken);
        await CertificateLedger.ProtectAsync(admin, cancellationToken);
    }

    /// <summary>Whether the ACL of <c>/</c> names the identity, or is about to.</summary>
    public async Task<bool> AdmitsAsync(string identity, CancellationToken cancellationToken) =>
        (await ReadRootAclAsync(cancellationToken)).Select(Identity.Of).Concat(keepingAccess).Contains(identity, StringComparer.Ordinal);

    private async Task<IReadOnlyList<Acl>> ReadRootAclAsync(CancellationToken cancellationToken) =>
        (await admin.Client.GetAclAsync(ZnodePath.Root, cancellationToken)).Entries;

    private async Task<bool> HasRegistryAsync(CancellationToken cancellationToken) =>
        await admin.Client.ExistsAsync(ApplicationRegistry.RegistryPath, cancellationToken) is not null;
}
