using System.Text;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

public abstract class WatchContract(CoordinationServerFixture server)
{
    [Fact]
    public async Task Observe_reports_the_creation_change_and_deletion_of_a_znode()
    {
        await using CoordinationClient client = server.Connect();
        await using CoordinationClient other = server.Connect();
        ZnodePath path = NewPath();
        using var views = new Recorder<ZnodeView>(client.Observe(path));

        Assert.Null((await views.NextAsync()).Current);
        await other.CreateAsync(path, "1"u8.ToArray(), cancellationToken: Cancellation);
        Assert.Equal("1", Text(await views.UntilAsync(view => view.Current is not null)));
        await other.SetAsync(path, "2"u8.ToArray(), cancellationToken: Cancellation);
        Assert.Equal("2", Text(await views.NextAsync()));
        await other.DeleteAsync(path, cancellationToken: Cancellation);
        ZnodeView gone = await views.NextAsync();
        Assert.Null(gone.Current);
        Assert.Equal(Freshness.Live, gone.Freshness);
    }

    [Fact]
    public async Task A_recreated_znode_is_reported_as_deleted_and_then_as_created()
    {
        await using CoordinationClient client = server.Connect();
        ZnodePath path = NewPath();
        await client.CreateAsync(path, cancellationToken: Cancellation);
        using var views = new Recorder<ZnodeView>(client.Observe(path));
        long before = (await views.NextAsync()).Current!.Stat.Czxid;

        await client.BeginTransaction().Delete(path).Create(path).TryCommitAsync(Cancellation);

        Assert.Null((await views.NextAsync()).Current);
        Assert.NotEqual(before, (await views.NextAsync()).Current!.Stat.Czxid);
    }

    [Fact]
    public async Task ObserveChildren_tracks_the_children_even_before_the_parent_exists()
    {
        await using CoordinationClient client = server.Connect();
        ZnodePath path = NewPath();
        using var views = new Recorder<ChildrenView>(client.ObserveChildren(path));

        Assert.Null((await views.NextAsync()).Current);
        await client.CreateAsync(path / "b", default, new() { CreateParents = true }, Cancellation);
        await client.CreateAsync(path / "a", cancellationToken: Cancellation);
        ChildrenView both = await views.UntilAsync(view => view.Current is { Names.Count: 2 });
        Assert.Equal(["a", "b"], both.Current!.Names);
        await client.DeleteAsync(path / "a", cancellationToken: Cancellation);
        await views.UntilAsync(view => view.Current is { Names: ["b"] });
        await client.DeleteAsync(path / "b", cancellationToken: Cancellation);
        await client.DeleteAsync(path, cancellationToken: Cancellation);
        await views.UntilAsync(view => view.Current is null);
    }

    [Fact]
    public async Task ObserveTree_reports_the_existing_znodes_and_then_each_change()
    {
        await using CoordinationClient client = server.Connect();
        ZnodePath root = NewPath();
        await client.CreateAsync(root / "a" / "b", "1"u8.ToArray(), new() { CreateParents = true }, Cancellation);
        using var changes = new Recorder<TreeChange>(client.ObserveTree(root));

        Assert.Equal((TreeChangeKind.Created, root), Shown(await changes.NextAsync()));
        Assert.Equal((TreeChangeKind.Created, root / "a"), Shown(await changes.NextAsync()));
        Assert.Equal((TreeChangeKind.Created, root / "a" / "b"), Shown(await changes.NextAsync()));
        Assert.Equal((TreeChangeKind.Initialized, root), Shown(await changes.NextAsync()));
        await client.SetAsync(root / "a" / "b", "2"u8.ToArray(), cancellationToken: Cancellation);
        TreeChange updated = await changes.NextAsync();
        Assert.Equal(TreeChangeKind.Updated, updated.Kind);
        Assert.Equal("1", Encoding.UTF8.GetString(updated.Before!.Data.Span));
        Assert.Equal("2", Encoding.UTF8.GetString(updated.After!.Data.Span));
        await client.CreateAsync(root / "a" / "c", cancellationToken: Cancellation);
        Assert.Equal((TreeChangeKind.Created, root / "a" / "c"), Shown(await changes.NextAsync()));
        await client.DeleteAsync(root / "a" / "c", cancellationToken: Cancellation);
        Assert.Equal((TreeChangeKind.Deleted, root / "a" / "c"), Shown(await changes.NextAsync()));
    }

