using System.Collections.Concurrent;
using System.IO.Compression;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Coordination.Cli.Tests.Applications;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Recipes.Tests;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;
using static Coordination.Cli.Tests.Applications.SecuredServer;

namespace Coordination.Cli.Tests.Recipes;

public sealed class FailingWorkTests
{
    [Fact]
    public async Task A_read_only_person_sees_failing_work_and_only_a_writer_moves_the_leader()
    {
        const string Handover = $"handover {WorkInstance.Healthy} --app orders";
        await using SecuredServer server = await StartAsync();
        await server.SucceedAsync("app add orders", "cert issue ann --read-only");
        await using CoordinationClient first = Connect(server), second = Connect(server);
        await using WorkInstance one = await WorkInstance.StartAsync(first, "web-1");
        await server.ExpectAsync(Handover, ExitCodes.Conflict, "no candidate other than its leader, web-1");
        await using WorkInstance two = await WorkInstance.StartAsync(second, "web-2");

        await ShowsAsync(server, $"leaders {AsAnn}", $"/apps/orders{WorkInstance.Broken} keeps failing", "on web-1 since 2", "on web-2 since 2");
        await ShowsAsync(server, $"leaders /leaders --failing --json {AsOrders}", $"\"{WorkInstance.Broken}\"", "System.InvalidOperationException");
        await ShowsAsync(
            server, $"partitions /apps/orders/workers {AsAnn}", "20 partitions, 10 running, 10 failing", "instance web-1: 10 partitions",
            "instance web-2: 10 partitions", "tenant-07: failing on web-", "HttpRequestException");
        await ShowsAsync(server, $"doctor {AsAnn}", "The elected service is failing on web-1, web-2", "10 partitions failing");
        Assert.All(
            (await server.SucceedAsync("leaders --json")).Json.EnumerateArray(),
            static election => Assert.Equal(JsonValueKind.Object, election.GetProperty("leader").ValueKind));
        await server.ExpectAsync($"handover {WorkInstance.Healthy}", ExitCodes.NotFound, "--app with one of: orders");
        await server.ExpectAsync("break-lock /locks/shows/7", ExitCodes.NotFound, "--app with one of: orders");
        await server.DenyAsync($"{Handover} {AsAnn}");

        ConcurrentQueue<LeadershipState> states = new();
        using IDisposable watch = one.Latch.Changes.Subscribe(change => states.Enqueue(change.State));
        Assert.Equal(["web-1 resigned.", "The new leader is web-2."], (await server.SucceedAsync(Handover)).Lines);
        await Eventually.HoldsAsync(() => states.Contains(LeadershipState.Resigned), () => string.Join(' ', states));
    }

    [Fact]
    public async Task Partitions_that_wait_or_have_no_owner_are_named_unless_an_unknown_member_hides_the_list()
    {
        await using TestTool tool = await TestTool.StartAsync(new() { TimeProvider = new FakeTimeProvider(DateTimeOffset.UtcNow.AddHours(-1)) });
        const string member = "01234567-1111-8111-9111-111189abcdef";
        await CreateAsync(tool, $"/w/members/{member}", "");
        await CreateAsync(tool, "/w/partitions/eu/5%25/_c_1-lock-0000000001", "web-1");
        await CreateAsync(tool, "/w/partitions/eu/5%25/_c_2-lock-0000000002", "web-2");
        await CreateAsync(tool, $"/team/members/{Guid.NewGuid()}", "an ordinary group");
        await CreateAsync(tool, "/:config-status/failing-work/damaged", """{"path":"/w","instance":"x","count":1,"failures":[null]}""");
        await CreateAsync(tool, $"/w/assignment/current/{member}.1.0", "web-2");
        await tool.Client.SetAsync("/w/assignment/current", Gzip($$"""
            {"version":1,"shares":[{"owner":"{{member}}","sets":["0123456789abcdef"],"partitions":["eu/5%","resting"]},
            {"owner":"gone","sets":["0123456789abcdef"],"partitions":["orphan"]}]}
            """));

        string[] lines = (await tool.SucceedAsync("partitions")).Lines;

        Assert.Equal("/w: 3 partitions, 1 waiting, 1 without an owner, 1 idle", lines[0]);
        Assert.StartsWith("  eu/5%: waiting on web-1 since ", lines[^3], StringComparison.Ordinal);
        Assert.Equal(["    web-2 takes over when that work has stopped", "  orphan: no owner"], lines[^2..]);
        Assert.Contains("note     /w: 1 partition waiting for the work on web-1 to stop", (await tool.RunAsync("doctor")).Output, StringComparison.Ordinal);

        await CreateAsync(tool, $"/w/members/{Guid.NewGuid()}", "");
        Assert.Equal(JsonValueKind.Null, (await tool.SucceedAsync("partitions", "--json")).Json[0].GetProperty("unowned").ValueKind);
    }

