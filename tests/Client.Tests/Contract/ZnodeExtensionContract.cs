using System.Collections.Concurrent;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>Tests the extension methods for text writes, recursive deletes and linearizable reads.</summary>
public abstract class ZnodeExtensionContract(CoordinationServerFixture server)
{
    private readonly ZnodePath _root = $"/{Guid.NewGuid():N}";

    [Fact]
    public async Task Every_write_method_accepts_a_string_as_data()
    {
        await using CoordinationClient client = server.Connect();

        await client.CreateAsync(_root / "a", "grün", new() { CreateParents = true }, Cancellation);
        Assert.Equal("grün", await TextAsync(client, "a"));
        await client.SetAsync(_root / "a", "set", null, Cancellation);
        Assert.Null(await client.TrySetAsync(_root / "a", "stale", 0, Cancellation));
        await Assert.ThrowsAsync<VersionMismatchException>(async () => await client.SetAsync(_root / "a", "stale", 0, Cancellation));
        Assert.Equal("set", await TextAsync(client, "a"));
        await client.BeginTransaction().Create(_root / "b", "new").Set(_root / "a", "changed", 1).TryCommitAsync(Cancellation);
        Assert.Equal(("changed", "new"), (await TextAsync(client, "a"), await TextAsync(client, "b")));
    }

    [Fact]
    public async Task Passing_null_or_default_as_data_writes_an_empty_znode()
    {
        await using CoordinationClient client = server.Connect();

        await client.CreateAsync(_root, null, cancellationToken: Cancellation);
        await client.CreateAsync(_root / "a", default, cancellationToken: Cancellation);
        await client.SetAsync(_root, null, cancellationToken: Cancellation);
        await client.TrySetAsync(_root, default, 1, Cancellation);
        await client.BeginTransaction().Set(_root, null).Create(_root / "b", default).TryCommitAsync(Cancellation);

        Assert.True(await client.ExistsAsync(_root, Cancellation) is { Version: 3, DataLength: 0, NumChildren: 2 });
    }

    [Fact]
    public async Task A_recursive_delete_removes_only_its_subtree_even_if_a_reply_is_lost()
    {
        await using FaultProxy proxy = FaultProxy.Start(server.ConnectionString);
        await using CoordinationClient client = TestClient.Create(proxy.ConnectionString);
        foreach (string name in (string[])["a/b/c/d", "a/b/e", "a/f", "ab"])
            await client.CreateOrSetAsync(_root / name, "x", Cancellation);
        ConcurrentQueue<OpCode> requests = LoseFirst(proxy, OpCode.Delete);

        Assert.True(await client.DeleteRecursiveAsync(_root / "a", Cancellation));

        Assert.Contains(OpCode.Delete, requests);
        Assert.Equal(["ab"], (await client.GetChildrenAsync(_root, Cancellation)).Names);
        Assert.False(await client.DeleteRecursiveAsync(_root / "a", Cancellation));
    }

    [Theory]
    [InlineData("", "/")]
    [InlineData("/shop", "/")]
    [InlineData("", "/zookeeper")]
    [InlineData("", "/zookeeper/quota")]
    [InlineData("/zookeeper", "/quota")]
    public async Task A_recursive_delete_rejects_the_root_and_the_reserved_zookeeper_subtree(string chroot, string path)
    {
        await using CoordinationClient client = TestClient.Create(server.ConnectionString + chroot);

        await Assert.ThrowsAsync<ArgumentException>(async () => await client.DeleteRecursiveAsync(path, Cancellation));
    }

    [Fact]
    public async Task A_recursive_delete_accepts_the_zookeeper_path_under_a_chroot()
    {
        await using CoordinationClient client = TestClient.Create(server.ConnectionString + _root);
        await client.CreateOrSetAsync("/zookeeper/a", "x", Cancellation);

        Assert.True(await client.DeleteRecursiveAsync("/zookeeper", Cancellation));
    }

    [Fact]
    public async Task A_recursive_delete_deletes_nothing_if_a_znode_is_ephemeral_or_unreadable()
    {
        await using CoordinationClient client = server.Connect();
        await client.CreateOrSetAsync(_root / "a/b/c", "x", Cancellation);
        await client.CreateAsync(_root / "lock", default, new() { Kind = CreateKind.Ephemeral }, Cancellation);
        await client.CreateAsync(_root / "secret", default, new() { Acl = [new(Permissions.Write, "world", "anyone")] }, Cancellation);

        await Assert.ThrowsAsync<AccessDeniedException>(async () => await client.DeleteRecursiveAsync(_root, true, Cancellation));
        await client.DeleteAsync(_root / "secret", cancellationToken: Cancellation);
        await Assert.ThrowsAsync<InvalidOperationException>(async () => await client.DeleteRecursiveAsync(_root, Cancellation));

        Assert.Equal(4, await client.CountDescendantsAsync(_root, Cancellation));
        Assert.True(await client.DeleteRecursiveAsync(_root, includeEphemeral: true, Cancellation));
        Assert.Null(await client.ExistsAsync(_root, Cancellation));
    }

    [Fact]
    public async Task A_linearizable_read_commits_a_transaction_before_it_reads_the_znode()
    {
        await using FaultProxy proxy = FaultProxy.Start(server.ConnectionString);
        await using CoordinationClient client = TestClient.Create(proxy.ConnectionString);
        ConcurrentQueue<OpCode> requests = LoseFirst(proxy, OpCode.Multi);
        await client.CreateAsync(_root, "x", cancellationToken: Cancellation);

        Znode? read = await client.TryGetLinearizableAsync(_root, Cancellation);

        Assert.Equal(("x", 0), (read!.ReadText(), read.Stat.Version));
        Assert.Equal([OpCode.Multi, OpCode.Multi, OpCode.GetData], requests.Where(static type => type is OpCode.Multi or OpCode.GetData));
        Assert.Null(await client.TryGetLinearizableAsync(_root / "missing", Cancellation));
    }

    [Fact]
    public async Task A_linearizable_read_does_not_create_the_chroot()
    {
        await using CoordinationClient client = TestClient.Create(server.ConnectionString + _root);

        Assert.Equal(default, (await client.TryGetLinearizableAsync("/", Cancellation))!.Stat);
    }

    /// <summary>Records the opcode of each request, and cuts the connection at the first request of the given type.</summary>
    private static ConcurrentQueue<OpCode> LoseFirst(FaultProxy proxy, OpCode lost)
    {
        ConcurrentQueue<OpCode> requests = new();
        proxy.Filter = frame =>
        {
            if (frame is not { Direction: FrameDirection.ToServer, Number: > 1 })
                return FrameVerdict.Forward;
            OpCode type = RawClient.ReadRecord<RequestHeader>(frame.Body.Span).Type;
            bool isFirst = type == lost && !requests.Contains(lost);
            requests.Enqueue(type);
            return isFirst ? FrameVerdict.Cut : FrameVerdict.Forward;
        };
        return requests;
    }

    private async Task<string> TextAsync(CoordinationClient client, string name) =>
        (await client.TryGetAsync(_root / name, Cancellation))!.ReadText();
}

public sealed class EmbeddedZnodeExtensionContract(EmbeddedServerFixture server) : ZnodeExtensionContract(server), IClassFixture<EmbeddedServerFixture>;
