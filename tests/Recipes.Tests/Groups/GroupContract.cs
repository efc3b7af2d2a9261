using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using System.Text;
using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

public abstract class GroupContract(RecipeFixture fixture) : RecipeContract(fixture)
{
    private const string Path = "/groups/workers";

    [Fact]
    public async Task Members_see_each_other_join_change_and_leave()
    {
        IGroup group = _two.CreateGroup(Path);
        Assert.Empty(await group.GetMembersAsync());
        IPersistentNode one = _one.CreateGroup(Path).Join("one", "v1"u8.ToArray());
        await using IPersistentNode two = group.Join("two");
        await UntilAsync(group, "one=v1 two=");

        await one.SetAsync("v2"u8.ToArray());
        await UntilAsync(group, "one=v2 two=");
        Assert.Equal(_one.Session.Id, (await _two.ExistsAsync(Path + "/one"))!.Value.EphemeralOwner);
        await one.DisposeAsync();

        Assert.Equal(["two"], (await group.GetMembersAsync()).Select(static m => m.Id));
        await UntilAsync(group, "two=");
        await one.DisposeAsync();
    }

    [Fact]
    public async Task A_nested_group_is_not_listed_as_a_member_of_its_parent_group()
    {
        IGroup group = _one.CreateGroup(Path);
        await using IPersistentNode nested = _one.CreateGroup(Path + "/night").Join("owl");
        await nested.WaitUntilPresentAsync();
        await using IPersistentNode member = group.Join("one");
        await member.WaitUntilPresentAsync();

        Assert.Equal(["one"], (await group.GetMembersAsync()).Select(static m => m.Id));
        await UntilAsync(group, "one=");
    }

    [Fact]
    public async Task A_group_member_repairs_its_znode_after_its_session_expires_or_the_znode_is_overwritten_or_deleted()
    {
        await using IPersistentNode one = _one.CreateGroup(Path).Join("one", "v1"u8.ToArray());
        await one.WaitUntilPresentAsync();
        long session = _one.Session.Id;

        await Fixture.EndSessionAsync(_one);
        await RecipeFixture.UntilAsync(
            async () => await _two.ExistsAsync(one.Path) is { } stat && stat.EphemeralOwner != session,
            "the new session owns the member's znode");
        await one.Status.FirstAsync(static s => s.State == PersistentNodeState.Present).Timeout(Hang.Limit).ToTask();
        await _two.SetAsync(one.Path, "rubbish"u8.ToArray());
        await UntilAsync(_two.CreateGroup(Path), "one=v1");
        long czxid = (await _two.ExistsAsync(one.Path))!.Value.Czxid;
        await _two.DeleteAsync(one.Path);
        await RecipeFixture.UntilAsync(
            async () => await _two.ExistsAsync(one.Path) is { } stat && stat.Czxid != czxid, "the member is recreated");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Joining_with_an_id_in_use_waits_until_its_owner_leaves(bool byTheSameClient)
    {
        IPersistentNode first = _one.CreateGroup(Path).Join("same", "first"u8.ToArray());
        await first.WaitUntilPresentAsync();
        IPersistentNode second = (byTheSameClient ? _one : _two).CreateGroup(Path).Join("same", "second"u8.ToArray());
        await second.Status.FirstAsync(static s => s.Error is ZnodeExistsException).Timeout(Hang.Limit).ToTask();

        await UntilAsync(_two.CreateGroup(Path), "same=first");
        await first.DisposeAsync();
        await second.WaitUntilPresentAsync().AsTask().WaitAsync(Hang.Limit);
        await UntilAsync(_one.CreateGroup(Path), "same=second");
        await second.DisposeAsync();
        Assert.Empty(await _one.CreateGroup(Path).GetMembersAsync());
    }

    [Fact]
    public async Task Disposing_a_member_that_waits_for_a_duplicate_id_keeps_the_existing_members_znode()
    {
        await using IPersistentNode first = _one.CreateGroup(Path).Join("same");
        await first.WaitUntilPresentAsync();
        IPersistentNode second = _two.CreateGroup(Path).Join("same");
        await second.Status.FirstAsync(static s => s.Error is ZnodeExistsException).Timeout(Hang.Limit).ToTask();
        long czxid = (await _two.ExistsAsync(first.Path))!.Value.Czxid;

        await second.DisposeAsync();

        Assert.Equal(czxid, (await _two.ExistsAsync(first.Path))!.Value.Czxid);
    }

    [Fact]
    public async Task A_non_ephemeral_node_outlives_the_session_and_is_deleted_on_disposal()
    {
        IPersistentNode node = _one.KeepNode("/kept/node", "here"u8.ToArray(), new() { Ephemeral = false });
        await node.WaitUntilPresentAsync();
        long czxid = (await _two.ExistsAsync(node.Path))!.Value.Czxid;

        await Fixture.EndSessionAsync(_one);
        await node.SetAsync("still"u8.ToArray());

        Znode znode = (await _one.TryGetAsync(node.Path))!;
        Assert.Equal((czxid, 0, "still"), (znode.Stat.Czxid, znode.Stat.EphemeralOwner, Encoding.UTF8.GetString(znode.Data.Span)));
        await node.DisposeAsync();
        Assert.Null(await _one.ExistsAsync(node.Path));
    }

    [Fact]
    public async Task A_non_ephemeral_PersistentNode_changes_and_deletes_only_a_znode_that_it_created()
    {
        IPersistentNode first = _one.KeepNode("/kept/once", "first"u8.ToArray(), new() { Ephemeral = false });
        await first.WaitUntilPresentAsync();
        IPersistentNode second = _two.KeepNode("/kept/once", "second"u8.ToArray(), new() { Ephemeral = false });
        await second.Status.FirstAsync(static s => s.Error is ZnodeExistsException).Timeout(Hang.Limit).ToTask();

        Znode znode = (await _two.TryGetAsync(first.Path))!;
        Assert.Equal((0, "first"), (znode.Stat.Version, Encoding.UTF8.GetString(znode.Data.Span)));
        await second.DisposeAsync();
        Assert.Equal(znode.Stat.Czxid, (await _two.ExistsAsync(first.Path))!.Value.Czxid);
        await first.DisposeAsync();
        Assert.Null(await _two.ExistsAsync(first.Path));
    }

    [Fact]
    public async Task Disposing_the_client_fails_pending_waits_and_writes()
    {
        await using IPersistentNode first = _two.CreateGroup(Path).Join("same");
        await first.WaitUntilPresentAsync();
        IPersistentNode second = _one.CreateGroup(Path).Join("same");
        Task waiting = second.WaitUntilPresentAsync().AsTask();
        Task setting = second.SetAsync("x"u8.ToArray()).AsTask();

        await ((IAsyncDisposable)_one).DisposeAsync();

        await Assert.ThrowsAsync<ObjectDisposedException>(() => waiting.WaitAsync(Hang.Limit));
        await Assert.ThrowsAsync<ObjectDisposedException>(() => setting.WaitAsync(Hang.Limit));
        await second.DisposeAsync();
    }

    private static async Task UntilAsync(IGroup group, string members) => await group
        .FirstAsync(view => string.Join(' ', view.Members.Select(static m => $"{m.Id}={Encoding.UTF8.GetString(m.Data.Span)}")) == members)
        .Timeout(Hang.Limit)
        .ToTask();
}

public sealed class GroupInMemoryTests() : GroupContract(new FakeFixture());

public sealed class GroupOnEmbeddedServerTests() : GroupContract(new EmbeddedFixture());
