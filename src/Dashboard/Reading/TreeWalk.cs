using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Doctor;
using Coordination.Recipes.Inspection;

namespace Coordination.Dashboard;

/// <summary>
/// One pass over a subtree's metadata. Parents with few children are listed first, so a huge list does not delay the rest.
/// </summary>
internal sealed class TreeWalk(ZnodeReader reader, ZnodePath root, int limit = int.MaxValue)
{
    private const int NamesPerRound = 1024;

    private readonly PriorityQueue<ZnodePath, int> _parents = new();
    private readonly Queue<ZnodePath> _roots = new([root]);
    private int _remaining = limit - 1;
    private ApplicationSurvey? _survey;

    /// <summary>Whether to ignore unreadable znodes under <c>/zookeeper</c>, which cannot hide anything of an application.</summary>
    public bool SkipsSystem { get; init; }

    /// <summary>Whether to leave out the items and attempt records of queues.</summary>
    public bool SkipsItems { get; init; }

    /// <summary>The queues found so far. It is complete only with <see cref="SkipsItems"/>.</summary>
    public ImmutableSortedSet<ZnodePath> Queues { get; private set; } = [];

    public int Visited { get; private set; }

    public SkippedZnodes Skipped { get; private set; } = SkippedZnodes.None;

    /// <summary>Whether the walk ended because the next parent's children would have exceeded the limit of visited znodes.</summary>
    public bool IsTruncated { get; private set; }

    /// <summary>The parent of the last znode in the current batch. More of its children may follow in the next batch.</summary>
    public ZnodePath? Unfinished { get; private set; }

    /// <summary>Returns the znodes in batches, without their data.</summary>
    public async IAsyncEnumerable<List<Znode>> RunAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        while (_roots.Count > 0 || (_parents.TryPeek(out _, out int fewest) && MayList(fewest)))
        {
            while (_roots.TryDequeue(out ZnodePath next))
                yield return await VisitAsync([next], cancellationToken);

            List<(ZnodePath Parent, int Children, Task<IReadOnlyList<string>?> Names)> round = [];
            for (int names = 0; round.Count < ZnodeReader.BatchSize && _parents.TryPeek(out ZnodePath parent, out int children); names += children)
            {
                if ((round.Count > 0 && names + children > NamesPerRound) || !MayList(children))
                    break;
                _remaining -= children;
                round.Add((_parents.Dequeue(), children, reader.ListAsync(parent, children, cancellationToken)));
            }

            IReadOnlyList<string>?[] lists = await Task.WhenAll(round.Select(static listing => listing.Names));
            foreach ((ZnodePath unlisted, _, _) in round.Where((_, i) => lists[i] is null))
                await SkipAsync(unlisted, cancellationToken);
            _remaining += SkipsItems ? round.Sum(static listing => listing.Children) : 0;
            for (int i = 0; SkipsItems && i < lists.Length; i++)
                lists[i] = await WithoutItemsAsync(round[i].Parent, lists[i] ?? [], cancellationToken);
            IEnumerable<ZnodePath> paths = round.SelectMany((listing, i) => Children(listing.Parent, lists[i] ?? []));
            foreach (ZnodePath[] batch in paths.Chunk(ZnodeReader.BatchSize))
            {
                Unfinished = batch[^1].Parent;
                yield return await VisitAsync(batch, cancellationToken);
            }
        }

        Unfinished = null;
        IsTruncated |= _parents.Count > 0;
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

    /// <summary>Items do not count against the limit, and only its list shows that a parent is a queue.</summary>
    private bool MayList(int children) => children <= _remaining || (SkipsItems && !IsTruncated && _remaining >= 0);

    private async Task<List<Znode>> VisitAsync(ZnodePath[] paths, CancellationToken cancellationToken)
    {
        List<Znode> znodes = await reader.StatAsync(paths, cancellationToken);
        foreach (Znode znode in znodes)
        {
            Visited++;
            if (ZnodeReader.IsDenied(znode))
                await SkipAsync(znode.Path, cancellationToken);
            else if (znode.Stat.NumChildren > 0)
                _parents.Enqueue(znode.Path, znode.Stat.NumChildren);
            else if (QueueSearch.IsEmptyQueue(znode.Path, znode.Stat))
                Queues = Queues.Add(znode.Path);
        }

        return znodes;
    }

    /// <summary>Returns the children to visit. It returns none if they exceed the limit.</summary>
    private async Task<IReadOnlyList<string>> WithoutItemsAsync(ZnodePath parent, IReadOnlyList<string> names, CancellationToken cancellationToken)
    {
        (bool isQueue, IReadOnlyList<string> others) = await QueueSearch.ExamineAsync(reader.Client, parent, names, cancellationToken);
        Queues = isQueue ? Queues.Add(parent) : Queues;
        IsTruncated |= others.Count > _remaining;
        others = others.Count > _remaining ? [] : others;
        _remaining -= others.Count;
        return others;
    }

    /// <summary>Records a znode that cannot be listed. The walk continues at the registered applications under it.</summary>
    private async Task SkipAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        if (SkipsSystem && ApplicationMap.IsSystem(path))
            return;

        Skipped = Skipped.With(path);
        _survey ??= await ApplicationSurvey.ReadAsync(reader.Client, cancellationToken);
        foreach (ZnodePath application in _survey.GetRootsUnder(path))
            _roots.Enqueue(application);
    }
}
