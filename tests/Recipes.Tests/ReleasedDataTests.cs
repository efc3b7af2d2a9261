using System.Reactive.Linq;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Inspection;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes.Tests;

/// <summary>
/// The recipes can read the data that earlier releases wrote. The data is in tests/Releases, written by eng/release-data.
/// </summary>
public sealed class ReleasedDataTests : IAsyncDisposable
{
    private TempDirectory? _directory;
    private EmbeddedServer? _server;
    private CoordinationClient? _client;

    public static TheoryData<string> Releases => [.. ReleasedFiles.Versions];

    public static TheoryData<string> ReleasesWithJobsAndHistory => [.. ReleasedFiles.Since("0.2.0")];

    public static TheoryData<string> ReleasesWithJobAttempts => [.. ReleasedFiles.Since("0.3.0")];

    public static TheoryData<string> ReleasesWithWork => [.. ReleasedFiles.Since("0.8.0")];

    public static TheoryData<string> ReleasesWithNotes => [.. ReleasedFiles.Since("0.9.0")];

    public static TheoryData<string> ReleasesWithAttemptsAndLists => [.. ReleasedFiles.Since("0.11.0")];

    public static MatrixTheoryData<string, ConfigurationLayout> LayoutsWithLists =>
        new(ReleasedFiles.Since("0.11.0"), [ConfigurationLayout.KeyPerZnode, ConfigurationLayout.JsonDocument]);

    /// <summary>The ACL of the first root is kept beside it, and that of the second inside it.</summary>
    public static MatrixTheoryData<string, string> RootsWithKeptAcls => new(ReleasedFiles.Since("0.8.0"), ["/vault", "/billing"]);

