using System.Runtime.CompilerServices;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Dashboard;

/// <summary>
/// One pass over a subtree's metadata. Parents with few children are listed first, so a huge list does not delay the rest.
/// </summary>
internal sealed class TreeWalk(ZnodeReader reader, ZnodePath root, int limit = int.MaxValue)
{
    private const int NamesPerRound = 1024;

    private readonly PriorityQueue<ZnodePath, int> _parents = new();
    private int _remaining = limit - 1;

    public int Visited { get; private set; }

    /// <summary>The number of znodes that could not be read or listed.</summary>
    public int Skipped { get; private set; }

    /// <summary>Whether the walk ended because the next parent's children would have exceeded the limit of visited znodes.</summary>
    public bool IsTruncated { get; private set; }

    /// <summary>The parent of the last znode in the current batch. More of its children may follow in the next batch.</summary>
    public ZnodePath? Unfinished { get; private set; }

    /// <summary>Returns the znodes in batches, without their data.</summary>
    public async IAsyncEnumerable<List<Znode>> RunAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        yield return await VisitAsync([root], cancellationToken);
        while (_parents.TryPeek(out _, out int fewest) && fewest <= _remaining)
        {
            List<(ZnodePath Parent, Task<IReadOnlyList<string>?> Names)> round = [];
            for (int names = 0; round.Count < ZnodeReader.BatchSize && _parents.TryPeek(out ZnodePath parent, out int children); names += children)
            {
                if ((round.Count > 0 && names + children > NamesPerRound) || children > _remaining)
                    break;
                _remaining -= children;
                round.Add((_parents.Dequeue(), reader.ListAsync(parent, children, cancellationToken)));
            }

            IReadOnlyList<string>?[] lists = await Task.WhenAll(round.Select(static listing => listing.Names));
            Skipped += lists.Count(static names => names is null);
            IEnumerable<ZnodePath> paths = round.SelectMany((listing, i) => Children(listing.Parent, lists[i] ?? []));
            foreach (ZnodePath[] batch in paths.Chunk(ZnodeReader.BatchSize))
            {
                Unfinished = batch[^1].Parent;
                yield return await VisitAsync(batch, cancellationToken);
            }
        }

        Unfinished = null;
        IsTruncated = _parents.Count > 0;
    }

    /// <summary>Returns the children's paths. It skips names that another server implementation allows but this client rejects.</summary>
    public static IEnumerable<ZnodePath> Children(ZnodePath parent, IEnumerable<string> names)
    {
        string prefix = parent.IsRoot ? "/" : parent.Value + "/";
        foreach (string name in names)
        {
            if (ZnodePath.TryParse(prefix + name, provider: null, out ZnodePath path))
                yield return path;
        }
    }

    private async Task<List<Znode>> VisitAsync(ZnodePath[] paths, CancellationToken cancellationToken)
    {
        List<Znode> znodes = await reader.StatAsync(paths, cancellationToken);
        foreach (Znode znode in znodes)
        {
            Visited++;
            if (ZnodeReader.IsDenied(znode))
                Skipped++;
            else if (znode.Stat.NumChildren > 0)
                _parents.Enqueue(znode.Path, znode.Stat.NumChildren);
        }

        return znodes;
    }
}
