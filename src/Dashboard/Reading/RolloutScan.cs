using System.Collections.Immutable;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;

namespace Coordination.Dashboard;

/// <summary>
/// Tracks which application instances have applied each configuration whose root is at, above or under a path. Each pass reads every root's
/// whole subtree, so passes are less frequent for large configurations.
/// </summary>
internal sealed class RolloutScan(ICoordinationClient client, ZnodePath path, ApplicationScans applications) : Scan<RootStatus>(client)
{
    private const int MaxRoots = 1000;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly Comparer<RootStatus> ByRoot = Comparer<RootStatus>.Create(static (x, y) => x.Root.CompareTo(y.Root));

    private readonly ICoordinationClient _client = client;

    /// <summary>Keeps the scan for chroots in use. After a long pause, it would otherwise start over and never complete.</summary>
    protected override Task RunAsync(CancellationToken cancellationToken) =>
        RunPassesAsync(PassAsync, Interval, whilePaused: () => applications.Under(path), cancellationToken);

    private async Task PassAsync(CancellationToken cancellationToken)
    {
        ScanState<ZnodePath> chroots = await applications.Under(path).GetAsync(cancellationToken)
            ?? new([path], Visited: 0, SkippedZnodes.None, IsComplete: false, IsTruncated: false);
        SortedSet<ZnodePath> roots = await RootStatus.FindRootsAsync(_client, chroots.Items, cancellationToken);
        ImmutableSortedSet<RootStatus>.Builder found = ImmutableSortedSet.CreateBuilder<RootStatus>(ByRoot);
        foreach (ZnodePath root in roots.Take(MaxRoots))
        {
            RootStatus status = await RootStatus.ReadAsync(root, () => ConfigurationRollout.GetInstancesAsync(_client, root, cancellationToken));
            if (status.Instances.Count > 0 || status.Problem is not null)
                found.Add(status);
        }

        Publish(new(found.ToImmutable(), roots.Count, chroots.Skipped, chroots.IsComplete, chroots.IsTruncated || roots.Count > MaxRoots));
    }
}
