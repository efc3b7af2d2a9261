using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Tests;

/// <summary>Checks each incrementally built snapshot against a simple model, and checks that later changes do not modify it.</summary>
public sealed class SnapshotConsistencyTests : IDisposable
{
    private readonly ScriptedTree _tree = new();
    private readonly Random _random = new(7);

    public void Dispose() => _tree.Dispose();

    [Fact]
    public void Cache_views_are_not_affected_by_later_changes()
    {
        string[] names = ["a", "a-1", "a0", "a/x", "a/x/y", "a/z", "a-1/x", "b"];
        ZnodePath[] paths = [ScriptedTree.Root, .. names.Select(static name => ScriptedTree.Root / name)];
        using var cache = new ZnodeCache(RecipeContext.Of(_tree.Client), ScriptedTree.Root, CacheScope.Tree);
        _tree.Send(TreeChangeKind.Initialized);
        SortedDictionary<ZnodePath, Znode> model = [];
        List<(ZnodeCacheView View, Znode[] Expected)> history = [];
        for (int i = 0; i < 300; i++)
        {
            ZnodePath path = paths[_random.Next(paths.Length)];
            TreeChange change = _random.Next(3) == 0 ? ScriptedTree.Deletion(path) : ScriptedTree.Creation(path, [(byte)i]);
            if (change.After is null)
                model.Remove(path);
            else
                model[path] = change.After;
            _tree.Send(change);
            history.Add((cache.Current, [.. model.Values]));
        }

        foreach ((ZnodeCacheView view, Znode[] expected) in history)
        {
            Assert.Equal(expected, view.Znodes.Values);
            foreach (ZnodePath parent in paths.Append(ScriptedTree.Root.Parent))
                Assert.Equal(expected.Where(znode => znode.Path.Parent == parent), view.ChildrenOf(parent));
        }
    }

    [Fact]
    public void ZnodeCacheView_sorts_children_and_does_not_list_the_root_as_its_own_child()
    {
        ZnodePath[] paths = ["/b", "/", "/a/x", "/a"];
        var view = new ZnodeCacheView(ZnodePath.Root, paths.Select(static path => new Znode(path, default, default)));

        Assert.Equal(["/a", "/b"], view.ChildrenOf(ZnodePath.Root).Select(static znode => znode.Path.Value));
        Assert.Empty(view.ChildrenOf("/b"));
    }

    [Fact]
    public void Service_directory_group_and_picker_match_a_reference_model_across_reconnects()
    {
        IServiceDirectory directory = _tree.Client.CreateServiceDirectory();
        ServiceSnapshot? service = null;
        GroupView? group = null;
        using IDisposable services = directory.Observe(ScriptedTree.Service).Subscribe(snapshot => service = snapshot);
        using IDisposable members = _tree.Client.CreateGroup(ScriptedTree.Root).Subscribe(view => group = view);
        using IServicePicker picker = directory.CreatePicker(ScriptedTree.Service);
        _tree.Send(TreeChangeKind.Initialized);
        SortedDictionary<string, Entry> model = new(StringComparer.Ordinal);
        List<(ServiceSnapshot Service, GroupView Group, KeyValuePair<string, Entry>[] Expected)> history = [];
        for (int port = 1; port <= 300; port++)
        {
            ChangeAtRandom(model, port);
            if (port % 10 == 0)
            {
                _tree.Send(TreeChangeKind.Suspended);
                for (int missed = _random.Next(4); missed > 0; missed--)
                    ChangeAtRandom(model, port);
                _tree.Send(TreeChangeKind.Resynced);
            }

            history.Add((service!, group!, [.. model]));
            (string, int?)[] enabled = [.. model.Where(static e => e.Value.Enabled).Select(static e => (e.Key, e.Value.Port))];
            IEnumerable<ServiceInstance> picks = Enumerable.Range(0, 12).Select(_ => picker.Pick()).OfType<ServiceInstance>();
            Assert.Equal(enabled, picks.Select(static pick => (pick.Id, pick.Port)).Distinct().OrderBy(static p => p.Id, StringComparer.Ordinal));
        }

        foreach ((ServiceSnapshot snapshot, GroupView view, KeyValuePair<string, Entry>[] expected) in history)
        {
            Assert.Equal(expected.Select(static e => e.Key), view.Members.Select(static member => member.Id));
            Assert.Equal(expected.Count(static e => e.Value.Port is null), snapshot.BrokenEntries);
            Assert.Equal(
                expected.Where(static e => e.Value.Port is not null).Select(static e => (e.Key, e.Value.Port)),
                snapshot.Instances.Select(static instance => (instance.Id, instance.Port)));
        }
    }

    [Fact]
    public void Partition_assignments_match_release_0_1_0_and_freeze_while_the_connection_is_suspended()
    {
        string[] partitions = [.. Enumerable.Range(0, 20).Select(static i => $"größe-{i}"), new string('x', 300)];
        List<IEnumerable<string>> assignments = [];
        var ownership = new PartitionOwnership("m3");
        var set = new PartitionSet(partitions);
        using IDisposable members = ScriptedTree.ObservePartitioner(_tree.Client)
            .Subscribe(view => assignments.Add(ownership.Update(view, set)));
        _tree.Send(TreeChangeKind.Initialized);
        SortedDictionary<string, Entry> model = new(StringComparer.Ordinal);
        for (int round = 0; round < 100; round++)
        {
            ChangeAtRandom(model, port: 80);
            if (round % 3 == 0)
            {
                int published = assignments.Count;
                _tree.Send(TreeChangeKind.Suspended);
                ChangeAtRandom(model, port: 80);
                _tree.Send(TreeChangeKind.Suspended);
                Assert.Equal(published, assignments.Count);
                _tree.Send(TreeChangeKind.Resynced);
            }

            IEnumerable<string> expected = partitions.Where(partition => model.Keys.MaxBy(id => ReleasedWeight(id, partition)) == "m3");
            Assert.Equal(expected.Order(StringComparer.Ordinal), assignments[^1].Order(StringComparer.Ordinal));
        }
    }

    private static ulong ReleasedWeight(string member, string partition) =>
        BinaryPrimitives.ReadUInt64BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes($"{member}\0{partition}")));

    private void ChangeAtRandom(SortedDictionary<string, Entry> model, int port)
    {
        string id = $"m{_random.Next(12)}";
        switch (_random.Next(5))
        {
            case 0:
                model.Remove(id);
                _tree.Send(ScriptedTree.Deletion(ScriptedTree.Root / id));
                break;
            case 1:
                model[id] = new(Port: null, Enabled: false);
                _tree.Send(ScriptedTree.Creation(ScriptedTree.Root / id, "not JSON"u8.ToArray()));
                break;
            case int kind:
                model[id] = new(port, Enabled: kind > 2);
                _tree.Send(ScriptedTree.Registration(id, port, enabled: kind > 2));
                break;
        }
    }

    /// <summary>The expected state of a znode. An entry without a port is not a valid instance.</summary>
    private sealed record Entry(int? Port, bool Enabled);
}
