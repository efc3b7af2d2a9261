using System.Text;
using Coordination.Cli.Certificates;
using Coordination.Cli.Ensembles;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Doctor;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Cli.Tests.Ensembles;

public sealed class DoctorApplicationTests
{
    private const string FailedJob = """
        {"version":1,"schedule":"@daily","runs":[{"scheduledTime":"1970-01-01T00:00:00Z","attempt":1,
        "startTime":"1970-01-01T00:00:01Z","instance":"web/7","fencingToken":5,"outcome":"Failed","error":"hunter2"}]}
        """;

    private static readonly Acl[] Own = [new(Permissions.All, "ip", "127.0.0.1")];
    private static readonly Acl[] Foreign = [new(Permissions.All, "ip", "192.0.2.1")];

    [Fact]
    public async Task Doctor_reports_failing_jobs_and_rejected_configuration_in_any_chroot()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await CreateAsync(tool, "/a/b/scheduled-jobs/report/state", FailedJob);
        await CreateAsync(tool, "/a/b/scheduled-jobs/report/instances/one");
        await CreateAsync(tool, "/c/config/Vat", "21%");
        await CreateAsync(tool, "/c/:config-status/%2Fconfig/one",
            """{"application":"c","host":"h","processId":1,"layout":0,"zxids":{"/":9223372036854775807},"rejection":"Vat is invalid."}""");

        ILookup<string, string> found = await ExamineAsync(tool);

