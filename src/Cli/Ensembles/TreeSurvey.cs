using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Ensembles;

/// <summary>The one walk of <c>doctor</c> through the tree, and what its checks need from it. The walk reads no values.</summary>
internal sealed class TreeSurvey(ICoordinationClient client)
{
    /// <summary>For each znode at or under an ACL other than the open one, the nearest znode with such an ACL.</summary>
    private readonly Dictionary<ZnodePath, ZnodePath> _governors = [];
    private readonly AclTree _acls = new(client);
    private readonly List<string> _denied = [];
    private readonly List<string> _unfinished = [];

    public ApplicationMap Map { get; } = new(client, ScheduledJobOptions.DefaultBasePath);

    /// <summary>The znodes with a large value or many children.</summary>
    public List<WalkedZnode> Large { get; } = [];

    /// <summary>The znodes of locks and elections, without their values.</summary>
    public List<Znode> Contenders { get; } = [];

    /// <summary>The queues that have attempt records.</summary>
    public SortedSet<ZnodePath> Queues { get; } = [];

    /// <summary>The znodes that have the open ACL under an ancestor with another ACL. Empty unless the walk reads ACLs.</summary>
    public List<(ZnodePath Path, ZnodePath Ancestor)> OpenUnderProtected { get; } = [];

    /// <summary>Walks from <c>/</c> and from each known chroot, which may be readable although its parent is not.</summary>
    public async Task WalkAsync(IEnumerable<ZnodePath> chroots, WalkOptions options, ProgressLine progress, CancellationToken cancellationToken)
    {
        SortedSet<ZnodePath> unreached = [ZnodePath.Root, .. chroots];
        while (unreached.Count > 0)
        {
            ZnodePath root = unreached.Min;
            unreached.Remove(root);
            Map.AddChroot(root);
            if (options.ReadAcl && !root.IsRoot && await _acls.FindAsync(root.Parent, cancellationToken) is { IsOpen: false } above)
                _governors[root.Parent] = above.Owner;

            // Leave out the other chroots, so that a large application cannot use up their limit.
            await WalkOneAsync(root, options with { Skip = unreached.Contains }, progress, cancellationToken);
        }
    }

    public IEnumerable<Finding> Gaps()
    {
        if (_unfinished.Count > 0)
        {
            yield return new(Severity.Note, "skipped", $"Only some of the znodes under {ZnodeOptions.Some(_unfinished)} were checked.",
                "Raise --max-znodes to check more.");
        }

        if (_denied.Count > 0)
        {
            yield return new(Severity.Note, "skipped",
                $"This identity may not read {Formats.Count(_denied.Count, "subtree")}: {ZnodeOptions.Some(_denied)}.",
                "To check everything, run the command as the administrator.");
        }
    }

    private async Task WalkOneAsync(ZnodePath root, WalkOptions options, ProgressLine progress, CancellationToken cancellationToken)
    {
        bool isUnfinished = false;
        try
        {
            await foreach (WalkedZnode znode in SubtreeWalker.WalkAsync(client, root, options, cancellationToken))
            {
                isUnfinished |= znode.ReachedLimit;
                if (!znode.IsReadable)
                    _denied.Add(znode.Path.Value);
                if (ZnodeChecks.IsLarge(znode.Stat))
                    Large.Add(znode);
                if (QueueRecognition.IsRelevant(znode.Path, znode.Stat))
                    Contenders.Add(new(znode.Path, znode.Data, znode.Stat));
                if (znode.Stat.NumChildren > 0 && !ApplicationMap.IsSystem(znode.Path) && QueueSearch.QueueOfAttempts(znode.Path) is { } queue)
                    Queues.Add(queue);
                if (options.ReadAcl)
                    TrackAcl(znode);
                await Map.VisitAsync(znode.Path, cancellationToken);
                progress.Advance();
            }
        }
        catch (ZnodeNotFoundException)
        {
            // A chroot does not exist until its first write. ProtectionChecks reports a registered root that is missing.
        }

        if (isUnfinished)
            _unfinished.Add(root.Value);
    }

    private void TrackAcl(WalkedZnode znode)
    {
        if (!AclTree.IsOpen(znode.Acl))
        {
            _governors[znode.Path] = znode.Path;
        }
        else if (!znode.Path.IsRoot && _governors.TryGetValue(znode.Path.Parent, out ZnodePath ancestor))
        {
            _governors[znode.Path] = ancestor;
            OpenUnderProtected.Add((znode.Path, ancestor));
        }
    }
}
