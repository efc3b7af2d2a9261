using Coordination.Protocol;

namespace Coordination.Client.Tests;

/// <summary>A chroot that is missing on the server behaves like an empty one.</summary>
public abstract class ChrootContract(CoordinationServerFixture server) : IAsyncLifetime
{
    private readonly string _chroot = $"/{Guid.NewGuid():N}/app";

    private CoordinationClient Inside => field ??= server.Connect(chroot: _chroot);

    private CoordinationClient Outside => field ??= server.Connect();

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await Inside.DisposeAsync();
        await Outside.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    [Fact]
    public async Task Reads_of_a_missing_chroot_return_an_empty_root_and_create_nothing()
    {
        Assert.Empty((await Inside.GetChildrenAsync("/", Cancellation)).Names);
        Assert.Equal(0, (await Inside.ExistsAsync("/", Cancellation))?.Version);
        Assert.Equal(0, (await Inside.TryGetAsync("/", Cancellation))?.Data.Length);
        Assert.Equal([true, false], (await Inside.GetManyAsync(["/", "/a"], Cancellation)).Select(static znode => znode is not null));
        Assert.Equal(0, await Inside.CountDescendantsAsync("/", Cancellation));
        Assert.Equal(Acl.Open, (await Inside.GetAclAsync("/", Cancellation)).Entries);
        Assert.Empty(await Inside.GetEphemeralsAsync(cancellationToken: Cancellation));
        await Inside.SyncAsync("/", Cancellation);

        await Assert.ThrowsAsync<ZnodeNotFoundException>(async () => await Inside.GetChildrenAsync("/a", Cancellation));
        Assert.Null(await Outside.ExistsAsync(_chroot, Cancellation));
    }

    [Fact]
    public async Task A_guaranteed_delete_of_the_root_deletes_a_chroot_that_the_client_has_not_seen()
    {
        await Inside.SyncAsync("/", Cancellation);
        await Outside.CreateAsync(_chroot, options: new() { PersistentParents = true }, cancellationToken: Cancellation);

        Assert.True(await Inside.DeleteAsync("/", options: new() { Guaranteed = true }));

        Assert.Null(await Outside.ExistsAsync(_chroot, Cancellation));
    }

    [Fact]
    public async Task CreateOrSet_creates_a_znode_and_its_missing_parents_in_one_transaction()
    {
        ZnodeStat created = await Inside.CreateOrSetAsync("/a/b/c", "1", Cancellation);
        ZnodeStat deeper = await Inside.CreateOrSetAsync("/a/b/d/e", "1", Cancellation);

        IReadOnlyList<Znode?> znodes = await Inside.GetManyAsync(["/a", "/a/b", "/a/b/c", "/a/b/d", "/a/b/d/e"], Cancellation);
        Assert.Equal([created.Czxid, created.Czxid, created.Czxid, deeper.Czxid, deeper.Czxid], znodes.Select(static znode => znode!.Stat.Czxid));
        Assert.Equal(znodes[2]!.Stat, created);
    }

    [Fact]
    public async Task Writes_to_the_root_succeed_even_if_the_chroot_znode_is_missing()
    {
        Assert.Equal(1, (await Inside.SetAsync("/", "a"u8.ToArray(), cancellationToken: Cancellation)).Version);
        await RemoveChrootAsync();
        Assert.Equal(1, (await Inside.TrySetAsync("/", "b"u8.ToArray(), 0, Cancellation))?.Version);
        await RemoveChrootAsync();
        Assert.Null(await Inside.TrySetAsync("/", "c"u8.ToArray(), 3, Cancellation));
        await RemoveChrootAsync();
        Assert.Equal(1, (await Inside.SetAclAsync("/", Acl.Open, 0, Cancellation)).Aversion);
        await RemoveChrootAsync();
        Assert.True(await Inside.DeleteAsync("/", cancellationToken: Cancellation));
    }

    [Theory]
    [InlineData(CreateKind.Persistent)]
    [InlineData(CreateKind.PersistentSequential)]
    public async Task Creating_the_root_of_a_chroot_throws_ZnodeExistsException(CreateKind kind)
    {
        await Assert.ThrowsAsync<ZnodeExistsException>(async () => await Inside.CreateAsync("/", default, new() { Kind = kind }, Cancellation));

        Assert.Equal(["app"], (await Outside.GetChildrenAsync(ZnodePath.ParentOf(_chroot), Cancellation)).Names);
    }

    [Fact]
    public async Task Creating_the_root_of_a_missing_chroot_throws_but_still_stores_the_data_and_ACL()
    {
        Acl[] acl = [Acl.Open[0] with { Permissions = Permissions.Read | Permissions.Admin }];

        await Assert.ThrowsAsync<ZnodeExistsException>(async () => await Inside.CreateAsync("/", "a"u8.ToArray(), new() { Acl = acl }, Cancellation));

        Assert.Equal("a", (await Outside.TryGetAsync(_chroot, Cancellation))?.ReadText());
        await Assert.ThrowsAsync<AccessDeniedException>(async () => await Inside.SetAsync("/", "b"u8.ToArray(), cancellationToken: Cancellation));
    }

    [Fact]
    public async Task Transactions_treat_a_missing_chroot_as_existing()
    {
        Assert.Equal(ErrorCode.NodeExists, (await Inside.BeginTransaction().Create("/").TryCommitAsync(Cancellation)).Error);
        await RemoveChrootAsync();
        Assert.True((await Inside.BeginTransaction().Check("/", 0).Set("/", "a"u8.ToArray()).TryCommitAsync(Cancellation)).Committed);
        await RemoveChrootAsync();
        TransactionOutcome failed = await Inside.BeginTransaction().Create("/a").Create("/b/c").TryCommitAsync(Cancellation);
        await RemoveChrootAsync();
        TransactionOutcome committed = await Inside.BeginTransaction().Create("/a").Create("/a/b").TryCommitAsync(Cancellation);

        Assert.Equal((1, ErrorCode.NoNode), (failed.FailedIndex, failed.Error));
        Assert.Equal(["/a", "/a/b"], committed.Results.Select(static result => result.Path));
    }

    private async Task RemoveChrootAsync() => Assert.True(await Outside.DeleteAsync(_chroot, cancellationToken: Cancellation));
}

public sealed class EmbeddedChrootContract(EmbeddedServerFixture server) : ChrootContract(server), IClassFixture<EmbeddedServerFixture>;
