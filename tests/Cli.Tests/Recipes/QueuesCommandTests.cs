using System.Text.Json;
using Coordination.Client;
using Coordination.Dashboard.Tests;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Cli.Tests.Recipes;

public sealed class QueuesCommandTests
{
    [Fact]
    public async Task The_list_shows_the_depth_the_oldest_item_the_items_in_work_and_the_failing_ones()
    {
        var clock = new FakeTimeProvider(DateTimeOffset.UtcNow.AddHours(-25.5));
        await using TestTool tool = await TestTool.StartAsync(new() { TimeProvider = clock });
        var mails = new TestQueue(tool.Client);
        Znode failing = await mails.PutAsync(), working = await mails.PutAsync(), crashed = await mails.PutAsync();
        await mails.PutAsync();
        await mails.RecordAsync(failing, """{"failures":3,"exception":"Bad\u001b[2JException"}""");
        await mails.RecordAsync(working, """{"failures":0,"running":"a"}""");
        await mails.LockAsync(working);
        await mails.RecordAsync(crashed, """{"failures":0,"running":"b"}""");

        string[] lines = (await tool.SucceedAsync("queues")).Lines;
        JsonElement json = Assert.Single((await tool.SucceedAsync("queues", "--json")).Json.EnumerateArray());

        Assert.Equal(
            [
                "Queue          Depth  Oldest  In work  Failing",
                "/queues/mails  4      1d 1h   1        2",
                $@"{failing.Path}: waiting, 3 failed attempts, last exception Bad\x1b[2JException",
                $"{crashed.Path}: waiting, 1 failed attempt (1 ended in a crash)",
            ],
            lines);
        Assert.Equal(4, json.GetProperty("depth").GetInt32());
        Assert.Equal(failing.Stat.Ctime, json.GetProperty("oldest").GetDateTimeOffset().ToUnixTimeMilliseconds());
        Assert.Equal(working.Path.Value, Assert.Single(json.GetProperty("inWork").EnumerateArray()).GetString());
        Assert.Equal([3, 1], json.GetProperty("failing").EnumerateArray().Select(static item => item.GetProperty("attempts").GetInt32()));
    }

    [Fact]
    public async Task Queues_of_every_kind_are_found_and_other_znodes_with_such_names_are_not()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await new TestQueue(tool.Client, "/simple").PutAsync("", "qn-");
        await new TestQueue(tool.Client, "/priority").PutAsync(prefix: "queue-100000005");
        await tool.Client.DeleteAsync((await new TestQueue(tool.Client, "/queues/drained").PutAsync()).Path);
        await tool.Client.CreateOrSetAsync("/config/queues/limit", "5");
        await tool.Client.CreateAsync("/locks/queue-1700000000/_c_a-lock-", "web-1"u8.ToArray(), new() { Kind = CreateKind.EphemeralSequential, CreateParents = true });
        await tool.Client.CreateQueue("/real").PutAsync("mail"u8.ToArray());

        JsonElement json = (await tool.SucceedAsync("queues", "--json")).Json;

