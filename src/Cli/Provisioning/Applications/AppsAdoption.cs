using System.CommandLine;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Applications;

/// <summary>Takes over an <c>/apps</c> that has no registry, for example because an application started before it was added.</summary>
/// <param name="root">The root of the application that is being added, which has an <see cref="Adoption"/> of its own.</param>
internal sealed class AppsAdoption(Administration admin, ZnodePath root)
{
    private const string Flag = "--adopt-apps";

    private static ZnodePath Apps => ApplicationRegistry.AppsPath;

    public static Option<bool> Option() => ZnodeOptions.Flag(Flag, "Adopt /apps if a client has created it before the first 'app add'.");

    public static CliException Refusal() => new(
        ExitCodes.Conflict,
        $"{Apps} exists, but 'coordination app add' did not create it. An application that starts before it is added creates that znode. "
        + $"To adopt it with its data, run 'coordination app add NAME {Flag}'. Nothing was changed.");

    /// <summary>Returns the consequences that the user must confirm.</summary>
    public async Task<List<string>> PlanAsync(CancellationToken cancellationToken)
    {
        (WalkedZnode apps, string[] inheriting) = await ReadAsync(cancellationToken);
        if (apps.IsEphemeral)
            throw new CliException(ExitCodes.Conflict, $"{Apps} is ephemeral, so it cannot be adopted. Stop the client that owns it. Nothing was changed.");

        List<string> consequences =
        [
            $"This adopts {Apps} and keeps its data. Only the administrator can then create or delete its children, and only an application "
            + "that you have added can register a new service.",
        ];
        if (AclTree.IsOpen(apps.Acl) && inheriting.Length > 0)
        {
            consequences.Add(
                $"Running clients lose access to {ZnodeOptions.Some(inheriting)}, even with --keep-access. Add each as an application next, "
                + "or first give it an ACL with 'coordination acl set'.");
        }

        return consequences;
    }

    public async Task ApplyAsync(CancellationToken cancellationToken)
    {
        Acl[] closed = AclEditor.Merge(admin.RecordAcl);
        (WalkedZnode apps, string[] inheriting) = await ReadAsync(cancellationToken);

        // A subtree that the old ACL protects keeps that ACL, so that it gains and loses no client.
        if (!apps.Acl.SequenceEqual(closed))
        {
            foreach (string child in inheriting)
                await admin.Acls.ChangeAsync(child, acl => AclTree.IsOpen(acl) ? apps.Acl : acl, cancellationToken);
        }

        // No old entry may stay, because it would let its holder delete the registry, or a root or a service of another application.
        await admin.Acls.ChangeAsync(Apps, _ => closed, cancellationToken);
        await admin.Acls.ChangeAsync(ApplicationRegistry.ServicesPath, _ => [.. admin.Own, .. Acl.ReadOnly], cancellationToken);

        // The registry comes last, because it marks the adoption as complete.
        await Administration.CommitAsync(
            admin.Client.BeginTransaction().Create(ApplicationRegistry.RegistryPath, default, new() { Acl = closed }), cancellationToken);
    }

    /// <summary>Returns <c>/apps</c>, and the paths of the other programs' children that have no ACL of their own.</summary>
    private async Task<(WalkedZnode Apps, string[] Inheriting)> ReadAsync(CancellationToken cancellationToken)
    {
        WalkOptions options = new() { ReadAcl = true, MaxDepth = 1, Skip = path => path == root || path == ApplicationRegistry.ServicesPath };
        List<WalkedZnode> znodes = await SubtreeWalker.WalkAsync(admin.Client, Apps, options, cancellationToken).ToListAsync(cancellationToken);
        return (znodes[0], [.. znodes.Skip(1).Where(static znode => AclTree.IsOpen(znode.Acl)).Select(static znode => znode.Path.Value)]);
    }
}
