using System.Collections;
using System.Text;
using Coordination.Protocol;

namespace Coordination.Client.Tests;

public abstract class OperationContract(CoordinationServerFixture server)
{
    [Fact]
    public async Task A_znode_is_created_read_changed_and_deleted()
    {
        await using CoordinationClient client = server.Connect();
        ZnodePath path = "/" + Guid.NewGuid().ToString("N");

        Znode created = await client.CreateAsync(path, "one"u8.ToArray(), cancellationToken: Cancellation);
        Znode? read = await client.TryGetAsync(path, Cancellation);
        ZnodeStat set = await client.SetAsync(path, "two"u8.ToArray(), 0, Cancellation);
        Znode? changed = await client.TryGetAsync(path, Cancellation);
        bool deleted = await client.DeleteAsync(path, 1, cancellationToken: Cancellation);
        bool deletedAgain = await client.DeleteAsync(path, cancellationToken: Cancellation);

        Assert.Equal(path, created.Path);
        Assert.Equal(created.Stat, read!.Stat);
        Assert.Equal("one", Encoding.UTF8.GetString(read.Data.Span));
        Assert.Equal(1, set.Version);
        Assert.Equal("two", Encoding.UTF8.GetString(changed!.Data.Span));
        Assert.True(deleted);
        Assert.False(deletedAgain);
        Assert.Null(await client.TryGetAsync(path, Cancellation));
        Assert.Null(await client.ExistsAsync(path, Cancellation));
    }

    [Fact]
    public async Task Each_server_error_throws_its_own_exception_type()
    {
        await using CoordinationClient client = server.Connect();
        ZnodePath path = "/" + Guid.NewGuid().ToString("N");
        await client.CreateAsync(path, cancellationToken: Cancellation);
        await client.CreateAsync(path / "child", cancellationToken: Cancellation);

        await Assert.ThrowsAsync<ZnodeExistsException>(async () => await client.CreateAsync(path, cancellationToken: Cancellation));
        await Assert.ThrowsAsync<ZnodeNotFoundException>(async () => await client.CreateAsync(path / "a" / "b", cancellationToken: Cancellation));
        await Assert.ThrowsAsync<VersionMismatchException>(async () => await client.SetAsync(path, default, 7, Cancellation));
        await Assert.ThrowsAsync<ZnodeNotEmptyException>(async () => await client.DeleteAsync(path, cancellationToken: Cancellation));
        await Assert.ThrowsAsync<ZnodeNotFoundException>(async () => await client.GetChildrenAsync(path / "none", Cancellation));
        Assert.Null(await client.TrySetAsync(path, default, 7, Cancellation));
    }

    [Fact]
    public async Task Create_supports_missing_parents_and_every_kind_of_znode()
    {
        await using CoordinationClient client = server.Connect();
        ZnodePath root = "/" + Guid.NewGuid().ToString("N");
        var options = new CreateOptions { CreateParents = true };

        Znode deep = await client.CreateAsync(root / "a" / "b" / "c", default, options, Cancellation);
        Znode sequential = await client.CreateAsync(root / "s-", default, new() { Kind = CreateKind.PersistentSequential }, Cancellation);
        Znode ephemeral = await client.CreateAsync(root / "e", default, new() { Kind = CreateKind.Ephemeral }, Cancellation);
        Znode both = await client.CreateAsync(root / "es-", default, new() { Kind = CreateKind.EphemeralSequential }, Cancellation);
        Znode container = await client.CreateAsync(root / "k", default, new() { Kind = CreateKind.Container }, Cancellation);

        Assert.Equal(root / "a" / "b" / "c", deep.Path);
        Assert.Equal((root / "s-").Value.Length + 10, sequential.Path.Value.Length);
        Assert.Equal(client.Session.Id, ephemeral.Stat.EphemeralOwner);
        Assert.Equal(client.Session.Id, both.Stat.EphemeralOwner);
        Assert.Equal(root / "k", container.Path);
        ZnodeChildren children = await client.GetChildrenAsync(root, Cancellation);
        Assert.Equal(["a", "e", both.Path.Name, "k", sequential.Path.Name], children.Names);
    }

    [Fact]
    public async Task A_create_with_SurviveLostReply_uses_the_same_name_prefix_as_Curators_protected_mode()
    {
        await using CoordinationClient client = server.Connect();
        ZnodePath root = "/" + Guid.NewGuid().ToString("N");
        var options = new CreateOptions { Kind = CreateKind.EphemeralSequential, CreateParents = true, SurviveLostReply = true };

        Znode created = await client.CreateAsync(root / "lock-", default, options, Cancellation);

        Assert.Matches("^_c_[0-9a-f]{8}-([0-9a-f]{4}-){3}[0-9a-f]{12}-lock-[0-9]{10}$", created.Path.Name);
    }