        Assert.Equal(
            ["/priority 1", "/queues/drained 0", "/real 1", "/simple 1"],
            json.EnumerateArray().Select(static queue => $"{queue.GetProperty("path")} {queue.GetProperty("depth")}"));
        Assert.Contains("/locks/queue-1700000000", (await tool.SucceedAsync("locks")).Output, StringComparison.Ordinal);
        (await tool.RunAsync("queues", "real2")).Expect(ExitCodes.Success, "try /queues/real2");
    }

    [Fact]
    public async Task A_record_of_a_missing_item_or_of_an_earlier_one_or_with_foreign_data_is_ignored()
    {
        await using TestTool tool = await TestTool.StartAsync();
        var mails = new TestQueue(tool.Client);
        Znode gone = await mails.PutAsync(), again = await mails.PutAsync();
        await mails.RecordAsync(await mails.PutAsync(), "not JSON");
        foreach (Znode item in (Znode[])[gone, again])
        {
            await mails.RecordAsync(item);
            await tool.Client.DeleteAsync(item.Path);
        }

        await tool.Client.CreateAsync(again.Path, again.Data);

        Assert.Empty((await tool.SucceedAsync("queues", "--json")).Json[0].GetProperty("failing").EnumerateArray());
        (await tool.RunAsync("queues", "retry", again.Path.Value)).Expect(ExitCodes.Conflict, "No failure");
    }

    [Theory]
    [InlineData(null)]
    [InlineData(TestQueue.ThreeFailures)]
    public async Task The_number_of_requests_does_not_grow_with_the_depth(string? record)
    {
        await using TestTool tool = await TestTool.StartAsync();
        await new TestQueue(tool.Client).FillAsync(2000, record);
        await using FaultProxy proxy = FaultProxy.Start(tool.Server.ConnectionString);
        int requests = 0;
        proxy.Filter = frame =>
        {
            Interlocked.Add(ref requests, frame.Direction == FrameDirection.ToServer ? 1 : 0);
            return FrameVerdict.Forward;
        };

        CommandResult result = await tool.SucceedAsync("queues", "--server", proxy.ConnectionString);

        Assert.Contains("2,000", result.Lines[1], StringComparison.Ordinal);
        Assert.InRange(Volatile.Read(ref requests), 1, record is null ? 50 : 450);
        Assert.Equal(record is not null, result.Error.Contains("1,800 more items", StringComparison.Ordinal));
    }

    [Fact]
    public async Task An_item_is_read_without_its_envelope()
    {
        await using TestTool tool = await TestTool.StartAsync();
        string item = (await new TestQueue(tool.Client).PutAsync("ann\u001b@example.org")).Path.Value;
        string simple = (await new TestQueue(tool.Client, "/simple").PutAsync("raw", "qn-")).Path.Value;
        await tool.Client.CreateAsync("/simple/queue-0000000009", TestQueue.Envelope("one", "two"));
        await tool.Client.CreateAsync("/simple/other", TestQueue.Envelope("one"));

        Assert.Equal("ann\u001b@example.org", (await tool.SucceedAsync("queues", "get", item)).Output);
        Assert.Equal("raw", (await tool.SucceedAsync("queues", "get", simple)).Output);
        Assert.Equal("two", (await tool.SucceedAsync("queues", "get", "/simple/queue-0000000009", "--json")).Json.GetProperty("elements")[1].GetProperty("value").GetString());
        Assert.Equal(TestQueue.Envelope("ann\u001b@example.org"), (await tool.SucceedAsync("get", item)).Bytes);
        string tree = (await tool.SucceedAsync("tree", "--values")).Output;
        Assert.All(
            [@"= ann\x1b@example.org (queue item)", "= one (queue item with 2 elements)", "other = (binary, 13 B)"],
            text => Assert.Contains(text, tree, StringComparison.Ordinal));
        (await tool.RunAsync("queues", "get", "/queues/mails")).Expect(ExitCodes.Usage, "not the path of a queue item");
        (await tool.RunAsync("queues", "get", "/queues/mails/queue-0000000007")).Expect(ExitCodes.NotFound, "no queue item");

        tool.IsTerminal = true;
        Assert.Equal([@"ann\x1b@example.org"], (await tool.SucceedAsync("queues", "get", item)).Lines);
        (await tool.RunAsync("get", item)).Expect(ExitCodes.Success, "coordination queues get");
    }

    [Fact]
    public async Task A_retry_ends_the_delay_and_keeps_the_counts()
    {
        await using TestTool tool = await TestTool.StartAsync();
        var mails = new TestQueue(tool.Client);
        Znode item = await mails.PutAsync();
        Znode stored = await mails.RecordAsync(item, """{"failures":0,"crashes":9,"isDelayed":true}""");
        Assert.Contains("delayed until", (await tool.SucceedAsync("queues")).Output, StringComparison.Ordinal);

        await tool.SucceedAsync("queues", "retry", item.Path.Value);

        Assert.True(AttemptRecord.Read((await tool.Client.TryGetAsync(stored.Path))!.Data.Span) is { RetryNow: true, IsDelayed: false, Crashes: 9 });
    }

    [Fact]
    public async Task A_delete_needs_confirmation_and_removes_the_record_too()
    {
        await using TestTool tool = await TestTool.StartAsync();
        var mails = new TestQueue(tool.Client);
        Znode item = await mails.PutAsync();
        await mails.RecordAsync(item);

        (await tool.RunAsync("queues", "delete", item.Path.Value)).Expect(ExitCodes.Declined, "--yes");
        Assert.Equal([$"Deleted {item.Path}."], (await tool.SucceedAsync("queues", "delete", item.Path.Value, "--yes")).Lines);

        Assert.Equal([null, null], await tool.Client.GetManyAsync([item.Path, mails.RecordOf(item)]));
        Assert.Null(await tool.Client.ExistsAsync("/queues/mails-locks"));
    }

    [Theory]
    [InlineData(null, false)]
    [InlineData("/elsewhere", true)]
    [InlineData("/elsewhere", false)]
    public async Task An_item_in_work_is_deleted_only_with_force(string? locks, bool isRecorded)
    {
        await using TestTool tool = await TestTool.StartAsync();
        var mails = new TestQueue(tool.Client);
        Znode item = await mails.PutAsync();
        Znode held = await mails.LockAsync(item, locks: locks);
        if (isRecorded)
            await mails.RecordAsync(item, $$"""{"failures":0,"running":"a","lockPath":"../..{{locks}}"}""");
        string[] option = locks is null || isRecorded ? [] : ["--lock-path", locks];
        string[] delete = ["queues", "delete", item.Path.Value, "--yes", .. option];

        Assert.Single((await tool.SucceedAsync(["queues", "--json", .. option])).Json[0].GetProperty("inWork").EnumerateArray());
        (await tool.RunAsync(delete)).Expect(ExitCodes.Conflict, "web-1/412 is working on this item");
        Assert.NotNull(await tool.Client.ExistsAsync(item.Path));
        Assert.Contains("web-1/412 was working on it", (await tool.SucceedAsync([.. delete, "--force"])).Output, StringComparison.Ordinal);

        Assert.Null(await tool.Client.ExistsAsync(item.Path));
        Assert.NotNull(await tool.Client.ExistsAsync(held.Path));
    }

    [Fact]
    public async Task An_item_that_a_consumer_takes_just_before_the_delete_stays()
    {
        await using TestTool tool = await TestTool.StartAsync();
        var mails = new TestQueue(tool.Client);
        Znode item = await mails.PutAsync();
        await using FaultProxy proxy = FaultProxy.Start(tool.Server.ConnectionString);
        Task race = proxy.BeforeRequestAsync(OpCode.Multi, item.Path.Value, () => mails.LockAsync(item));

        (await tool.RunAsync("queues", "delete", item.Path.Value, "--yes", "--server", proxy.ConnectionString)).Expect(ExitCodes.Conflict, "just taken");

        await race;
        Assert.NotNull(await tool.Client.ExistsAsync(item.Path));
    }

    [Fact]
    public async Task An_item_can_be_deleted_if_no_lock_can_be_created()
    {
        await using TestTool tool = await TestTool.StartAsync(new() { Configure = static options => options.EnforceQuota = true });
        var mails = new TestQueue(tool.Client);
        Znode first = await mails.PutAsync(), second = await mails.PutAsync();
        await mails.PutAsync();
        await tool.SucceedAsync("quota", "set", "/queues", "--count", "2");
        await Assert.ThrowsAnyAsync<CoordinationException>(() => mails.PutAsync());

        await tool.SucceedAsync("queues", "delete", first.Path.Value, "--yes");
        await tool.Client.SetAclAsync("/queues", [new(Permissions.Read, "world", "anyone")]);
        await tool.Client.SetAclAsync("/queues/mails", [new(Permissions.Read | Permissions.Delete, "world", "anyone")]);
        await tool.SucceedAsync("queues", "delete", second.Path.Value, "--yes");

        Assert.Single((await tool.Client.GetChildrenAsync("/queues/mails")).Names);
    }

    [Theory]
    [InlineData(TestQueue.ThreeFailures, "3 failed attempts, last exception System.IO.IOException.")]
    [InlineData("""{"failures":0,"crashes":1,"running":"a"}""", "2 failed attempts (2 ended in a crash).")]
    [InlineData("""{"failures":2,"exception":"System.IO.IOException"}""", null)]
    [InlineData("""{"failures":0,"crashes":1}""", null)]
    [InlineData(TestQueue.ThreeFailures, null, true)]
    [InlineData("""{"failures":0,"crashes":2}""", "2 failed attempts (2 ended in a crash).", true)]
    public async Task Doctor_warns_only_of_an_item_that_keeps_failing(string record, string? attempts, bool isNew = false)
    {
        // The server's clock is ahead for a new record, so that it is still new on a slow machine.
        await using TestTool tool = await TestTool.StartAsync(new() { TimeProvider = new FakeTimeProvider(DateTimeOffset.UtcNow.AddMinutes(isNew ? 10 : -1)) });
        var mails = new TestQueue(tool.Client, "/mails");
        await mails.RecordAsync(await mails.PutAsync(), record);

        string[] found = [.. (await tool.RunAsync("doctor", "--json")).Json.GetProperty("findings").EnumerateArray()
            .Where(static one => one.GetProperty("check").GetString() == "queues")
            .Select(static one => $"{one.GetProperty("severity")} {one.GetProperty("message")}".Split(" This began")[0])];

        Assert.Equal(attempts is null ? [] : [$"warning /mails: 1 item keeps failing. queue-0000000000 has had {attempts}"], found);
    }
}