    [Fact]
    public async Task A_hold_past_its_limit_is_named_without_a_waiter_until_it_ends()
    {
        await using TestTool tool = await TestTool.StartAsync();
        IDistributedLock within = tool.Client.CreateLock("/locks/within", new() { MaximumHoldTime = TimeSpan.FromHours(1) });
        IDistributedLock past = tool.Client.CreateLock("/locks/past", new() { Identity = "web-1", MaximumHoldTime = TimeSpan.FromMilliseconds(1) });
        await using IDistributedLockHandle healthy = await within.AcquireAsync();
        const string Text = "/locks/past: Still held after the maximum hold time, although the work was canceled: web-1 (limit 1ms).";

        await using (await past.AcquireAsync())
        {
            await Eventually.HoldsAsync(async () => (await past.InspectAsync()).Holder?.ExceededHoldTime is not null, static () => "the hold is not overdue.");

            string report = (await tool.RunAsync("doctor")).Output;
            Assert.Matches($"warning +{Regex.Escape(Text[..40])}", report);
            Assert.DoesNotContain("/locks/within", report, StringComparison.Ordinal);
            Assert.Contains(Text, (await tool.RunAsync("locks")).Error, StringComparison.Ordinal);
        }

        Assert.DoesNotContain("/locks/", (await tool.RunAsync("doctor")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_crash_loop_fails_a_strict_doctor_and_instances_that_stand_by_show_why()
    {
        await using TestTool tool = await TestTool.StartAsync();
        const string first = "/w/members/01234567-1111-8111-9111-111189abcdef";
        await CreateAsync(tool, first, "");
        await CreateAsync(tool, "/w/partitions/a/_c_1-lock-0000000001", "web-1");
        Assert.DoesNotContain("keeps crashing", (await tool.RunAsync("doctor")).Output, StringComparison.Ordinal);

        await tool.Client.SetAsync(first, "0123456789abcdef crash-loop failing standby"u8.ToArray());

        Assert.Contains("warning  /w: Instances keep leaving soon after", (await tool.RunAsync("doctor")).Output, StringComparison.Ordinal);
        Assert.NotEqual(ExitCodes.Success, (await tool.RunAsync("doctor", "--strict")).ExitCode);
        string[] lines = (await tool.SucceedAsync("partitions")).Lines;
        Assert.EndsWith("Look for an instance that keeps crashing.", lines[1], StringComparison.Ordinal);
        Assert.EndsWith("; stands by, because all its partitions failed", lines[2], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(" failing standby", "web-2 stands by after failures with System.IO.IOException, and will be tried again.")]
    [InlineData("", "web-2 stood by after failures with System.IO.IOException, and is being tried again.")]
    [InlineData(null, "All work is failing on web-2 with System.IO.IOException.")]
    public async Task Doctor_tells_an_instance_that_stands_by_from_one_that_cannot_join(string? notes, string message)
    {
        await using TestTool tool = await TestTool.StartAsync();
        if (notes is not null)
            await CreateAsync(tool, "/w/members/01234567-1111-8111-9111-111189abcdef", "0123456789abcdef" + notes);
        await CreateAsync(tool, "/:config-status/failing-work/one", """
            {"path":"/w","instance":"web-2","count":1,
            "failures":[{"name":"(all partitions)","exception":"System.IO.IOException","since":"2030-01-01T02:00:00Z"}]}
            """);

        JsonElement finding = Assert.Single(
            (await tool.RunAsync("doctor", "--json")).Json.GetProperty("findings").EnumerateArray(),
            static one => one.GetProperty("check").GetString() == "partitions");

        Assert.Equal("warning", finding.GetProperty("severity").GetString());
        Assert.StartsWith($"/w: {message} This began", finding.GetProperty("message").GetString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/")]
    [InlineData("tenant-07")]
    public async Task An_empty_list_of_partitioners_says_which_instances_do_not_appear(string argument)
    {
        await using TestTool tool = await TestTool.StartAsync();

        (await tool.RunAsync("partitions", argument)).Expect(ExitCodes.Success, "cannot read its list of partitions does not appear");
    }

    [Fact]
    public async Task A_job_shows_a_failure_that_is_older_than_its_attempts()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await CreateAsync(tool, "/scheduled-jobs/report/state", """
            {"version":1,"schedule":"@hourly","runs":[],"earlierFailure":{"scheduledTime":"2030-01-01T02:00:00Z","attempt":1,
            "startTime":"2030-01-01T02:00:00Z","instance":"web-1","fencingToken":1,"outcome":"Failed","error":"IOException: full"}}
            """);
        await tool.SucceedAsync("jobs", "pause", "report");

        Assert.Equal(
            ["Last failure: attempt 1 for 2030-01-01T02:00:00.000Z on web-1", "  IOException: full"],
            (await tool.SucceedAsync("jobs", "show", "report")).Lines[^2..]);
    }

    [Fact]
    public void A_table_splits_no_cell_at_any_width()
    {
        for (int length = 1; length < 130; length++)
        {
            using var stream = new MemoryStream();
            var terminal = new Terminal
            {
                Input = Stream.Null,
                Output = stream,
                Error = Stream.Null,
                Variables = new Dictionary<string, string>(),
                WorkingDirectory = "",
                IsOutputTerminal = true,
            };
            string[] row = [new('a', length), "orders-7d9f8b6c5d-x2x9z/1", "two words"];

            new Output(terminal, isJson: false).Table(["Path", "Instance", "Name"], [row]);

            Assert.All(row, cell => Assert.Contains(cell, Encoding.UTF8.GetString(stream.ToArray()), StringComparison.Ordinal));
        }
    }

    private static byte[] Gzip(string text)
    {
        using var bytes = new MemoryStream();
        using (var gzip = new GZipStream(bytes, CompressionMode.Compress))
            gzip.Write(Encoding.UTF8.GetBytes(text));
        return bytes.ToArray();
    }

    private static async Task<Znode> CreateAsync(TestTool tool, string path, string text) =>
        await tool.Client.CreateAsync(
            path, Encoding.UTF8.GetBytes(text), new() { Kind = CreateKind.Ephemeral, CreateParents = true, RefuseValuesInParents = false });

    private static CoordinationClient Connect(SecuredServer server) => TestClient.Create($"{server.Administrator.Server}/apps/orders", options =>
        options.Tls = new() { Enabled = true, AuthoritiesFile = server.Administrator.TlsCa, CertificateFile = server.PathOf("ensemble/apps/orders/orders.pem") });

    private static async Task ShowsAsync(SecuredServer server, string command, params string[] texts)
    {
        CommandResult? result = null;
        await Eventually.HoldsAsync(
            async () => (result = await server.RunAsync(command)) is var shown && texts.All(shown.Output.Contains), () => result!.Output + result.Error);
        Assert.DoesNotContain(WorkInstance.Secret, result!.Output, StringComparison.Ordinal);
    }
}
