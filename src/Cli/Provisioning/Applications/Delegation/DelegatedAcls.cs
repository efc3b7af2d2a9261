using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Applications;

/// <summary>The ACLs of one delegated root and its reports. An ACL replaces the inherited one, so each is a copy of that, with the editors added.</summary>
/// <remarks>
/// The reports' ACL also shows what was copied last, because both copies miss the same grants and lose the same entries. A root whose ACL
/// differs from it was changed by an operator, and must not get more readers.
/// </remarks>
internal sealed class DelegatedAcls(Administration admin, DelegatedRoot root, IReadOnlyList<Acl>? current, IReadOnlyList<Acl> inherited, IReadOnlyList<Acl>? copied)
{
    public bool HasEditors => root.GrantEditors(admin.Roster, root.Path) is not [];

    /// <summary>Whether the root gets the grants of its ancestors.</summary>
    public bool Follows => current is null || AclTree.IsOpen(current) || (root.HasCopy && IsCopy(current));

    public static async Task<DelegatedAcls> ReadAsync(Administration admin, DelegatedRoot root, CancellationToken cancellationToken)
    {
        var tree = new AclTree(admin.Client);
        IReadOnlyList<Acl>? current = await tree.GetStoredAsync(root.Path, cancellationToken);
        EffectiveAcl inherited = await tree.FindAsync(root.Path.Parent, cancellationToken);
        return new(admin, root, current, inherited.Entries, await tree.GetStoredAsync(root.Reports, cancellationToken));
    }

    /// <summary>Changes the reports' ACL last, so that the older copies are still recognized after an interruption.</summary>
    public async Task ApplyAsync(CancellationToken cancellationToken)
    {
        var history = new DelegatedHistory(admin, root.Path);
        IReadOnlyList<Acl> wanted = CopyFor(root.Path, inherited);
        if (Follows)
            await admin.Acls.ChangeAsync(root.Path, acl => AclTree.IsOpen(acl) || IsCopy(acl) ? wanted : acl, cancellationToken);
        else
            await admin.Acls.GrantAsync(root.Path, root.GrantEditors(admin.Roster, root.Path), cancellationToken);

        bool isInUse = HasEditors && current is not null;
        if (isInUse)
            await history.MoveInsideAsync(cancellationToken);
        if (Follows)
            await history.UpdateOldDocumentsAsync(acl => AclTree.IsOpen(acl) || IsCopy(acl) ? wanted : acl, cancellationToken);

        IReadOnlyList<Acl> reports = CopyFor(root.Reports, (await new AclTree(admin.Client).FindAsync(root.Reports.Parent, cancellationToken)).Entries);
        if (isInUse)
            await new ReportDirectory(admin, root).MakePersistentAsync(reports, cancellationToken);
        await admin.Acls.ChangeAsync(root.Reports, _ => reports, cancellationToken);
    }

    private IReadOnlyList<Acl> CopyFor(ZnodePath znode, IReadOnlyList<Acl> above) =>
        HasEditors ? AclEditor.Merge([.. above, .. root.GrantEditors(admin.Roster, znode)]) : Acl.Open;

    private bool IsCopy(IReadOnlyList<Acl> acl)
    {
        HashSet<Acl> entries = WithoutEditors(acl);
        return entries.SetEquals(WithoutEditors(inherited)) || (copied is not null && entries.SetEquals(WithoutEditors(copied)));
    }

    private HashSet<Acl> WithoutEditors(IReadOnlyList<Acl> acl) =>
        [.. acl.Where(entry => !admin.Roster.People.Any(person => person.ConfigRoot is not null && person.Identity == Identity.Of(entry)))];
}
