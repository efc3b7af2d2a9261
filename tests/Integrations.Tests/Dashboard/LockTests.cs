using System.Net;
using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Dashboard.Tests;

public sealed class LockTests
{
    [Fact]
    public async Task Locks_are_sorted_by_waiters_or_age_across_all_pages()
    {
        var time = new FakeTimeProvider();
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = time });
        await using Site site = await Site.WithStoppedClockAsync(server.ConnectionString);
        await site.QueueAsync("/locks/y-oldest", "holder");
        time.Advance(TimeSpan.FromSeconds(1));
        await site.CreateAsync("/locks/a");
        await Task.WhenAll(Enumerable.Range(10, 50).Select(i => site.QueueAsync($"/locks/a/{i}", "holder")));
        foreach (string name in (string[])["z-busiest", "z-busiest", "z-busiest", "x-busy", "x-busy"])
            await site.QueueAsync($"/locks/{name}", "contender");

        Assert.Equal(["/locks/z-busiest", "/locks/x-busy", "/locks/a/10"], Site.Column((await site.ViewAsync("locks?sort=waiters"))["list"], "path").Take(3));
        Assert.Equal("/locks/y-oldest", Site.Column((await site.ViewAsync("locks?sort=age"))["list"], "path").First());
        Assert.Equal("/locks/a/10", Site.Column((await site.ViewAsync("locks"))["list"], "path").First());
    }

    [Fact]
    public async Task An_old_cycle_is_shown_on_the_pages_of_its_locks_and_in_the_overview()
    {
        const string Cycle = "Possible deadlock: web-1 holds /locks/a and waits for it again.";
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider(DateTimeOffset.UtcNow.AddSeconds(-20)) });
        await using Site site = await Site.WithStoppedClockAsync(server.ConnectionString);
        await site.QueueAsync("/locks/other", "web-2");
        await site.QueueAsync("/locks/a", "web-1");
        long token = (await site.Client.CreateLock("/locks/a").InspectAsync()).Holder!.FencingToken;
        await site.QueueAsync("/locks/a", FormattableString.Invariant($"web-1 _c_holds=/locks/a@{token}"));

        Assert.Equal(Cycle, $"{Assert.Single((await site.ViewAsync("locks"))["deadlocks"]!.AsArray())}");
        Assert.Single((await site.ViewAsync("locks?path=/locks/a"))["deadlocks"]!.AsArray());
        Assert.Empty((await site.ViewAsync("locks?path=/locks/other"))["deadlocks"]!.AsArray());
        JsonNode locks = (await site.ViewAsync("overview", static data => data.ToJsonString().Contains(Cycle, StringComparison.Ordinal)))["areas"]![1]!;
        Assert.True((int)locks["total"]! > 0 || locks["suspicion"] is not null, "The overview finds no problem.");
    }

    [Fact]
    public async Task After_a_minute_a_cycle_is_one_problem_in_place_of_its_waits()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider(DateTimeOffset.UtcNow.AddSeconds(-61)) });
        await using Site site = await Site.WithStoppedClockAsync(server.ConnectionString);
        long a = (await site.QueueAsync("/locks/a", "web-1")).Stat.Czxid;
        long b = (await site.QueueAsync("/locks/b", "web-2")).Stat.Czxid;
        await site.QueueAsync("/locks/b", FormattableString.Invariant($"web-1 _c_holds=/locks/a@{a}"));
        await site.QueueAsync("/locks/a", FormattableString.Invariant($"web-2 _c_holds=/locks/b@{b}"));
        await site.QueueAsync("/locks/slow", "web-3");
        await site.QueueAsync("/locks/slow", "web-4");

        JsonNode locks = (await site.ViewAsync("overview", static data => (bool)data["areas"]![1]!["isChecked"]!))["areas"]![1]!;

        Assert.Equal(
            ["deadlock /locks/a false", "locks /locks/slow false"],
            locks["problems"]!.AsArray().Select(static problem => $"{problem!["check"]} {problem["path"]} {problem["isSevere"]}"));
    }

    [Theory]
    [InlineData(ContenderNaming.Curator)]
    [InlineData(ContenderNaming.Kazoo)]
    [InlineData(ContenderNaming.Medallion)]
    public async Task The_dashboard_shows_the_lock_holders_application_and_can_ask_it_to_release(ContenderNaming naming)
    {
        await using Site site = await Site.StartAsync(
            static _ => { },
            static app =>
            {
                app.Services.GetRequiredService<IHostEnvironment>().ApplicationName = "Order service";
                app.MapCoordinationDashboard(configure: static options => options.WritePolicy = Site.Everyone);
            },
            (services, _) => services.AddCoordination(static _ => { }).AddLocks(configure: options => options.Naming = naming));
        await using IDistributedLockHandle handle = await site.App.Services.GetRequiredService<IDistributedLockProvider>().CreateLock("stock").AcquireAsync();
        JsonNode holder = (await site.ViewAsync("locks"))["list"]!["items"]![0]!["holders"]![0]!;
        string described = $"Order service {Environment.MachineName}/{Environment.ProcessId}";
        Assert.Equal($"{described} true", $"{holder["application"]} {holder["identity"]} {holder["canAsk"]}");

        Assert.Equal(HttpStatusCode.OK, (await site.PostAsync("release", new { path = holder["path"], created = holder["token"] })).Status);

        // The release request is written to the holder's znode. It is still there, because the holder has not accessed
        // ReleaseRequestedToken yet.
        await site.ViewAsync("locks?path=/locks/stock", data =>
            data["list"]!["items"]![0] is { } asked && $"{asked["application"]} {asked["identity"]} {asked["isAsked"]}" == $"{described} true");
        await Assert.ThrowsAsync<TaskCanceledException>(() => Task.Delay(Hang.Limit, handle.ReleaseRequestedToken));
        Assert.False(handle.HandleLostToken.IsCancellationRequested);
        Assert.Contains(site.Log, line => line.Contains($"requested the release of {holder["path"]}", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(ContenderNaming.Curator)]
    [InlineData(ContenderNaming.Kazoo)]
    public async Task A_release_request_keeps_a_custom_identity(ContenderNaming naming)
    {
        await using Site site = await Site.WritableAsync();
        IDistributedLock mutex = site.Client.CreateLock("/locks/a", new() { Naming = naming, Identity = "nightly backup" });
        await using IDistributedLockHandle handle = await mutex.AcquireAsync();

        (HttpStatusCode status, _) = await site.PostAsync("release", new { path = handle.HolderPath!.Value.Value, created = $"{handle.FencingToken}" });

        Assert.Equal((HttpStatusCode.OK, "__REVOKE__ nightly backup"), (status, (await site.Client.TryGetAsync(handle.HolderPath.Value))!.ReadText()));
    }

    [Fact]
    public async Task A_release_request_is_written_only_to_the_lock_holder_that_the_user_saw()
    {
        await using Site site = await Site.WritableAsync();
        Znode holder = await site.QueueAsync("/locks/a", "192.0.2.1");
        Znode[] others =
        [
            await site.QueueAsync("/locks/a", "waiter"),
            await site.QueueKazooAsync("/locks/python", "holder"),
            await site.QueueAsync("/app/latch", "leader", "latch-"),
            await site.QueueAsync("/leaders/selector", "leader"),
            await site.CreateAsync("/config/Vat", "19"),
        ];
        async Task<HttpStatusCode> RequestReleaseAsync(Znode znode, long token) =>
            (await site.PostAsync("release", new { path = znode.Path.Value, created = $"{token}" })).Status;

        Assert.Equal(HttpStatusCode.Conflict, await RequestReleaseAsync(holder, holder.Stat.Czxid - 1));
        foreach (Znode other in others)
        {
            Assert.Equal(HttpStatusCode.Conflict, await RequestReleaseAsync(other, other.Stat.Czxid));
            Assert.Equal(0, (await site.Client.ExistsAsync(other.Path))!.Value.Version);
        }

        Assert.Equal(HttpStatusCode.OK, await RequestReleaseAsync(holder, holder.Stat.Czxid));

        // Curator recognizes a revocation request only if the znode contains exactly this text.
        Assert.Equal("__REVOKE__", (await site.Client.TryGetAsync(holder.Path))!.ReadText());
        await site.Client.DeleteAsync(holder.Path);
        Assert.Equal(HttpStatusCode.Conflict, await RequestReleaseAsync(holder, holder.Stat.Czxid));
        Assert.Equal(0, (await site.Client.ExistsAsync(others[0].Path))!.Value.Version);
    }

    [Fact]
    public async Task The_overview_names_a_request_that_blocks_brief_attempts_and_breaking_its_lock_ends_it()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider(DateTimeOffset.UtcNow.AddMinutes(-6)) });
        await using Site site = await Site.StartAsync(
            static _ => { },
            static app =>
            {
                app.MapCoordinationDashboard(configure: static options => options.WritePolicy = Site.Everyone);
                app.MapPost("/shows/{id}", static (int id, bool hangs, CancellationToken ct) => Task.Delay(hangs ? Timeout.Infinite : 0, ct))
                    .RequireLock("shows/{id}", TimeSpan.Zero);
            },
            static (services, _) => services.AddCoordination(static _ => { }).AddLocks(),
            server.ConnectionString);
        async Task<HttpStatusCode> BookAsync(bool hangs) => (await site.SendAsync(HttpMethod.Post, $"/shows/7?hangs={hangs}", body: null)).Status;
        static JsonNode LocksOf(JsonNode overview) => overview["areas"]!.AsArray().Single(static area => (string?)area!["name"] == "locks")!;
        Task<HttpStatusCode> stuck = BookAsync(hangs: true);
        JsonNode quiet = await site.ViewAsync("overview", static data => (string?)LocksOf(data)["summary"] == "1 lock, 0 waiters");
        Assert.Equal(0, (int)LocksOf(quiet)["total"]!);

        Assert.Equal(HttpStatusCode.Conflict, await BookAsync(hangs: false));

        JsonNode problem = LocksOf(await site.ViewAsync("overview", static data => (int)LocksOf(data)["total"]! == 1))["problems"]![0]!;
        Assert.StartsWith($"The request POST /shows/{{id}} on {Environment.MachineName}/", (string?)problem["text"], StringComparison.Ordinal);
        JsonNode holder = (await site.ViewAsync($"locks?path={problem["path"]}"))["list"]!["items"]![0]!;
        Assert.Equal("POST /shows/{id}", (string?)holder["work"]);

        Assert.Equal(HttpStatusCode.OK, (await site.PostAsync("break", new { path = holder["path"], created = holder["token"] })).Status);

        Assert.Equal(HttpStatusCode.ServiceUnavailable, await stuck.WaitAsync(Hang.Limit));
        Assert.Equal(HttpStatusCode.OK, await BookAsync(hangs: false));
        Assert.Contains(site.Log, line => line.Contains($"broke a lock by deleting {holder["path"]}", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Only_the_holder_that_the_user_saw_is_deleted_and_only_with_write_access()
    {
        await using Site site = await Site.WritableAsync();
        await using Site readOnly = await Site.WithStoppedClockAsync(site.Server.ConnectionString);
        await site.CreateAsync("/pool-__lock__");
        Znode[] holders =
        [
            await site.QueueAsync("/locks/a", "192.0.2.1"),
            await site.QueueKazooAsync("/locks/python", "holder"),
            await site.QueueAsync("/locks/seats/leases", "holder", "lease-"),
            await site.CreateAsync($"/pool/{Guid.NewGuid():N}", "holder", CreateKind.Ephemeral),
        ];
        Znode[] others =
        [
            await site.QueueAsync("/locks/a", "waiter"),
            await site.QueueAsync("/app/latch", "leader", "latch-"),
            await site.QueueAsync("/leaders/selector", "leader"),
            await site.CreateAsync($"/group/{Guid.NewGuid():N}", "member", CreateKind.Ephemeral),
            await site.CreateAsync("/config/Vat", "19"),
        ];
        static async Task<HttpStatusCode> BreakAsync(Site site, Znode znode, long token) =>
            (await site.PostAsync("break", new { path = znode.Path.Value, created = $"{token}" })).Status;

        foreach (Znode other in others)
            Assert.Equal(HttpStatusCode.Conflict, await BreakAsync(site, other, other.Stat.Czxid));
        foreach (Znode holder in holders)
        {
            Assert.Equal(HttpStatusCode.Forbidden, await BreakAsync(readOnly, holder, holder.Stat.Czxid));
            Assert.Equal(HttpStatusCode.Conflict, await BreakAsync(site, holder, holder.Stat.Czxid - 1));
            Assert.Equal(HttpStatusCode.OK, await BreakAsync(site, holder, holder.Stat.Czxid));
            Assert.Null(await site.Client.ExistsAsync(holder.Path));
            Assert.Equal(HttpStatusCode.Conflict, await BreakAsync(site, holder, holder.Stat.Czxid));
        }

        foreach (Znode other in others)
            Assert.NotNull(await site.Client.ExistsAsync(other.Path));
    }

    [Theory]
    [InlineData(OpCode.GetData)]
    [InlineData(OpCode.SetData)]
    [InlineData(OpCode.Delete)]
    public async Task A_successor_with_the_same_name_survives_whenever_it_takes_over(OpCode before)
    {
        const string Name = "/lock-0000000000";
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider() });
        await using FaultProxy proxy = FaultProxy.Start(server.ConnectionString);
        await using CoordinationClient owner = TestClient.Create(server.ConnectionString);
        await using CoordinationClient breaker = TestClient.Create(proxy.ConnectionString);
        var ephemeral = new CreateOptions { Kind = CreateKind.Ephemeral };
        Znode holder = await owner.CreateAsync(Name, default, ephemeral);
        var reached = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var replaced = new ManualResetEventSlim();
        proxy.Filter = frame =>
        {
            bool isStep = frame is { Direction: FrameDirection.ToServer, Number: > 1 } && RawClient.ReadRecord<RequestHeader>(frame.Body.Span).Type == before;
            if (isStep && reached.TrySetResult())
                replaced.Wait(Hang.Limit);
            return FrameVerdict.Forward;
        };

        Task<bool> breaking = LockBreaker.BreakAsync(breaker, Name, holder.Stat.Czxid, default);
        await reached.Task.WaitAsync(Hang.Limit);
        await owner.DeleteAsync(Name);
        Znode successor = await owner.CreateAsync(Name, default, ephemeral);
        replaced.Set();

        if (before == OpCode.SetData)
        {
            CoordinationException late = await Assert.ThrowsAsync<CoordinationException>(() => breaking.WaitAsync(Hang.Limit));
            Assert.Contains("keeps the lock", late.Message, StringComparison.Ordinal);
            Assert.Equal(successor.Stat.Czxid, (await owner.ExistsAsync(Name))?.Czxid);
        }
        else
        {
            Assert.False(await breaking.WaitAsync(Hang.Limit));
            Assert.Equal(successor.Stat, await owner.ExistsAsync(Name));
        }
    }
}
