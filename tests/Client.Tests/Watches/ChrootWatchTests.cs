using Coordination.Protocol;

namespace Coordination.Client.Tests;

/// <summary>Watch streams always report the client's root as existing, even if the chroot is missing on the server.</summary>
public sealed class ChrootWatchTests(EmbeddedServerFixture server) : IClassFixture<EmbeddedServerFixture>
{
    private readonly ZnodePath _chroot = $"/{Guid.NewGuid():N}";

    [Fact]
    public async Task Observe_reports_an_empty_root_while_the_chroot_znode_is_missing()
    {
        await using CoordinationClient client = server.Connect(chroot: _chroot.Value);
        using var views = new Recorder<ZnodeView>(client.Observe("/"));
        Assert.Equal("", (await views.NextAsync()).Current?.ReadText());

        await client.SetAsync("/", "a"u8.ToArray(), cancellationToken: Cancellation);
        Assert.Equal("a", (await views.NextAsync()).Current?.ReadText());
        await client.DeleteAsync("/", cancellationToken: Cancellation);
        Assert.Equal("", (await views.NextAsync()).Current?.ReadText());
    }

    [Fact]
    public async Task ObserveChildren_reports_an_empty_list_while_the_chroot_znode_is_missing()
    {
        await using CoordinationClient client = server.Connect(chroot: _chroot.Value);
        using var views = new Recorder<ChildrenView>(client.ObserveChildren("/"));
        Assert.Equal(0, (await views.NextAsync()).Current?.Names.Count);

        for (int round = 0; round < 2; round++)
        {
            await client.CreateAsync("/a", cancellationToken: Cancellation);
            Assert.Equal("a", (await views.NextAsync()).Current?.Names.Single());
            await client.BeginTransaction().Delete("/a").Delete("/").TryCommitAsync(Cancellation);
            Assert.Equal(0, (await views.NextAsync()).Current?.Names.Count);
        }
    }

    [Fact]
    public async Task Neither_ObserveTree_nor_WaitUntilDeleted_reports_the_deletion_of_the_chroot_znode()
    {
        await using CoordinationClient client = server.Connect(chroot: _chroot.Value);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        Task waiting = client.WaitUntilDeletedAsync("/", stop.Token).AsTask();
        using var changes = new Recorder<TreeChange>(client.ObserveTree("/"));
        await ExpectAsync(TreeChangeKind.Created, "/");
        await ExpectAsync(TreeChangeKind.Initialized, "/");

        for (int round = 0; round < 2; round++)
        {
            await client.CreateAsync("/a", cancellationToken: Cancellation);
            await ExpectAsync(TreeChangeKind.Created, "/a");
            await client.BeginTransaction().Delete("/a").Delete("/").TryCommitAsync(Cancellation);
            await ExpectAsync(TreeChangeKind.Deleted, "/a");
        }

        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);

        async Task ExpectAsync(TreeChangeKind kind, string path)
        {
            TreeChange change = await changes.NextAsync();
            Assert.Equal((kind, path), (change.Kind, change.Path.Value));
        }
    }
}
