using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;
using NSubstitute;

namespace Coordination.Integrations.Tests;

public sealed class CacheInvalidationTests(ServerFixture fixture) : IClassFixture<ServerFixture>
{
    private readonly string _chroot = ServerFixture.NewChroot();

    private string Address => fixture.Server.ConnectionString + _chroot;

    [Theory]
    [InlineData("key", "kept")]
    [InlineData("keys", "kept")]
    [InlineData("tag", "kept")]
    [InlineData("tags", "kept")]
    [InlineData("*", null)]
    public async Task A_removed_cache_entry_disappears_locally_at_once_and_then_on_other_instances(string by, string? unrelated)
    {
        await using CacheInstance first = await StartAsync(Address), second = await StartAsync(Address);
        foreach (CacheInstance instance in (CacheInstance[])[first, second])
        {
            await instance.GetAsync("a", "old", "red", "round");
            await instance.GetAsync("b", "kept", "blue");
            Assert.Equal("old", await instance.FindAsync("a"));
        }

        await (by switch
        {
            "key" => first.Cache.RemoveAsync("a"),
            "keys" => first.Cache.RemoveAsync(["x", "a", "a"]),
            "tag" => first.Cache.RemoveByTagAsync("round"),
            "tags" => first.Cache.RemoveByTagAsync(["green", "red"]),
            _ => first.Cache.RemoveByTagAsync("*"),
        });

        Assert.Equal("new", await first.GetAsync("a", "new", "round", "red"));
        await second.WaitForAsync("a", null);
        Assert.Equal((unrelated, unrelated), (await first.FindAsync("b"), await second.FindAsync("b")));
    }

    [Fact]
    public async Task A_cache_hit_needs_no_server_and_HybridCache_key_validation_is_unchanged()
    {
        await using EmbeddedLink link = fixture.Server.OpenLink();
        await using CacheInstance instance = await StartAsync(link.ConnectionString + _chroot);
        link.Block();

        await instance.GetAsync("0123456789", "first", "red");
        await instance.GetAsync(" ", "first");

        Assert.Equal("first", await instance.GetAsync("0123456789", "second", "red"));
        Assert.Equal("second", await instance.GetAsync(" ", "second"));
        link.Restore();
    }

    [Fact]
    public async Task A_slow_value_factory_cannot_restore_a_cache_entry_that_was_removed_meanwhile()
    {
        var shared = new SharedCache();
        await using CacheInstance first = await StartAsync(Address, shared), second = await StartAsync(Address, shared);
        await second.GetAsync("marker", "set", "red");
        TaskCompletionSource entered = new(), loaded = new();
        Task<string> slow = second.Cache.GetOrCreateAsync("a", LoadAsync, tags: ["red"]).AsTask();
        await entered.Task.WaitAsync(Hang.Limit);

        await first.Cache.RemoveByTagAsync("red");
        await second.WaitForAsync("marker", null);
        loaded.SetResult();

        Assert.Equal("old", await slow);
        Assert.Equal((null, null), (await first.FindAsync("a"), await second.FindAsync("a")));

        async ValueTask<string> LoadAsync(CancellationToken cancellationToken)
        {
            entered.SetResult();
            await loaded.Task.WaitAsync(Hang.Limit, cancellationToken);
            return "old";
        }
    }