    [Fact]
    public async Task Observe_ObserveChildren_and_ObserveTree_on_the_same_path_all_receive_every_change()
    {
        await using CoordinationClient client = server.Connect();
        ZnodePath root = NewPath();
        await client.CreateAsync(root, "0"u8.ToArray(), cancellationToken: Cancellation);
        using var znode = new Recorder<ZnodeView>(client.Observe(root));
        using var children = new Recorder<ChildrenView>(client.ObserveChildren(root));
        await znode.NextAsync();
        await children.NextAsync();
        var tree = new Recorder<TreeChange>(client.ObserveTree(root));
        await tree.UntilAsync(change => change.Kind == TreeChangeKind.Initialized);

        for (int round = 1; round <= 5; round++)
        {
            string text = round.ToString();
            await client.SetAsync(root, Encoding.UTF8.GetBytes(text), cancellationToken: Cancellation);
            await client.CreateAsync(root / ("c" + text), cancellationToken: Cancellation);
            await znode.UntilAsync(view => Text(view) == text);
            await children.UntilAsync(view => view.Current!.Names.Contains("c" + text));
            await tree.UntilAsync(change => change is { Kind: TreeChangeKind.Created } && change.Path == root / ("c" + text));
            if (round == 3)
            {
                // Remove the recursive watch on the root, so that the znode and children streams need one-shot watches again.
                tree.Dispose();
                tree = new(client.ObserveTree(root / "c3"));
                await client.CreateAsync(root / "c3" / "x", cancellationToken: Cancellation);
                await tree.UntilAsync(change => change.Path == root / "c3" / "x");
                tree.Dispose();
                tree = new(client.ObserveTree(root));
            }
        }

        tree.Dispose();
        await client.SetAsync(root, "end"u8.ToArray(), cancellationToken: Cancellation);
        await znode.UntilAsync(view => Text(view) == "end");
        await client.CreateAsync(root / "end", cancellationToken: Cancellation);
        await children.UntilAsync(view => view.Current!.Names.Contains("end"));
    }

    [Fact]
    public async Task A_reconnect_reports_Suspended_and_then_the_current_state()
    {
        await using var proxy = FaultProxy.Start(server.ConnectionString);
        await using CoordinationClient client = server.ClientOf(proxy.ConnectionString, o => o.SessionTimeout = TimeSpan.FromSeconds(10));
        await using CoordinationClient other = server.Connect();
        ZnodePath root = NewPath();
        await client.CreateAsync(root, "1"u8.ToArray(), cancellationToken: Cancellation);
        long session = client.Session.Id;
        using var znode = new Recorder<ZnodeView>(client.Observe(root));
        using var children = new Recorder<ChildrenView>(client.ObserveChildren(root));
        using var tree = new Recorder<TreeChange>(client.ObserveTree(root));
        await znode.NextAsync();
        await children.NextAsync();
        await tree.UntilAsync(change => change.Kind == TreeChangeKind.Initialized);

        proxy.RefusesConnections = true;
        proxy.CutAll();
        Assert.Equal(Freshness.Suspended, (await znode.NextAsync()).Freshness);
        Assert.Equal(Freshness.Suspended, (await children.NextAsync()).Freshness);
        Assert.Equal(TreeChangeKind.Suspended, (await tree.NextAsync()).Kind);
        await other.SetAsync(root, "2"u8.ToArray(), cancellationToken: Cancellation);
        await other.CreateAsync(root / "new", cancellationToken: Cancellation);
        proxy.RefusesConnections = false;

        ZnodeView resynced = await znode.NextAsync();
        Assert.Equal((Freshness.Resynced, "2"), (resynced.Freshness, Text(resynced)));
        ChildrenView list = await children.NextAsync();
        Assert.Equal(Freshness.Resynced, list.Freshness);
        Assert.Equal(["new"], list.Current!.Names);
        Assert.Equal((TreeChangeKind.Updated, root), Shown(await tree.NextAsync()));
        Assert.Equal((TreeChangeKind.Created, root / "new"), Shown(await tree.NextAsync()));
        Assert.Equal(TreeChangeKind.Resynced, (await tree.NextAsync()).Kind);
        await other.SetAsync(root, "3"u8.ToArray(), cancellationToken: Cancellation);
        Assert.Equal("3", Text(await znode.NextAsync()));
        Assert.Equal((TreeChangeKind.Updated, root), Shown(await tree.NextAsync()));
        Assert.Equal(session, client.Session.Id);
    }

