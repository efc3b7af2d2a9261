using System.Reactive.Linq;
using System.Reactive.Subjects;
using Coordination.Client;
using Coordination.Protocol;
using NSubstitute;

namespace Coordination.Recipes.Tests;

/// <summary>A fake client whose tree watches synchronously deliver the changes that the test supplies.</summary>
internal sealed class ScriptedTree : IDisposable
{
    public const string Service = "members";
    public static readonly ZnodePath Root = "/services/members";

    private readonly Subject<TreeChange> _changes = new();

    public ScriptedTree() => Client.ObserveTree(Root, Arg.Any<TreeObserveOptions?>()).Returns(_changes);

    public ICoordinationClient Client { get; } = Substitute.For<ICoordinationClient>();

    /// <summary>Returns a tree change that creates a service instance's znode. The znode is also valid as a group member.</summary>
    public static TreeChange Registration(string id, int? port = 80, bool enabled = true) => Creation(
        Root / id, ServiceInstanceJson.Write(new() { Name = Service, Id = id, Address = "127.0.0.1", Port = port, Enabled = enabled }));

    public static TreeChange Creation(ZnodePath path, byte[] data) => new(TreeChangeKind.Created, path, null, new(path, data, default));

    public static TreeChange Deletion(ZnodePath path) => new(TreeChangeKind.Deleted, path, new(path, default, default), null);

    /// <summary>Observes the tree as the members of a partitioner that has no stored assignment.</summary>
    public static IObservable<PartitionGroupView> ObservePartitioner(ICoordinationClient client)
    {
        ZnodePath path = PartitionAssignment.PathOf(Root.Parent);
        client.Observe(path).Returns(Observable.Return(new ZnodeView(path, null, Freshness.Live)));
        var context = RecipeContext.Of(client);
        return PartitionGroupView.Observe(context, new(context, Root), static _ => { });
    }

    public void Send(TreeChange change) => _changes.OnNext(change);

    public void Send(TreeChangeKind marker) => Send(new TreeChange(marker, Root, null, null));

    public void Dispose() => _changes.Dispose();
}
