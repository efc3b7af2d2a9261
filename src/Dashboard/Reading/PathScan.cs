using System.Collections.Immutable;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Dashboard;

/// <summary>Scans a subtree and collects the paths, but not the values, of the matching znodes.</summary>
/// <param name="match">Selects the matches from a batch of znodes whose data has not been read.</param>
/// <param name="limit">The number of matches at which the scan stops.</param>
internal sealed class PathScan(
    ZnodeReader reader, ZnodePath root, Func<List<Znode>, CancellationToken, IAsyncEnumerable<Znode>> match, int limit)
    : Scan<ZnodePath>(reader.Client)
{
    protected override Task RunAsync(CancellationToken cancellationToken) =>
        RunPassesAsync(PassAsync, TimeSpan.FromSeconds(1), whilePaused: null, cancellationToken);

    private async Task PassAsync(CancellationToken cancellationToken)
    {
        ImmutableSortedSet<ZnodePath>.Builder found = ImmutableSortedSet.CreateBuilder<ZnodePath>();
        var walk = new TreeWalk(reader, root);
        bool isTruncated = false;
        await foreach (List<Znode> batch in walk.RunAsync(cancellationToken))
        {
            await foreach (Znode znode in match(batch, cancellationToken))
            {
                isTruncated = found.Count == limit;
                if (!isTruncated)
                    found.Add(znode.Path);
            }

            if (isTruncated)
                break;
            if (!IsComplete)
                Publish(new(found.ToImmutable(), walk.Visited, walk.Skipped, IsComplete: false, IsTruncated: false));
        }

        Publish(new(found.ToImmutable(), walk.Visited, walk.Skipped, IsComplete: true, isTruncated));
    }
}