        Assert.Equal(["/a/b/scheduled-jobs/report: The last attempt did not succeed (Failed)."], found["warning jobs"]);
        Assert.Matches("^/c/config: 1 instance rejected .* Vat is invalid", Assert.Single(found["warning configuration"]));
    }

    [Fact]
    public async Task Doctor_and_the_scans_name_what_they_may_not_read_and_reach_the_applications_under_it()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await CreateAsync(tool, "/apps/:registry/orders", """{"root":"/closed/orders"}""");
        await CreateAsync(tool, "/apps/:registry/damaged", "{");
        await CreateAsync(tool, "/closed/orders/scheduled-jobs/report/state", FailedJob);
        await CreateAsync(tool, "/closed/orders/services/orders/one", """{"name":"orders","registrationTimeUTC":1}""");
        await CreateAsync(tool, "/closed/own/scheduled-jobs/report/state", FailedJob);
        await tool.Client.SetAclAsync("/closed", Foreign);

        ILookup<string, string> found = await ExamineAsync(tool, "--server", tool.Server.ConnectionString + "/closed/own");

        Assert.Equal(2, found["warning jobs"].Count());
        Assert.Contains("/closed", Assert.Single(found["note skipped"]), StringComparison.Ordinal);
        Assert.Contains(found["warning applications"], static message => message.Contains("/apps/:registry/damaged", StringComparison.Ordinal));
        Assert.Contains(found["warning applications"], static message => message.Contains("/closed/orders", StringComparison.Ordinal));
        Assert.Contains("incomplete", (await tool.RunAsync("doctor")).Lines[^1], StringComparison.Ordinal);
        Assert.Contains("/closed/orders/services", (await tool.SucceedAsync("services")).Output, StringComparison.Ordinal);
        (await tool.RunAsync("locks")).Expect(ExitCodes.Success, "in the znodes that you may read");
        (await tool.RunAsync("jobs")).Expect(ExitCodes.Success, "--app with one of: orders");
    }

    [Theory]
    [InlineData("")]
    [InlineData("/apps/orders")]
    [InlineData("/apps/billing")]
    public async Task A_shared_instance_is_listed_once_from_any_chroot(string chroot)
    {
        await using TestTool tool = await TestTool.StartAsync();
        foreach (string parent in (string[])["/apps/:services", "/apps/orders/services"])
            await CreateAsync(tool, $"{parent}/orders/one", """{"name":"orders","registrationTimeUTC":1}""");

        CommandResult listed = await tool.SucceedAsync("services", "--json", "--server", tool.Server.ConnectionString + chroot);

        Assert.Equal("/apps/:services/orders", Assert.Single(listed.Json.EnumerateArray()).GetProperty("path").GetString());
    }

    [Fact]
    public async Task Doctor_names_the_protections_that_a_server_does_not_enforce()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await CreateAsync(tool, "/orders/config/Db");
        await CreateAsync(tool, "/public/news");
        await tool.Client.SetAclAsync("/orders", Own);
        await tool.SucceedAsync("quota", "set", "/orders", "--count", "100");

        ILookup<string, string> found = await ExamineAsync(tool);

        Assert.EndsWith(": /orders/config, /orders/config/Db.", Assert.Single(found["warning exposed-znodes"]), StringComparison.Ordinal);
        Assert.EndsWith(": /orders.", Assert.Single(found["warning quota-acl"]), StringComparison.Ordinal);
    }

    [Fact]
    public async Task With_inherited_ACLs_nothing_is_exposed_and_only_a_quota_that_an_application_may_change_is_reported()
    {
        await using TestTool tool = await TestTool.StartAsync(new() { Configure = static options => options.Security.InheritAcls = true });
        await CreateAsync(tool, "/apps/:registry/orders", """{"root":"/orders","identities":["ip:192.0.2.1"]}""");
        await CreateAsync(tool, "/orders/config");
        await CreateAsync(tool, "/zookeeper/quota/orders/zookeeper_limits", "count=100,bytes=-1");
        await tool.Client.SetAclAsync("/orders", Own);
        await tool.Client.SetAclAsync("/zookeeper", Own);

        Assert.Empty((await ExamineAsync(tool)).Select(static found => found.Key)
            .Intersect(["warning exposed-znodes", "warning inherited-acls", "warning quota-acl", "warning applications"]));
        await tool.Client.SetAclAsync("/zookeeper", [.. Own, .. Foreign]);
        Assert.Single((await ExamineAsync(tool))["warning quota-acl"]);
    }

    [Theory]
    [InlineData(90, "/apps/orders/locks/migrations: 1 client waiting for web-1.")]
    [InlineData(-3600, null)]
    public async Task A_long_wait_for_a_lock_is_a_note_unless_it_is_for_an_election_or_a_partition(int seconds, string? message)
    {
        await using TestTool tool = await TestTool.StartAsync(new() { TimeProvider = new FakeTimeProvider(DateTimeOffset.UtcNow.AddSeconds(-seconds)) });
        async Task QueueAsync(string path, string name) => await tool.Client.CreateAsync(
            $"/apps/orders/{path}/_c_{Guid.NewGuid()}-lock-", Encoding.UTF8.GetBytes(name),
            new() { Kind = CreateKind.EphemeralSequential, CreateParents = true });
        await tool.Client.CreateAsync(
            "/apps/orders/w/members/01234567-1111-8111-9111-111189abcdef", ReadOnlyMemory<byte>.Empty,
            new() { Kind = CreateKind.Ephemeral, CreateParents = true });
        await QueueAsync("locks/alone", "web-1");
        foreach (string path in (string[])["locks/migrations", "leaders/forecast", "w/partitions/a"])
        {
            await QueueAsync(path, "web-1");
            await QueueAsync(path, "web-2");
        }

        ILookup<string, string> found = await ExamineAsync(tool);

        Assert.Equal(message, found["note locks"].SingleOrDefault()?.Split(" This began")[0]);
        Assert.Empty(found["warning locks"]);
    }

    [Theory]
    [InlineData("mntr")]
    [InlineData("diag")]
    public async Task A_dropped_request_is_reported_as_unanswered(string command)
    {
        await using TestTool tool = await TestTool.StartAsync(new()
        {
            Configure = static options =>
            {
                options.Security.InheritAcls = true;
                options.FourLetterWords = new HashSet<string> { "srvr", "mntr" };
            },
        });
        await CreateAsync(tool, "/apps/:registry/orders", """{"root":"/orders","identities":["ip:192.0.2.1"]}""");
        await CreateAsync(tool, "/orders/config");
        await CreateAsync(tool, "/zookeeper/quota/orders/zookeeper_limits", "count=100,bytes=-1");
        await tool.Client.SetAclAsync("/orders", Own);
        await tool.Client.SetAclAsync("/zookeeper", Own);
        await using FaultProxy link = CommandDropper.Start(tool.Server.ConnectionString, command);

        ILookup<string, string> found = await ExamineAsync(tool, "--server", link.ConnectionString);

        Assert.Contains(found["note skipped"], static message => message.Contains("did not answer", StringComparison.Ordinal));
        Assert.Equal(command == "mntr" ? 1 : 0, found["warning inherited-acls"].Count());
        Assert.All(
            found["warning inherited-acls"]
                .Concat(found["note skipped"].Where(message => message.Contains(link.ConnectionString, StringComparison.Ordinal))),
            static message => Assert.Contains("did not answer", message, StringComparison.Ordinal));
        Assert.Empty(found["warning exposed-znodes"].Concat(found["warning quota-acl"]));

        // Without a confirmation that the server passes ACLs on, only a copy is sure to protect a new znode.
        await tool.SucceedAsync("create", "/orders/new", "--server", link.ConnectionString);
        Assert.Equal(command == "mntr" ? Own : Acl.Open, (await tool.Client.GetAclAsync("/orders/new")).Entries);
    }

    [Fact]
    public void Doctor_names_the_member_that_differs_from_the_others()
    {
        var older = new EnsembleServer { Address = "zk2:2181", Role = ServerRole.Follower };
        Dictionary<string, string> metrics = new() { ["zk_inherit_acls"] = "1", ["zk_revoked_certificates"] = "2" };
        var mixed = new EnsembleStatus { Servers = [older with { Address = "zk1:2181", Metrics = metrics }, older] };

        Finding inheritance = Assert.Single(new ProtectionChecks(null!, mixed, new([], [])).Inheritance([]));

        Assert.Contains("by zk2:2181.", inheritance.Message, StringComparison.Ordinal);
        Assert.Contains("by zk2:2181.", Assert.Single(LedgerChecks.Revocation(mixed, revoked: 0)).Message, StringComparison.Ordinal);
        Assert.Single(LedgerChecks.Revocation(new() { Servers = [older] }, revoked: 1));
        Assert.Empty(LedgerChecks.Revocation(new() { Servers = [older] }, revoked: 0));
        Assert.Equal(
            "Cannot check certificate revocation, because zk2:2181 did not answer.",
            Assert.Single(LedgerChecks.Revocation(new() { Servers = [older with { MetricsProblem = "Reset." }] }, revoked: 1)).Message);
    }

    [Fact]
    public void An_issued_certificate_that_expires_soon_is_reported_unless_it_was_renewed_or_revoked()
    {
        DateTimeOffset now = DateTimeOffset.UnixEpoch;
        KnownCertificate Issued(string name, int days) => new("key", name, now.AddDays(days));

        IEnumerable<Finding> found = LedgerChecks.Expiry(
            [Issued("orders", 9), Issued("billing", 9), Issued("billing", 400), Issued("ann", 9) with { IsRevoked = true }], now);

        Assert.Equal("The certificate of orders expires on 1970-01-10.", Assert.Single(found).Message);
    }

    private static async Task CreateAsync(TestTool tool, string path, string text = "") =>
        await tool.Client.CreateAsync(path, Encoding.UTF8.GetBytes(text), new() { CreateParents = true, PersistentParents = true });

    /// <summary>Returns the messages by severity and check.</summary>
    private static async Task<ILookup<string, string>> ExamineAsync(TestTool tool, params string[] arguments) =>
        (await tool.RunAsync(["doctor", "--json", .. arguments])).Json.GetProperty("findings").EnumerateArray().ToLookup(
            static finding => $"{finding.GetProperty("severity")} {finding.GetProperty("check")}",
            static finding => finding.GetProperty("message").GetString()!);
}
