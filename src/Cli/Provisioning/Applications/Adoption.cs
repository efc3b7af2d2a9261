using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Applications;

/// <summary>The changes that make an existing subtree the root of an application.</summary>
internal sealed class Adoption
{
    private readonly Administration _admin;
    private readonly ZnodePath _root;
    private readonly IReadOnlyList<Acl> _grants;
    private readonly IReadOnlyList<Acl> _before;
    private readonly string[] _admitted;
    private readonly List<WalkedZnode> _creators = [];
    private readonly List<WalkedZnode> _custom = [];

    private Adoption(Administration admin, List<WalkedZnode> tree, IReadOnlyList<Acl> grants, IReadOnlyList<Acl> before)
    {
        (_admin, _root, _grants, _before) = (admin, tree[0].Path, grants, before);
        _admitted = [.. Close(tree[0].Acl).Where(static entry => entry.Permissions != Permissions.None).Select(Identity.Of)];

        // Under a custom ACL, a znode that is reset would inherit that ACL instead of the root's.
        HashSet<ZnodePath> underCustom = [];
        foreach (WalkedZnode znode in tree.Skip(1).Where(static znode => !HoldsOldValues(znode.Path)))
        {
            bool isOpen = AclTree.IsOpen(znode.Acl);
            bool isCustom = underCustom.Contains(znode.Path.Parent) || !(isOpen || IsCreatorAcl(znode.Acl));
            if (isCustom)
                underCustom.Add(znode.Path);
            if (!isOpen)
                (isCustom ? _custom : _creators).Add(znode);
        }
    }

    public bool CanReset => _creators.Count > 0;

    public IEnumerable<ZnodePath> Resettable => _creators.Select(static znode => znode.Path);

    public string RootChange =>
        $"{_root} already exists. It will admit {Identity.Describe(_admitted)}. {DescribeLosers(_before)} To keep a client, pass --share-with. "
        + "Configuration revisions that have more readers than their keys are purged.";

    public string ResetChange =>
        $"Resetting the creator's ACL of {Describe(_creators)} opens them to {Identity.Describe(_admitted)}. "
        + DescribeLosers(_creators.SelectMany(static znode => znode.Acl));

    /// <summary>Reads the subtree. Returns null if the root does not exist.</summary>
    public static async Task<Adoption?> PlanAsync(Administration admin, ZnodePath root, IReadOnlyList<Acl> grants, CancellationToken cancellationToken)
    {
        List<WalkedZnode> tree = await DelegatedRoots.ReadTreeAsync(admin, root, cancellationToken);
        if (tree.Count == 0)
            return null;
        if (tree[0].IsEphemeral)
            throw CliException.Usage($"{root} is ephemeral, so it cannot be the root of an application.");

        return new(admin, tree, grants, (await new AclTree(admin.Client).FindAsync(root, cancellationToken)).Entries);
    }

    public Task CloseRootAsync(CancellationToken cancellationToken) => _admin.Acls.ChangeAsync(_root, Close, cancellationToken);

    public async Task ResetAsync(CancellationToken cancellationToken) => await SubtreeWalker
        .PipelineAsync(_creators, znode => _admin.Acls.ChangeAsync(znode.Path, acl => acl.SequenceEqual(znode.Acl) ? Acl.Open : acl, cancellationToken))
        .CountAsync(cancellationToken);

    public IEnumerable<string> Warnings(bool wasReset)
    {
        if (CanReset && !wasReset)
            yield return $"The creator's ACL stays on {Describe(_creators)}, so the root's ACL does not apply there. To change that, pass --reset-acls.";
        if (_custom.Count > 0)
            yield return $"A custom ACL stays on {Describe(_custom)}, so the root's ACL does not apply there. Check them with 'coordination acl'.";
    }

    // The children of a revision keep their ACL, because the key that an old value came from may be deleted or more restricted by now.
    private static bool HoldsOldValues(ZnodePath path) => path.Value.Split('/') is [.., RolloutPaths.History, _, _, _];

    private static string Describe(List<WalkedZnode> znodes) =>
        $"{Formats.Count(znodes.Count, "znode")} ({ZnodeOptions.Some([.. znodes.Select(static znode => znode.Path.Value)])})";

    /// <summary>Whether <c>DefaultAccess</c> can have produced the ACL. The entries of a removed application have no permissions.</summary>
    private bool IsCreatorAcl(IReadOnlyList<Acl> acl)
    {
        Acl[] owners = [.. acl.Except(Acl.ReadOnly)];
        bool isOneClient = owners.Length > 0 && owners.DistinctBy(static entry => entry.Scheme, StringComparer.Ordinal).Count() == owners.Length;
        return isOneClient
            && owners.All(static entry => entry is { Scheme: "x509" or "digest" or "sasl", Permissions: Permissions.All or Permissions.None })
            && !owners.Any(entry => _admin.IsOwn(Identity.Of(entry)));
    }

    private Acl[] Close(IReadOnlyList<Acl> acl) => AclEditor.Merge([.. acl.Where(static entry => !AclEditor.IsWorld(entry)), .. _grants]);

    private string DescribeLosers(IEnumerable<Acl> entries)
    {
        IEnumerable<string> holders = entries.Where(static entry => entry.Permissions != Permissions.None).Select(Identity.Of);
        return Identity.Describe(holders.Except(_admitted, StringComparer.Ordinal)) is [_, ..] losers
            ? $"These lose access: {losers}."
            : "No client loses access.";
    }
}
