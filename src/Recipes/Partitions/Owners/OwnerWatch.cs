using System.Collections.ObjectModel;
using System.Reactive.Linq;
using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Reads the owners with one tree watch: the assignment names each owner's ID, and the znode's children have the identities.</summary>
internal sealed class OwnerWatch(ZnodePath path) : SnapshotBuilder<PartitionOwners>
{
    private readonly Dictionary<string, string> _references = new(StringComparer.Ordinal);
    private PartitionAssignment? _assignment;
    private ReadOnlyDictionary<string, string>? _owners;

    /// <summary>Watches the owners until the client is closed. While the watch fails, they are unknown.</summary>
    public static IObservable<PartitionOwners> Observe(RecipeContext context, ZnodePath partitioner)
    {
        ZnodePath path = PartitionAssignment.PathOf(partitioner);
        IObservable<PartitionOwners> views = Observe(() => context.Client.ObserveTree(path, CacheViews.OptionsOf(CacheScope.Children)), () => new OwnerWatch(path));
        return Observable
            .Create<PartitionOwners>(observer => context.KeepWatching(path, views, _ => observer.OnNext(PartitionOwners.Unknown)).Subscribe(observer))
            .DistinctUntilChanged();
    }

    public static IObservable<PartitionOwners> OnThreadPool(RecipeContext context, IObservable<PartitionOwners> views) => new PooledStream<PartitionOwners>(
        views, static (waiting, newer) => newer with { Freshness = ObservableReading.Merge(waiting.Freshness, newer.Freshness) }, context.Logger);

    protected override bool Apply(TreeChange change)
    {
        if (change.Path == path)
            _assignment = change.After is { } stored ? PartitionAssignment.Read(stored.Data) : null;
        else if (change.After is { } child && AssignmentReference.IsName(child.Path.Name))
            _references[child.Path.Name] = Encoding.UTF8.GetString(child.Data.Span);
        else
            _references.Remove(change.Path.Name);
        return true;
    }

    protected override PartitionOwners Build(Freshness freshness)
    {
        // Equal owners keep their dictionary, so that the two values are equal.
        Dictionary<string, string>? owners = Join();
        if (owners is null || _owners?.Count != owners.Count || owners.Any(owner => _owners.GetValueOrDefault(owner.Key) != owner.Value))
            _owners = owners?.AsReadOnly();
        return new(_owners, freshness);
    }

    private Dictionary<string, string>? Join()
    {
        // Without a child, the group has ended or hashes.
        if (_assignment is not { Shares.Length: > 0 } || _references.Count == 0)
            return null;

        Dictionary<string, string> identities = new(StringComparer.Ordinal);
        foreach ((string name, string identity) in _references)
            identities[AssignmentReference.MemberOf(name)] = identity;

        Dictionary<string, string> owners = new(StringComparer.Ordinal);
        foreach (PartitionShare share in _assignment.Shares.Where(share => identities.ContainsKey(share.Owner)))
        {
            foreach (string partition in share.Partitions)
                owners[partition] = identities[share.Owner];
        }

        return owners;
    }
}
