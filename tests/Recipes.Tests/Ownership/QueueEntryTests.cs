using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>On a Coordination server, one request enters a lock's queue, and the server deletes the parents.</summary>
public sealed class QueueEntryTests
{
    private static readonly CreateOptions Contender = new() { Kind = CreateKind.EphemeralSequential, TemporaryParentsUnder = "/locks", ListSiblings = true };

    [Theory]
    [InlineData("", "/locks/a")]
    [InlineData("/shop", "/locks/tenant/orders/7")]
    public async Task A_lock_on_a_new_name_costs_two_requests(string chroot, string path)
    {
        await using RequestLog log = await RequestLog.StartAsync(chroot);
        await log.Other.CreateAsync("/shop");
        var locks = new DistributedLockProvider(RecipeContext.Of(log.Client) with { Time = new FakeTimeProvider() }, new());

        await (await locks.CreateLockAt(path).AcquireAsync()).DisposeAsync();

        Assert.Equal([OpCode.Create2, OpCode.Delete], log.Requests);
        Assert.NotNull(await log.Other.ExistsAsync(chroot + path));
    }

    [Fact]
    public async Task The_server_deletes_the_parents_except_the_base_path_also_under_a_chroot_that_was_missing()
    {
        var time = new FakeTimeProvider();
        await using EmbeddedServer server = await FrozenTime.StartServerAsync(new EmbeddedServerOptions { TimeProvider = time });
        await using CoordinationClient client = FrozenTime.CreateClient(server.ConnectionString + "/shop/eu");
        await client.ConnectAsync();
        await using IDistributedLockHandle first = await client.CreateLock("/other/first").AcquireAsync();
        await (await client.CreateLock("/locks/a/b").AcquireAsync()).DisposeAsync();

        time.Advance(TimeSpan.FromSeconds(2));

        await RecipeFixture.UntilChildrenAsync(client, "/locks", 0);
        Assert.NotNull(await client.ExistsAsync("/locks"));
    }

    [Fact]
    public async Task Each_parent_gets_the_ACL_that_the_application_chooses_for_it()
    {
        Acl[] own = [Acl.Open[0] with { Permissions = Permissions.All & ~Permissions.Write }];
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using CoordinationClient client =
            TestClient.From(new() { ConnectionString = server.ConnectionString }, new() { ChooseAccess = path => path == "/locks/a" ? own : null });
        await client.ConnectAsync();

        Znode znode = await client.CreateAsync("/locks/a/b/q", default, Contender with { Acl = Acl.ReadOnly });

        Assert.Equal(own, (await client.GetAclAsync("/locks/a")).Entries);
        Assert.Equal(Acl.Open, (await client.GetAclAsync("/locks/a/b")).Entries);
        Assert.Equal(Acl.ReadOnly, (await client.GetAclAsync(znode.Path)).Entries);
    }

    [Theory]
    [InlineData("/", true)]
    [InlineData("/locks/a", false)]
    public async Task A_chosen_ACL_allows_an_entry_if_the_parents_share_it(string from, bool isEntry)
    {
        Acl[] own = [Acl.Open[0] with { Permissions = Permissions.All & ~Permissions.Write }];
        await using RequestLog log = await RequestLog.StartAsync();
        await using CoordinationClient client = TestClient.From(
            new() { ConnectionString = log.Proxy.ConnectionString }, new() { ChooseAccess = path => path.IsAtOrBelow(from) ? [.. own] : null });
        await client.ConnectAsync();

        await client.CreateAsync("/locks/a/q", default, Contender);

        Assert.Equal(isEntry, !log.Requests.Contains(OpCode.CreateContainer));
        Assert.Equal(isEntry ? own : Acl.Open, (await client.GetAclAsync("/locks")).Entries);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_follower_offers_entries_only_if_the_leaders_cleanup_has_no_rate_limit(bool isLimited)
    {
        await using EmbeddedEnsemble ensemble = await EmbeddedEnsemble.StartAsync(3, new()
        {
            TimeProvider = new FakeTimeProvider(),
            Configure = (id, options) => options.ContainersPerMinute = isLimited && id != 1 ? 10_000 : int.MaxValue,
        });
        if ((await ensemble.WaitForLeaderAsync()).Id == 1)
            await ensemble.TransferLeadershipAsync(3);
        await using CoordinationClient client = FrozenTime.CreateClient(ensemble[1].ConnectionString);

        await client.SyncAsync("/");

        Assert.Equal(!isLimited, await client.CallAsync(static (parts, _, _) => ValueTask.FromResult(parts.Operations.Loop.IsOfferedEntries), 0, default));
    }

    [Fact]
    public async Task A_denied_parent_is_named_in_the_exception()
    {
        await using RequestLog log = await RequestLog.StartAsync();
        await log.Other.CreateAsync("/locks", default, new() { Acl = Acl.ReadOnly });

        var denied = await Assert.ThrowsAsync<AccessDeniedException>(() => log.Client.CreateAsync("/locks/a/q", default, Contender).AsTask());

        Assert.Equal("/locks/a", denied.Path?.Value);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_client_reads_a_queue_that_is_too_long_for_the_response(bool survivesLostReply)
    {
        const int Others = 1100;
        await using RequestLog log = await RequestLog.StartAsync();
        await Task.WhenAll(Enumerable.Range(0, Others).Select(_ => log.Client.CreateAsync("/locks/a/q", default, Contender with { ListSiblings = false }).AsTask()));
        Assert.DoesNotContain(OpCode.GetChildren2, log.Requests);

        Znode znode = await log.Client.CreateAsync("/locks/a/q", default, Contender with { SurviveLostReply = survivesLostReply });

        Assert.Equal(Others + 1, znode.Siblings!.Names.Count);
        Assert.Contains(OpCode.GetChildren2, log.Requests);
    }

    [Fact]
    public async Task Creates_that_wait_for_a_server_without_the_extension_create_their_parents_and_keep_their_order()
    {
        await using EmbeddedServer standard = await FrozenTime.StartLockServerAsync(isStandard: true);
        await using CoordinationClient client = FrozenTime.CreateClient(standard.ConnectionString);
        await client.ConnectAsync();

        // These are the calls that a client has queued while its previous server still offered the extension.
        QueueEntryCall[] calls = await client.CallAsync(
            static async (parts, count, _) =>
            {
                QueueEntryCall[] queued =
                    [.. Enumerable.Range(0, count).Select(_ => QueueEntryCall.TryCreate(parts.Operations, "/locks/a/q", [], Contender, "/locks/a", "/locks")!)];
                parts.Operations.Loop.Send([.. queued]);
                await Task.WhenAll(queued.Select(static call => call.Task));
                return queued;
            },
            2,
            CancellationToken.None);

        Assert.Equal("/locks/a/q0000000000", (await calls[0].Task).Body.Path);
        Assert.Equal("/locks/a/q0000000001", (await calls[1].Task).Body.Path);
        Assert.All(calls, static call => Assert.Equal(0, call.Entered?.Created));
    }
}