    [Fact]
    public async Task SetAsync_updates_other_instances_and_its_tags_apply_even_if_readers_omit_them()
    {
        var shared = new SharedCache();
        await using CacheInstance first = await StartAsync(Address, shared), second = await StartAsync(Address, shared);
        await second.GetAsync("a", "old");

        await first.Cache.SetAsync("a", "set", tags: ["red"]);

        Assert.Equal("set", await first.GetAsync("a", "loaded"));
        await second.WaitForAsync("a", "set");
        await using CacheInstance started = await StartAsync(Address, shared);
        Assert.Equal("set", await started.GetAsync("a", "loaded", "red"));

        await second.Cache.RemoveByTagAsync("red");
        Assert.Null(await second.FindAsync("a"));
        await first.WaitForAsync("a", null);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task RemoveAsync_fails_while_disconnected_and_missed_cache_removals_are_applied_in_the_next_session(bool serveStale)
    {
        await using EmbeddedLink link = fixture.Server.OpenLink();
        await using CacheInstance connected = await StartAsync(Address);
        await using var instance = new CacheInstance(link.ConnectionString + _chroot, configure: o => o.ServeStaleWhileDisconnected = serveStale);
        await instance.GetAsync("a", "old");
        await instance.GetAsync("b", "kept");

        await link.RefuseAsync();
        await fixture.Server.ExpireSessionAsync(instance.Client.Session.Id);
        await connected.Cache.RemoveAsync("a");
        await Assert.ThrowsAsync<ConnectionUnavailableException>(
            () => instance.ClientClock.AdvanceUntilAsync(instance.Cache.RemoveAsync("x").AsTask(), TimeSpan.FromSeconds(15)));
        await instance.WaitForAsync("a", serveStale ? "old" : null);
        Assert.Equal(serveStale ? "old" : "loaded", await instance.GetAsync("a", "loaded"));

        link.Restore();
        await instance.WaitForAsync("b", "kept");
        await instance.WaitForAsync("a", null);
    }

    [Fact]
    public async Task A_cache_removal_is_retried_if_its_reply_is_lost()
    {
        await using EmbeddedLink link = fixture.Server.OpenLink();
        await using CacheInstance instance = await StartAsync(link.ConnectionString + _chroot);
        await instance.Cache.RemoveAsync("a");
        await instance.GetAsync("a", "old");

        Task dropped = link.LoseNextReplyAsync();
        await instance.Cache.RemoveAsync("a");

        await dropped.WaitAsync(Hang.Limit);
        Assert.Null(await instance.FindAsync("a"));
    }

    [Fact]
    public async Task Reads_bypass_the_cache_if_no_server_responds_at_startup()
    {
        await using EmbeddedLink link = fixture.Server.OpenLink();
        await link.RefuseAsync();
        await using var instance = new CacheInstance(link.ConnectionString + _chroot, configure: static o => o.ServeStaleWhileDisconnected = true);

        Task<string> read = instance.GetAsync("a", "first");
        await instance.ApplicationClock.AdvanceToTimerAsync(TimeSpan.FromSeconds(3));

        Assert.Equal(("first", "second"), (await read, await instance.GetAsync("a", "second")));
        link.Restore();
        await instance.WaitUntilCachingAsync();
    }

    [Fact]
    public async Task A_removed_cache_entry_stays_removed_if_the_znode_that_recorded_its_removal_is_deleted()
    {
        await using CacheInstance instance = await StartAsync(Address);
        await instance.GetAsync("a", "old");
        await instance.Cache.RemoveAsync("a");
        await instance.GetAsync("b", "marker");
        await using CacheInstance second = await StartAsync(Address);
        await second.GetAsync("b", "marker");

        string bucket = (await instance.Client.GetChildrenAsync("/cache")).Names.Single(static name => name != "all");
        await instance.Client.DeleteAsync($"/cache/{bucket}");

        await instance.WaitForAsync("b", null);
        await second.WaitForAsync("b", null);
        await instance.WaitUntilCachingAsync();
        Assert.Null(await instance.FindAsync("a"));
    }

    [Fact]
    public async Task Cache_invalidation_keeps_working_after_the_servers_data_is_erased()
    {
        var shared = new SharedCache();
        EmbeddedServerOptions options = new() { Port = LoopbackPort.Free(), TimeProvider = new FakeTimeProvider() };
        await using EmbeddedServer before = await EmbeddedServer.StartAsync(options);
        await using CacheInstance instance = await StartAsync(before.ConnectionString, shared);
        await instance.GetAsync("a", "old");
        for (int i = 0; i < 20; i++)
            await instance.Cache.RemoveAsync("a");

        await before.KillAsync();
        await using EmbeddedServer after = await EmbeddedServer.StartAsync(options);
        ICoordinationClient client = instance.Client;
        await Eventually.HoldsAsync(
            () => client.ConnectionProblem?.Contains("older than", StringComparison.Ordinal) == true, () => $"{client.ConnectionProblem}");

        // Advance the clock only once, because a second step could expire the new session.
        instance.ClientClock.Advance(new CoordinationOptions().SessionTimeout);
        await Eventually.HoldsAsync(() => client.Session.HistoryWasReset, static () => "the client has not reconnected.");
        await instance.WaitUntilCachingAsync();

        await using CacheInstance started = await StartAsync(after.ConnectionString, shared);
        Assert.Equal(("new", "new"), (await started.GetAsync("a", "new"), await instance.GetAsync("a", "new")));
        await instance.Cache.RemoveAsync("a");
        Assert.Null(await instance.FindAsync("a"));
    }

    [Fact]
    public async Task Other_instances_see_cache_removals_by_an_instance_with_a_stricter_default_ACL()
    {
        await using CacheInstance open = await StartAsync(Address);
        await using var strict = new CacheInstance(Address, client: UseCredentials);
        await open.GetAsync("a", "old");

        await strict.Cache.RemoveAsync("a");

        await open.WaitForAsync("a", null);
    }

    [Fact]
    public async Task An_instance_without_permission_warns_and_bypasses_the_cache_until_it_has_access()
    {
        await using var owner = new CacheInstance(Address, client: UseCredentials);
        await owner.WaitUntilCachingAsync();
        await using var denied = new CacheInstance(Address);

        Assert.Equal(("first", "second"), (await denied.GetAsync("a", "first"), await denied.GetAsync("a", "second")));
        Assert.Contains(denied.Log.GetSnapshot(), static record => record is { Category: "Coordination.Caching", Exception: AccessDeniedException });
        await Assert.ThrowsAsync<AccessDeniedException>(() => denied.Cache.RemoveAsync("a").AsTask());
        Assert.Contains("/cache failed: access is denied", await denied.DescribeHealthAsync(), StringComparison.Ordinal);

        await owner.Client.SetAclAsync("/cache", Acl.Open);
        await owner.Client.SetAclAsync("/cache/all", Acl.Open);
        await denied.ApplicationClock.AdvanceToTimerAsync(TimeSpan.FromSeconds(5));
        await denied.WaitUntilCachingAsync();
        await Eventually.HoldsAsync(
            async () => (await denied.DescribeHealthAsync())?.Contains("/cache", StringComparison.Ordinal) != true,
            static () => "the denied removal is still not published.");
    }

    [Fact]
    public async Task A_cache_removal_fails_instead_of_copying_an_ACL_with_masked_password_hashes()
    {
        await using var instance = new CacheInstance(Address, client: UseCredentials);
        await instance.WaitUntilCachingAsync();
        Acl creator = Assert.Single((await instance.Client.GetAclAsync("/cache/all")).Entries);
        await instance.Client.SetAclAsync("/cache/all", [creator with { Permissions = Permissions.Read | Permissions.Write }]);

        var error = await Assert.ThrowsAsync<CoordinationException>(() => instance.Cache.RemoveAsync("a").AsTask());

        Assert.Contains("ADMIN", error.Message, StringComparison.Ordinal);
        Assert.Equal("all", Assert.Single((await instance.Client.GetChildrenAsync("/cache")).Names));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Registering_another_HybridCache_after_AddCacheInvalidation_fails_at_startup(bool isRegisteredLast)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddHybridCache();
        builder.Services.AddSingleton(Substitute.For<HybridCache>());
        ICoordinationBuilder client = builder.AddCoordination(Address).UseTestClock().AddCacheInvalidation("/cache");
        if (isRegisteredLast)
            builder.Services.AddSingleton(Substitute.For<HybridCache>());
        Assert.Throws<InvalidOperationException>(() => client.AddCacheInvalidation("/other"));
        using IHost host = builder.Build();

        Exception? error = await Record.ExceptionAsync(() => host.StartAsync());

        Assert.Equal(isRegisteredLast ? typeof(InvalidOperationException) : null, error?.GetType());
    }

    private static void UseCredentials(CoordinationOptions options)
    {
        options.Credentials.Add(CoordinationCredential.Digest("shop", "secret"));
        options.DefaultAccess = DefaultAccess.Creator;
    }

    private static async Task<CacheInstance> StartAsync(string address, SharedCache? shared = null)
    {
        var instance = new CacheInstance(address, shared);
        await instance.WaitUntilCachingAsync();
        return instance;
    }
}