    [Fact]
    public async Task Paths_are_relative_to_the_chroot()
    {
        string chroot = "/" + Guid.NewGuid().ToString("N") + "/app";
        await using CoordinationClient inside = server.Connect(chroot: chroot);
        await using CoordinationClient outside = server.Connect();

        Znode created = await inside.CreateAsync("/a/b", default, new() { CreateParents = true }, Cancellation);

        Assert.Equal("/a/b", created.Path.Value);
        Assert.NotNull(await outside.TryGetAsync(chroot + "/a/b", Cancellation));
        Assert.Equal(["a"], (await inside.GetChildrenAsync("/", Cancellation)).Names);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_missing_chroot_is_created_with_its_first_child(bool survivesLostReply)
    {
        string chroot = "/" + Guid.NewGuid().ToString("N") + "/app";
        await using CoordinationClient inside = server.Connect(chroot: chroot);
        await using CoordinationClient outside = server.Connect();
        CreateOptions options = new() { SurviveLostReply = survivesLostReply };

        await Assert.ThrowsAsync<ZnodeNotFoundException>(async () => await inside.CreateAsync("/a/b", default, options, Cancellation));
        Assert.Null(await outside.ExistsAsync(chroot, Cancellation));
        Znode created = await inside.CreateAsync("/a", default, options, Cancellation);

        Assert.NotNull(await outside.ExistsAsync(chroot + created.Path.Value, Cancellation));
    }

    [Fact]
    public async Task A_commit_returns_the_results_or_throws_the_exception_of_the_failed_operation()
    {
        await using CoordinationClient client = server.Connect();
        ZnodePath root = "/" + Guid.NewGuid().ToString("N"), parent = root / "parent", child = parent / "child", missing = root / "missing";

        IReadOnlyList<MultiResult> results = await client.BeginTransaction()
            .Create(root).Create(parent).Create(child, default, new() { Acl = Acl.ReadOnly }).CommitAsync(Cancellation);

        Assert.Equal([root.Value, parent.Value, child.Value], results.Select(static result => result.Path));
        await FailsAsync<VersionMismatchException>(parent, Begin().Set(parent, "a"u8.ToArray(), 7));
        await FailsAsync<VersionMismatchException>(parent, Begin().Check(parent, 7));
        await FailsAsync<ZnodeExistsException>(parent, Begin().Create(parent));
        await FailsAsync<ZnodeNotEmptyException>(parent, Begin().Delete(parent));
        await FailsAsync<AccessDeniedException>(child, Begin().Set(child, "a"u8.ToArray()));
        await FailsAsync<ZnodeNotFoundException>(missing, Begin().Delete(missing));
        string message = await FailsAsync<ZnodeNotFoundException>(missing / "a", Begin().Create(missing / "a"));
        Assert.Contains($"its parent {missing} does not exist", message, StringComparison.Ordinal);
        Assert.Equal(0, (await client.ExistsAsync(root, Cancellation))?.Version);

        IZnodeTransaction Begin() => client.BeginTransaction().Set(root, "changed"u8.ToArray());

        async Task<string> FailsAsync<T>(ZnodePath path, IZnodeTransaction transaction)
            where T : CoordinationException
        {
            T failure = await Assert.ThrowsAsync<T>(async () => await transaction.Check(root, -1).CommitAsync(Cancellation));
            Assert.Equal(path, failure.Path);
            return failure.Message;
        }
    }

    [Fact]
    public async Task A_commit_reports_a_missing_holder_as_lost_ownership()
    {
        await using CoordinationClient client = server.Connect();
        var holder = new UnawareHolder("/" + Guid.NewGuid().ToString("N"));
        ZnodePath path = holder.HolderPath!.Value;
        await client.CreateAsync(path, default, cancellationToken: Cancellation);

        // The guard succeeds here, and the second delete fails.
        await Assert.ThrowsAsync<ZnodeNotFoundException>(
            async () => await client.BeginTransaction().GuardedBy(holder).Delete(path).Delete(path).CommitAsync(Cancellation));
        await client.BeginTransaction().GuardedBy(holder).Delete(path).CommitAsync(Cancellation);

        SessionLostException lost = await Assert.ThrowsAsync<SessionLostException>(
            async () => await client.BeginTransaction().Check("/", -1).GuardedBy(holder).CommitAsync(Cancellation));
        Assert.Equal(path, lost.Path);
        Assert.Equal(ErrorCode.NoNode, (await client.BeginTransaction().GuardedBy(holder).TryCommitAsync(Cancellation)).Error);
    }

    [Fact]
    public async Task A_transaction_is_all_or_nothing()
    {
        await using CoordinationClient client = server.Connect();
        ZnodePath root = "/" + Guid.NewGuid().ToString("N");

        TransactionOutcome good = await client.BeginTransaction()
            .Create(root, "x"u8.ToArray()).Create(root / "a").Set(root, "y"u8.ToArray(), 0).Check(root, 1).Delete(root / "a")
            .TryCommitAsync(Cancellation);
        TransactionOutcome bad = await client.BeginTransaction()
            .Set(root, "z"u8.ToArray()).Check(root, 7).Delete(root).TryCommitAsync(Cancellation);

        Assert.True(good.Committed);
        Assert.Equal(root.Value, good.Results[0].Path);
        Assert.False(bad.Committed);
        Assert.Equal(1, bad.FailedIndex);
        Assert.Equal(ErrorCode.BadVersion, bad.Error);
        Assert.Equal("y", Encoding.UTF8.GetString((await client.TryGetAsync(root, Cancellation))!.Data.Span));
    }

    [Fact]
    public async Task A_creator_only_ACL_denies_other_clients_until_the_owner_sets_an_open_ACL()
    {
        await using CoordinationClient owner = server.Connect();
        await using CoordinationClient outsider = server.Connect();
        ZnodePath path = "/" + Guid.NewGuid().ToString("N");
        await owner.AuthenticateAsync(CoordinationCredential.Digest("u", "p"), Cancellation);
        await owner.CreateAsync(path, default, new() { Acl = Acl.Creator }, Cancellation);

        await Assert.ThrowsAsync<AccessDeniedException>(async () => await outsider.TryGetAsync(path, Cancellation));
        ZnodeAcl acl = await owner.GetAclAsync(path, Cancellation);
        await owner.SetAclAsync(path, Acl.Open, acl.Stat.Aversion, Cancellation);

        Assert.Equal(path, acl.Path);
        Assert.Equal("digest", Assert.Single(acl.Entries).Scheme);
        Assert.NotNull(await outsider.TryGetAsync(path, Cancellation));
    }

    [Fact]
    public async Task Thousands_of_requests_in_flight_are_answered_in_order()
    {
        // Use a long session timeout. A response extends the session only from the time its request was sent, and all requests are sent at
        // once, so all must be answered within one timeout.
        await using CoordinationClient client = server.Connect(TimeSpan.FromSeconds(60));
        ZnodePath path = "/" + Guid.NewGuid().ToString("N");
        await client.CreateAsync(path, cancellationToken: Cancellation);

        Task<ZnodeStat>[] writes = [.. Enumerable.Range(0, 3000).Select(_ => client.SetAsync(path, new byte[100], null, Cancellation).AsTask())];
        ZnodeStat[] stats = await Task.WhenAll(writes);

        Assert.Equal(Enumerable.Range(1, 3000), stats.Select(stat => stat.Version));
    }

    [Fact]
    public async Task An_exception_from_the_callers_ACL_collection_fails_that_call_but_leaves_the_client_usable()
    {
        await using CoordinationClient client = server.Connect();
        ZnodePath path = "/" + Guid.NewGuid().ToString("N");
        await client.CreateAsync(path, cancellationToken: Cancellation);

        await Assert.ThrowsAsync<NotSupportedException>(async () => await client.SetAclAsync(path, new BrokenList(), null, Cancellation));
        await Assert.ThrowsAsync<NotSupportedException>(
            async () => await client.CreateAsync(path / "child", default, new() { Acl = new BrokenList() }, Cancellation));

        Assert.NotNull(await client.ExistsAsync(path, Cancellation));
        Assert.Null(await client.ExistsAsync(path / "child", Cancellation));
    }

    [Fact]
    public async Task Disposing_ends_the_session_and_its_ephemeral_znodes()
    {
        await using CoordinationClient observer = server.Connect();
        CoordinationClient client = server.Connect();
        ZnodePath path = "/" + Guid.NewGuid().ToString("N");
        await client.CreateAsync(path, default, new() { Kind = CreateKind.Ephemeral }, Cancellation);
        CancellationToken lost = client.Session.Lost;

        await client.DisposeAsync();

        await observer.SyncAsync(path, Cancellation);
        Assert.Null(await observer.ExistsAsync(path, Cancellation));
        Assert.True(lost.IsCancellationRequested);
        await Assert.ThrowsAsync<ObjectDisposedException>(async () => await client.TryGetAsync(path, Cancellation));
    }

    private sealed class BrokenList : IReadOnlyList<Acl>
    {
        public int Count => 1;

        public Acl this[int index] => throw new NotSupportedException();

        public IEnumerator<Acl> GetEnumerator() => throw new NotSupportedException();

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
    }

    /// <summary>A holder that never notices a loss, so that only the server can reject its transactions.</summary>
    private sealed record UnawareHolder(ZnodePath? HolderPath) : IFenced
    {
        public CancellationToken HandleLostToken => CancellationToken.None;

        public long FencingToken => 1;

        public TimeSpan SafeFor => TimeSpan.MaxValue;

        public ValueTask<bool> ConfirmAsync(CancellationToken cancellationToken = default) => new(true);
    }
}

public sealed class EmbeddedOperationContract(EmbeddedServerFixture server) : OperationContract(server), IClassFixture<EmbeddedServerFixture>;
