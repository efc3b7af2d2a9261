using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Dashboard.Tests;

public sealed class OverviewTests
{
    [Fact]
    public async Task The_overview_lists_problems_with_locks_services_jobs_and_configuration()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider(DateTimeOffset.UtcNow.AddHours(-1)) });
        await using Site site = await Site.WithStoppedClockAsync(server.ConnectionString);
        foreach (string path in (string[])["/locks/stuck", "/locks/stuck", "/locks/alone", "/leaders/standby", "/leaders/standby"])
            await site.QueueAsync(path, "worker");
        await site.CreateAsync("/services/orders/one", """{"name":"orders","registrationTimeUTC":1,"enabled":false}""");
        await site.CreateAsync("/services/stock/one", """{"name":"stock","registrationTimeUTC":1}""");
        await site.CreateAsync("/scheduled-jobs/report/state", """{"version":1,"schedule":"@daily","runs":[]}""");
        await site.CreateAsync("/scheduled-jobs/paused/state", """{"version":1,"schedule":"@daily","runs":[],"paused":true}""");
        await site.CreateAsync("/config/Vat", "21%");
        await site.CreateAsync(
            "/:config-status/%2Fconfig/instance",
            """{"application":"orders","host":"h","processId":1,"layout":0,"zxids":{"/":9223372036854775807},"rejection":"Vat is invalid."}""");

        JsonNode overview = await site.ViewAsync("overview", static data => Areas(data).All(static area => (bool)area["isChecked"]!));

        Assert.Equal(
            ["locks /locks/stuck", "services orders", "jobs report", "configuration /config"],
            Areas(overview).SelectMany(static area => Problems(area).Select(problem => $"{area["name"]} {problem["subject"]}")));
        Assert.Contains("No running instance has this job.", overview.ToJsonString(), StringComparison.Ordinal);
        Assert.Contains("1 instance rejected the current values.", overview.ToJsonString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_hold_that_exceeds_its_limit_becomes_a_problem_without_a_waiter()
    {
        await using Site site = await Site.StartAsync();
        const string Holder = "/locks/slow/_c_1-lock-0000000001";
        await site.CreateAsync(Holder, "web-1 _c_queue=Converter", CreateKind.Ephemeral);
        JsonNode overview = await site.ViewAsync("overview", static data => Areas(data).All(static area => (bool)area["isChecked"]!));
        Assert.Empty(Areas(overview).SelectMany(Problems));

        await site.Client.SetAsync(Holder, "web-1 _c_queue=Converter;overdue=120000"u8.ToArray());

        overview = await site.ViewAsync("overview", static data => Areas(data).SelectMany(Problems).Any());
        Assert.Contains("queue handler Converter on web-1 (limit 2m", Assert.Single(Areas(overview).SelectMany(Problems)).ToJsonString(), StringComparison.Ordinal);
        await site.ViewAsync("locks", static data => data.ToJsonString().Contains("\"isOverdue\":true", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Old_holders_are_a_fact_that_leaves_out_partitions_jobs_and_elections()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider(DateTimeOffset.UtcNow.AddHours(-1)) });
        await using Site site = await Site.WithStoppedClockAsync(server.ConnectionString);
        await site.CreateAsync("/workers/members/01234567-1111-8111-9111-111189abcdef", kind: CreateKind.Ephemeral);
        foreach (string path in (string[])["/locks/shows/7", "/workers/partitions/a", "/scheduled-jobs/report/running", "/leaders/main"])
            await site.QueueAsync(path, "worker");

        JsonNode overview = await site.ViewAsync("overview", static data => Areas(data).All(static area => (bool)area["isChecked"]!)
            && Areas(data).Any(static area => (string?)area["fact"] == "1 lock holder queued over a minute ago: /locks/shows/7 (worker)."));

        Assert.All(Areas(overview), static area => Assert.Empty(Problems(area)));
        Assert.Equal(["/locks/shows/7", "/scheduled-jobs/report/running"], Site.Column((await site.ViewAsync("locks"))["list"], "path"));
        Assert.Equal(["1 known partition, 1 running"], Site.Column((await site.ViewAsync("partitions"))["list"], "summary"));
    }

    [Fact]
    public async Task An_instance_that_stands_by_is_not_reported_as_failing_work()
    {
        await using Site site = await Site.StartAsync();
        await site.CreateAsync("/w/members/01234567-1111-8111-9111-111189abcdef", "0123456789abcdef failing standby", CreateKind.Ephemeral);
        await site.CreateAsync("/:config-status/failing-work/one", """
            {"path":"/w","instance":"web-2","count":1,
            "failures":[{"name":"(all partitions)","exception":"System.IO.IOException","since":"2030-01-01T02:00:00Z"}]}
            """, CreateKind.Ephemeral);

        JsonNode overview = await site.ViewAsync("overview", static data => Areas(data).All(static area => (bool)area["isChecked"]!));

        Assert.Contains(
            "web-2 stands by after failures with System.IO.IOException, and will be tried again.",
            Assert.Single(Areas(overview).SelectMany(Problems)).ToJsonString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_dropped_request_for_metrics_is_not_taken_for_missing_inherited_ACLs()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new()
        {
            TimeProvider = new FakeTimeProvider(DateTimeOffset.UtcNow),
            Configure = static options => options.Security.InheritAcls = true,
        });
        await using FaultProxy link = CommandDropper.Start(server.ConnectionString, "mntr");
        await using Site site = await Site.WithStoppedClockAsync(link.ConnectionString);
        await site.CreateAsync("/apps/:registry/orders", """{"root":"/orders"}""");
        await site.CreateAsync("/orders/config");
        await site.Client.SetAclAsync("/orders", [new(Permissions.All, "ip", "127.0.0.1")]);

        JsonNode overview = await site.ViewAsync("overview", static data => Areas(data).All(static area => (bool)area["isChecked"]!));

        Assert.DoesNotContain("inherited ACLs, so", overview.ToJsonString(), StringComparison.Ordinal);
        Assert.Contains("did not answer", overview.ToJsonString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_long_rebalance_is_a_fact_and_no_problem()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider(DateTimeOffset.UtcNow.AddHours(-1)) });
        await using Site site = await Site.WithStoppedClockAsync(server.ConnectionString);
        await site.CreateAsync("/workers/members/01234567-1111-8111-9111-111189abcdef", kind: CreateKind.Ephemeral);
        await site.QueueAsync("/workers/partitions/a", "web-1");
        await site.QueueAsync("/workers/partitions/a", "web-2");

        JsonNode overview = await site.ViewAsync(
            "overview", static data => data.ToJsonString().Contains("for the work on web-1 to stop", StringComparison.Ordinal));

        Assert.All(Areas(overview), static area => Assert.Empty(Problems(area)));
    }

    [Fact]
    public async Task The_overview_lists_the_checks_that_could_not_run()
    {
        await using Site site = await Site.StartAsync();
        await site.CreateAsync("/scheduled-jobs", acl: [new(Permissions.All, "ip", "192.0.2.1")]);

        JsonNode overview = await site.ViewAsync("overview", static data =>
            Areas(data).All(static area => (string?)area["name"] == "jobs" ? area["error"] is not null : (bool)area["isChecked"]!));

        Assert.Equal(["jobs"], Areas(overview).Where(static area => !(bool)area["isChecked"]!).Select(static area => (string?)area["name"]));
        Assert.Contains("skipped", (string?)Areas(overview).Single(static area => (string?)area["name"] == "locks")["note"], StringComparison.Ordinal);
        Assert.All(Areas(overview), static area => Assert.Empty(Problems(area)));

        await site.Server.StopAsync();

        await site.ViewAsync("overview", static data =>
            Areas(data).First()["problems"]!.AsArray().Count > 0 && Areas(data).Skip(1).All(static area => !(bool)area["isChecked"]!));
    }

    /// <summary>Leaves out the problems that depend on the disk and the load of the machine.</summary>
    private static IEnumerable<JsonNode> Problems(JsonNode area) =>
        area["problems"]!.AsArray().OfType<JsonNode>().Where(static problem => (string?)problem["check"] is not ("disk" or "fsync" or "latency"));

    private static IEnumerable<JsonNode> Areas(JsonNode overview) => overview["areas"]!.AsArray().OfType<JsonNode>();
}