    public async ValueTask DisposeAsync()
    {
        if (_client is not null)
            await _client.DisposeAsync();
        if (_server is not null)
            await _server.DisposeAsync();
        _directory?.Dispose();
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Counters_and_shared_values_written_by_an_earlier_release_keep_their_values(string release)
    {
        CoordinationClient client = await OpenAsync(release);
        var numbers = (JsonTypeInfo<int[]>)JsonSerializerOptions.Default.GetTypeInfo(typeof(int[]));
        await using ISharedValue<int> count = client.CreateSharedCount("/values/count");
        await using ISharedValue<string> text = client.CreateSharedText("/values/text");
        await using ISharedValue<int[]> json = client.CreateSharedValue("/values/json", numbers, []);

        Assert.Equal(5_000_000_001, (await client.CreateCounter("/values/counter").AddAsync(1)).Value);
        Assert.Equal(-6, (await client.CreateCounter("/values/counter32", CounterLayout.Int32).AddAsync(1)).Value);
        Assert.Equal(43, (await count.UpdateAsync(static value => value + 1)).Value);
        Assert.Equal("grüße", (await text.GetAsync()).Value);
        Assert.Equal("1 2 3", string.Join(' ', (await json.GetAsync()).Value));
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Queue_items_written_by_an_earlier_release_are_delivered_in_order_before_new_ones(string release)
    {
        CoordinationClient client = await OpenAsync(release);
        (QueueKind Kind, QueuePlace Last)[] queues =
        [
            (QueueKind.Fifo, default),
            (QueueKind.Simple, default),
            (QueueKind.Priority, new(Priority: 6)),
            (QueueKind.Delay, new(DueAt: new DateTimeOffset(2021, 1, 1, 0, 0, 0, TimeSpan.Zero))),
            (QueueKind.Identified, new(Id: "c")),
        ];
        using CancellationTokenSource timeout = new(Hang.Limit);
        foreach ((QueueKind kind, QueuePlace last) in queues)
        {
            IDistributedQueue queue = client.CreateQueue($"/queues/{kind}", new() { Kind = kind });
            await queue.PutAsync("third"u8.ToArray(), last);
            Assert.Equal(3, await queue.CountAsync());

            List<string> taken = [];
            await foreach (IQueueItem item in queue.TakeAsync(timeout.Token).Take(3))
            {
                taken.Add(Encoding.UTF8.GetString(item.Data.Span));
                await using (item)
                    await item.CompleteAsync();
            }

            Assert.Equal($"{kind}: first second third", $"{kind}: {string.Join(' ', taken)}");
        }
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Locks_and_leadership_held_in_an_earlier_releases_data_last_until_their_session_ends(string release)
    {
        CoordinationClient client = await OpenAsync(release);
        IDistributedLock orders = client.CreateLock("/locks/orders");
        IDistributedSemaphore printers = client.CreateSemaphore("/locks/printers", 1);
        await using ILeaderLatch latch = client.CreateLeaderLatch("/leaders/orders", new() { ParticipantId = "worker-2" });

        LockContender holder = (await orders.InspectAsync()).Holder!;
        await using IDistributedLockHandle? refusedLock = await orders.TryAcquireAsync();
        await using IDistributedSemaphoreHandle? refusedLease = await printers.TryAcquireAsync();
        Assert.Equal("worker-1", holder.Identity);
        Assert.Null(refusedLock);
        Assert.Null(refusedLease);
        Assert.Equal("worker-1", Assert.Single(await latch.GetParticipantsAsync(), static participant => participant.IsLeader).Id);

        Assert.True(await _server!.ExpireSessionAsync(holder.SessionId));
        await using IDistributedLockHandle next = await orders.AcquireAsync(Hang.Limit);
        Assert.True(next.FencingToken > holder.FencingToken);
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Groups_barriers_and_job_leases_written_by_an_earlier_release_keep_their_state(string release)
    {
        CoordinationClient client = await OpenAsync(release);

        GroupMember member = Assert.Single(await client.CreateGroup("/groups/workers").GetMembersAsync());
        await using IJobRun? tooEarly = await client.CreateJobLease("/jobs/report").TryBeginAsync(TimeSpan.FromDays(100 * 365));

        Assert.Equal(("worker-1", "zone-a"), (member.Id, Encoding.UTF8.GetString(member.Data.Span)));
        Assert.Null(tooEarly);
        Assert.True(await client.CreateBarrier("/barriers/start").OpenAsync());
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task A_service_registered_by_an_earlier_release_is_discovered(string release)
    {
        CoordinationClient client = await OpenAsync(release);
        ServiceInstance expected = new()
        {
            Name = "orders",
            Id = "orders-1",
            Address = "192.0.2.1",
            Port = 8080,
            SslPort = 8443,
            RegisteredAt = new DateTimeOffset(2020, 1, 1, 0, 0, 0, TimeSpan.Zero),
            Payload = ServicePayload.FromText("blue"),
            UriSpec = UriSpec.Parse("{scheme}://{address}:{port}/v1"),
        };

        Assert.Equal(expected, Assert.Single(await client.CreateServiceDirectory().GetInstancesAsync("orders")));
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Data_protection_keys_from_an_earlier_release_decrypt_a_cookie_from_that_release(string release)
    {
        await OpenAsync(release);
        ServiceCollection services = new();
        services.AddLogging().AddCoordination(_server!.ConnectionString).PersistDataProtectionKeys();
        services.AddDataProtection().SetApplicationName("shop");
        await using ServiceProvider provider = services.BuildServiceProvider();
        string cookie = await File.ReadAllTextAsync(ReleasedFiles.PathOf(release, "expected", "protected.txt"));

        Assert.Equal("ann", provider.GetDataProtector("cookies").Unprotect(cookie.Trim()));
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Configuration_loads_from_znodes_written_by_an_earlier_release(string release)
    {
        await OpenAsync(release);

        AssertConfiguration(fallbackFile: null);
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Configuration_loads_from_an_earlier_releases_fallback_file_if_the_znodes_are_missing(string release)
    {
        _directory = new TempDirectory();
        _server = await EmbeddedServer.StartAsync();
        string file = _directory.Combine("fallback.json");
        File.Copy(ReleasedFiles.PathOf(release, "fallback.json"), file);

        AssertConfiguration(file);
    }

    [Theory]
    [MemberData(nameof(ReleasesWithJobsAndHistory))]
    public async Task Job_records_written_by_an_earlier_release_keep_their_schedules_and_runs(string release)
    {
        var jobs = new ScheduledJobManager(await OpenAsync(release));

        ScheduledJobStatus report = await jobs.TriggerAsync("report");
        ScheduledJobStatus cleanup = (await jobs.GetAsync("cleanup"))!;

        Assert.Equal(("0 2 1 7 *", new DateTimeOffset(2025, 7, 1, 2, 0, 0, TimeSpan.Zero)), (report.Schedule, report.NextRun));
        Assert.Equal(ScheduledJobOutcome.Succeeded, Assert.Single(report.Runs).Outcome);
        Assert.Equal((true, 1), (cleanup.IsPaused, cleanup.Instances));
        Assert.Contains("The disk is full.", Assert.Single(cleanup.Runs).Error, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(ReleasesWithJobsAndHistory))]
    public async Task Configuration_history_written_by_an_earlier_release_continues_and_rolls_back(string release)
    {
        CoordinationClient client = await OpenAsync(release);
        var writer = new ConfigurationWriter(client, "/settings");
        await writer.SetAsync("Prices:Vat", "23");

        IReadOnlyList<ConfigurationRevision> history = await writer.GetHistoryAsync();
        ConfigurationRevision newRate = Assert.Single(history, static revision => revision.Message == "New rate");
        await writer.CommitAsync(await writer.PlanRollbackAsync(newRate.Number - 1));

        Assert.Equal(4, history.Count(static revision => revision.Author == "pricing"));
        Assert.Equal("19", (await client.TryGetAsync("/settings/Prices/Vat"))?.ReadText());
        Assert.Equal("EUR", (await client.TryGetAsync("/settings/Prices/Currency"))?.ReadText());
    }

    [Theory]
    [MemberData(nameof(ReleasesWithJobsAndHistory))]
    public async Task A_configuration_report_from_an_earlier_release_counts_as_applied(string release)
    {
        CoordinationClient client = await OpenAsync(release);

        ConfigurationRollout rollout = await ConfigurationRollout.BeginAsync(client, new CoordinationConfigurationSource { Root = "/settings" });

        Assert.Equal(RolloutState.Applied, Assert.Single(await rollout.WaitAsync(Hang.Limit)).State);
    }

    [Theory]
    [MemberData(nameof(ReleasesWithJobAttempts))]
    public async Task A_job_retry_from_an_earlier_release_still_waits_and_can_be_canceled(string release)
    {
        var jobs = new ScheduledJobManager(await OpenAsync(release));

        ScheduledJobStatus export = (await jobs.GetAsync("export"))!;

        ScheduledJobPendingRun retry = Assert.Single(export.PendingRuns);
        Assert.Equal((Assert.Single(export.Runs).ScheduledTime, 2), (retry.ScheduledTime, retry.Attempt));
        Assert.True(retry.RetryTime > retry.ScheduledTime);
        Assert.Empty((await jobs.CancelAsync("export")).PendingRuns);
    }

    [Theory]
    [MemberData(nameof(ReleasesWithWork))]
    public async Task A_job_keeps_the_last_failure_that_an_earlier_release_stored_apart_from_its_attempts(string release)
    {
        var jobs = new ScheduledJobManager(await OpenAsync(release));

        await jobs.PauseAsync("import");
        ScheduledJobStatus import = (await jobs.GetAsync("import"))!;

        Assert.Equal(Enumerable.Repeat(ScheduledJobOutcome.Succeeded, 10), import.Runs.Select(static run => run.Outcome));
        Assert.Contains("The feed is empty.", import.LastFailure?.Error, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(ReleasesWithWork))]
    public async Task Failure_reports_from_an_earlier_release_name_their_work_instance_and_exception(string release)
    {
        IReadOnlyList<FailureReport> reports = await WorkInspector.ReadFailuresAsync(await OpenAsync(release), ZnodePath.Root);

        Assert.Equal(
            ["/work/outbox worker-1 1 term System.TimeoutException", "/work/tenants worker-1 1 globex System.IO.IOException"],
            from report in reports
            where report.Path.IsAtOrBelow("/work")
            from failure in report.Failures
            select $"{report.Path} {report.Instance} {report.Count} {failure.Partition ?? "term"} {failure.ExceptionType}");
        Assert.All(reports, static report => Assert.NotEqual(default, report.Failures[0].Since));
    }

    /// <summary>The recorded member only lists its digest, so a new member learns the other two names from the assignment.</summary>
    [Theory]
    [MemberData(nameof(ReleasesWithWork))]
    public async Task A_new_member_extends_the_assignment_of_an_earlier_release(string release)
    {
        CoordinationClient client = await OpenAsync(release);
        await using PartitionInstances instances = new(path: "/work/tenants");
        PartitionerDescription recorded = await DescribeAsync();

        _ = instances.Start(client, ["initech"]);
        await instances.UntilCountsAsync(1);
        PartitionerDescription extended = await DescribeAsync();

        Assert.Equal(
            [("acme", PartitionStatus.Running, "worker-1"), ("globex", PartitionStatus.Failing, "worker-1")],
            recorded.Partitions.Select(static partition => (partition.Name, partition.State, partition.Owner!)));
        Assert.Equal(["acme", "globex", "initech"], extended.Partitions.Select(static partition => partition.Name));
        Assert.Equal((true, true), (recorded.IsComplete, extended.IsComplete));

        async Task<PartitionerDescription> DescribeAsync() =>
            Assert.Single((await RecipeInspector.ScanAsync(client, "/work", new() { IncludeWork = true })).Work.Partitioners);
    }

    [Theory]
    [MemberData(nameof(ReleasesWithNotes))]
    public async Task The_notes_of_an_earlier_release_show_a_crash_loop_and_the_instance_that_stands_by(string release)
    {
        WorkReport work = (await RecipeInspector.ScanAsync(await OpenAsync(release), "/standby", new() { IncludeWork = true })).Work;

        PartitionerDescription group = Assert.Single(work.Partitioners);
        Assert.NotNull(group.CrashLoopSince);
        Assert.Equal(
            [("failing", StandbyReason.Failing), ("working", null)],
            group.Instances.Select(static instance => (instance.Identity, instance.Standby)));
    }

    [Theory]
    [MemberData(nameof(ReleasesWithNotes))]
    public async Task A_report_of_an_earlier_release_names_the_options_that_another_root_breaks(string release)
    {
        InstanceReport report = await ReadReportAsync(release, "/:config-status/%2Frejected%2Fown");

        Assert.Null(report.Rejection);
        Assert.Equal("Limits", Assert.Single(report.RejectedElsewhere!));
    }

    [Theory]
    [MemberData(nameof(RootsWithKeptAcls))]
    public async Task An_ACL_that_an_earlier_release_kept_applies_when_its_key_returns(string release, string root)
    {
        CoordinationClient client = await OpenAsync(release);
        Assert.Null(await client.ExistsAsync($"{root}/Password"));

        await new ConfigurationWriter(client, root).SetAsync("Password", "second");

        Assert.Equal(new Acl(Permissions.All, "ip", "127.0.0.1"), Assert.Single((await client.GetAclAsync($"{root}/Password")).Entries));
    }

    [Theory]
    [MemberData(nameof(ReleasesWithAttemptsAndLists))]
    public async Task Queue_attempts_of_an_earlier_release_show_failures_crashes_and_the_consumer(string release)
    {
        var queues = new QueueSurvey(await OpenAsync(release));

        (QueueItemStatus failed, QueueItemStatus crashed, QueueItemStatus running) =
            (await ReadAsync("failed"), await ReadAsync("crashed"), await ReadAsync("running"));

        Assert.Equal((1, "System.IO.IOException", null), (failed.Record?.Failures, failed.Record?.Exception, failed.DelayedUntil));
        Assert.Equal((2, 2, true), (crashed.Attempts, crashed.Record?.Suspects?.Length, crashed.DelayedUntil > crashed.FirstAttempt));
        Assert.Equal((0, "/attempts/locks"), (running.Attempts, running.Lock.Parent.Value));
        Assert.NotNull(running.Record?.Running);
        Assert.NotNull(running.Consumer);

        async Task<QueueItemStatus> ReadAsync(string queue) =>
            (await queues.ReadItemAsync($"/attempts/{queue}/queue-0000000000", CancellationToken.None))!;
    }

    [Theory]
    [MemberData(nameof(ReleasesWithAttemptsAndLists))]
    public async Task Completing_an_item_that_failed_or_crashed_in_an_earlier_release_deletes_its_attempts(string release)
    {
        CoordinationClient client = await OpenAsync(release);
        using CancellationTokenSource timeout = new(Hang.Limit);

        foreach (string name in (string[])["failed", "crashed"])
        {
            await foreach (IQueueItem item in client.CreateQueue($"/attempts/{name}").TakeAsync(timeout.Token).Take(1))
            {
                await using (item)
                    Assert.Equal((name, true), (Encoding.UTF8.GetString(item.Data.Span), await item.CompleteAsync()));
            }

            Assert.Null(await client.ExistsAsync($"/attempts/{name}-attempts/of-queue-0000000000"));
        }
    }

    [Theory]
    [MemberData(nameof(LayoutsWithLists))]
    public async Task Whole_lists_of_an_earlier_release_drop_the_local_elements(string release, ConfigurationLayout layout)
    {
        await OpenAsync(release);

        AssertWholeLists(layout, fallbackDirectory: null);
    }

    [Theory]
    [MemberData(nameof(ReleasesWithAttemptsAndLists))]
    public async Task An_application_finds_its_whole_lists_in_the_fallback_directory_of_an_earlier_release(string release)
    {
        _directory = ReleasedFiles.Copy(release, "fallback");
        _server = await EmbeddedServer.StartAsync();

        AssertWholeLists(ConfigurationLayout.KeyPerZnode, _directory.Path);
    }

    [Theory]
    [MemberData(nameof(ReleasesWithAttemptsAndLists))]
    public async Task A_report_of_an_earlier_release_names_the_keys_that_cause_its_rejection(string release)
    {
        InstanceReport report = await ReadReportAsync(release, "/:config-status/%2Frejected%2Fshared");

        RejectionCause cause = Assert.Single(report.Causes!)!;
        Assert.Equal(("Limits", "Limits:Orders", true), (cause.Options, Assert.Single(cause.Keys), cause.IsInvalid));
    }

    [Theory]
    [MemberData(nameof(ReleasesWithAttemptsAndLists))]
    public async Task A_run_that_was_canceled_in_an_earlier_release_is_not_a_failure(string release)
    {
        ScheduledJobStatus reindex = (await new ScheduledJobManager(await OpenAsync(release)).GetAsync("reindex"))!;

        Assert.Equal(ScheduledJobOutcome.Canceled, Assert.Single(reindex.Runs).Outcome);
        Assert.Null(reindex.LastFailure);
    }

    [Theory]
    [MemberData(nameof(ReleasesWithAttemptsAndLists))]
    public async Task The_assignment_of_an_earlier_release_names_the_owners_of_a_fixed_list(string release)
    {
        CoordinationClient client = await OpenAsync(release);

        PartitionOwners owners = await client.ObservePartitionOwners("/work/tenants").FirstAsync(static owners => owners.IsKnown).Timeout(Hang.Limit);

        Assert.Equal(("worker-1", "worker-1"), (owners.OwnerOf("acme"), owners.OwnerOf("globex")));
    }

    /// <summary><c>Admins</c> and <c>Blocked</c> are whole lists, and <c>Hosts:0</c> is a single key.</summary>
    private void AssertWholeLists(ConfigurationLayout layout, string? fallbackDirectory)
    {
        string[] lists = ["Admins", "Blocked", "Hosts"];
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = "shop", EnvironmentName = "Production" });
        builder.Configuration["Coordination:FallbackDirectory"] = fallbackDirectory;
        builder.Configuration.AddInMemoryCollection(
            from list in lists from index in "012" select KeyValuePair.Create($"{list}:{index}", (string?)"local"));
        builder.AddCoordination(_server!.ConnectionString)
            .AddConfiguration($"/lists/{layout}", source => (source.Layout, source.ConnectTimeout) = (layout, Hang.Limit));
        using IHost host = builder.Build();

        Assert.Equal(
            ["b", "", "a local local"],
            lists.Select(list => string.Join(' ', builder.Configuration.GetSection(list).GetChildren().Select(static element => element.Value))));
    }

    private async Task<InstanceReport> ReadReportAsync(string release, ZnodePath reports)
    {
        CoordinationClient client = await OpenAsync(release);
        Znode stored = (await client.TryGetAsync(reports / Assert.Single((await client.GetChildrenAsync(reports)).Names)))!;
        return InstanceReport.TryParse(stored.Data.Span)!;
    }

    private void AssertConfiguration(string? fallbackFile)
    {
        using ConfigurationManager configuration = new();
        configuration.AddCoordination(
            _server!.ConnectionString, "/config", source => (source.FallbackFile, source.ConnectTimeout) = (fallbackFile, Hang.Limit));

        Assert.Equal(
            ["Shop:Empty=", "Shop:Greeting=Grüße, \"friend\"\n<3", "Shop:Vat=19"],
            configuration.AsEnumerable().Where(static pair => pair.Value is not null)
                .Select(static pair => $"{pair.Key}={pair.Value}").Order(StringComparer.Ordinal));
    }

    private async Task<CoordinationClient> OpenAsync(string release)
    {
        _directory = ReleasedFiles.Copy(release, "standalone");
        _server = await EmbeddedServer.StartAsync(new() { DataDirectory = _directory.Path, MaxSessionTimeout = TimeSpan.FromHours(1) });
        return _client = CoordinationClient.Create(_server.ConnectionString);
    }
}