    [Fact]
    public async Task WatchAsync_reports_the_initial_value_a_change_and_the_deletion()
    {
        await using CoordinationClient client = server.Connect();
        ZnodePath path = NewPath();
        await client.CreateAsync(path, "1"u8.ToArray(), cancellationToken: Cancellation);
        var seen = new List<string>();

        await foreach (ZnodeView view in client.WatchAsync(path, Cancellation))
        {
            seen.Add(Text(view) ?? "-");
            if (seen.Count == 1)
                await client.SetAsync(path, "2"u8.ToArray(), cancellationToken: Cancellation);
            else if (seen.Count == 2)
                await client.DeleteAsync(path, cancellationToken: Cancellation);
            else
                break;
        }

        Assert.Equal(["1", "2", "-"], seen);
    }

    [Fact]
    public async Task WaitUntilDeleted_completes_on_deletion_or_at_once_for_a_missing_znode()
    {
        await using CoordinationClient client = server.Connect();
        ZnodePath path = NewPath();
        await client.WaitUntilDeletedAsync(path, Cancellation);
        await client.CreateAsync(path, cancellationToken: Cancellation);

        Task waiting = client.WaitUntilDeletedAsync(path, Cancellation).AsTask();
        await client.SetAsync(path, "touched"u8.ToArray(), cancellationToken: Cancellation);
        Assert.False(waiting.IsCompleted);
        await client.DeleteAsync(path, cancellationToken: Cancellation);

        await waiting.WaitAsync(Hang.Limit, Cancellation);
    }

    [Fact]
    public async Task Observe_fails_with_AccessDeniedException_on_an_unreadable_znode()
    {
        await using CoordinationClient owner = server.Connect();
        await using CoordinationClient outsider = server.Connect();
        ZnodePath path = NewPath();
        await owner.AuthenticateAsync(CoordinationCredential.Digest("u", "p"), Cancellation);
        await owner.CreateAsync(path, default, new() { Acl = Acl.Creator }, Cancellation);

        using var views = new Recorder<ZnodeView>(outsider.Observe(path));

        await Assert.ThrowsAsync<AccessDeniedException>(() => views.Completion.WaitAsync(Hang.Limit, Cancellation));
    }

    [Fact]
    public async Task Disposing_the_client_completes_its_streams()
    {
        CoordinationClient client = server.Connect();
        using var views = new Recorder<ZnodeView>(client.Observe(NewPath()));
        using var changes = new Recorder<TreeChange>(client.ObserveTree(NewPath()));
        using var states = new Recorder<SessionChange>(client.SessionChanges);
        await views.NextAsync();
        await changes.NextAsync();

        await client.DisposeAsync();

        await states.UntilAsync(change => change.State == SessionState.Closed);
        await Task.WhenAll(views.Completion, changes.Completion, states.Completion).WaitAsync(Hang.Limit, Cancellation);
    }

    private static ZnodePath NewPath() => "/" + Guid.NewGuid().ToString("N");

    private static string? Text(ZnodeView view) => view.Current is { } znode ? Encoding.UTF8.GetString(znode.Data.Span) : null;

    private static (TreeChangeKind Kind, ZnodePath Path) Shown(TreeChange change) => (change.Kind, change.Path);
}

public sealed class EmbeddedWatchContract(EmbeddedServerFixture server) : WatchContract(server), IClassFixture<EmbeddedServerFixture>;
