using System.Text.Json;
using System.Threading.Channels;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Cli.Tests.Recipes;

public sealed class JobsCommandTests
{
    /// <summary>A job record in format 1, which every later release must be able to read.</summary>
    internal const string Record = """
        {"version":1,"schedule":"0 2 * * *","timeZone":"Europe/Berlin","next":"2030-01-02T01:00:00+00:00","last":"2030-01-01T01:00:00+00:00",
        "paused":false,"triggered":false,"losses":0,"runs":[{"scheduledTime":"2030-01-01T01:00:00+00:00","attempt":1,
        "startTime":"2030-01-01T01:00:00.05+00:00","instance":"web/7","fencingToken":9007199254740993,"outcome":"Failed","isManual":false,
        "duration":"00:03:20","error":"IOException: \u001b[31mfull"}]}
        """;

    [Fact]
    public async Task The_jobs_command_shows_the_last_and_next_run_and_warns_of_an_unreadable_job()
    {
        await using TestTool tool = await TestTool.StartAsync();
        (await tool.RunAsync("jobs")).Expect(ExitCodes.Success, "chroot");
        await tool.Client.CreateOrSetAsync("/scheduled-jobs/report/state", Record);
        await tool.Client.CreateOrSetAsync("/scheduled-jobs/spoiled/state", "{");

        string[] lines = (await tool.RunAsync("jobs", "list")).Expect(ExitCodes.Success, "/scheduled-jobs/spoiled/state").Lines;
        JsonElement run = (await tool.SucceedAsync("jobs", "report", "--json")).Json.GetProperty("runs")[0];

        Assert.Equal(
            @"report 0 2 * * * (Europe/Berlin) active, no instances 2030-01-02T01:00:00.000Z 2030-01-01T01:00:00.050Z failed 3m 20s IOException: \x1b[31mfull",
            string.Join(' ', lines[1].Split(' ', StringSplitOptions.RemoveEmptyEntries)));
        Assert.Contains("unreadable", lines[2], StringComparison.Ordinal);
        Assert.Equal(("9007199254740993", "failed"), (run.GetProperty("fencingToken").GetString(), run.GetProperty("outcome").GetString()));
        Assert.Contains("web/7", (await tool.SucceedAsync("jobs", "show", "report")).Lines[^1], StringComparison.Ordinal);
        (await tool.RunAsync("jobs", "pause", "spoiled")).Expect(ExitCodes.DataRefused, "delete the znode");
    }

    [Fact]
    public async Task Pause_trigger_and_resume_update_a_job_and_fail_for_an_unknown_job_name()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await tool.Client.CreateOrSetAsync("/own/report/state", Record);

        (await tool.RunAsync("jobs", "pause", "report", "--path", "/own/")).Expect(ExitCodes.Success, "No running instance");
        await tool.SucceedAsync("jobs", "--path", "own", "trigger", "report");
        Assert.Contains("paused, triggered", (await tool.SucceedAsync("jobs", "--path", "/own")).Lines[1], StringComparison.Ordinal);
        Assert.False((await tool.SucceedAsync("jobs", "resume", "report", "--path", "/own", "--json")).Json.GetProperty("paused").GetBoolean());

        (await tool.RunAsync("jobs", "trigger", "report")).Expect(ExitCodes.NotFound, "no job 'report' under /scheduled-jobs");
        (await tool.RunAsync("jobs", "trigger", "/own/report")).Expect(ExitCodes.Usage, "without a path");
        Assert.Null(await tool.Client.ExistsAsync("/scheduled-jobs"));
    }

    [Fact]
    public async Task An_overrunning_job_is_reported_and_can_be_canceled_and_run_again()
    {
        await using TestTool tool = await TestTool.StartAsync();
        var time = new FakeTimeProvider();
        var runs = Channel.CreateUnbounded<(DateTimeOffset Time, TaskCompletionSource End)>();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddCoordination(tool.Variables["COORDINATION_SERVER"]!)
            .AddScheduledJob("report", "@hourly", RunAsync, options => (options.TimeProvider, options.MaxRetries) = (time, 1));
        using IHost host = builder.Build();
        await host.StartAsync();
        time.Advance(TimeSpan.FromHours(1));
        (DateTimeOffset scheduled, TaskCompletionSource end) = await runs.Reader.ReadAsync().AsTask().WaitAsync(Hang.Limit);

        await UntilAsync("jobs", "overrunning");
        await UntilAsync("doctor", "outlasted");
        (await tool.RunAsync("jobs", "cancel", "report", "--timeout", "0")).Expect(ExitCodes.Timeout, "still runs");
        end.SetResult();
        await UntilAsync("jobs", "canceled");
        Assert.Equal("canceled", $"{(await tool.SucceedAsync("jobs", "--json")).Json[0].GetProperty("runs")[0].GetProperty("outcome")}");
        Assert.DoesNotContain("did not succeed", (await tool.RunAsync("doctor")).Output, StringComparison.Ordinal);
        (await tool.RunAsync("jobs", "cancel", "report")).Expect(ExitCodes.Conflict);

        foreach (string wrong in (string[])["2000-01-01 01:00", "01/01/2000 01:00Z", "01:00Z", "", "2000-01-01T00:30Z"])
            (await tool.RunAsync("jobs", "rerun", "report", wrong)).Expect(ExitCodes.Usage);
        (await RerunAsync("2000-01-01 02:00+01:00")).SetResult();
        await tool.SucceedAsync("jobs", "cancel", "report");
        Assert.DoesNotContain("running", (await tool.SucceedAsync("jobs")).Output, StringComparison.Ordinal);

        (await RerunAsync("2000-01-01T01:00:00.000Z")).SetException(new IOException("full"));
        await UntilAsync("jobs", "retry waiting");
        await UntilAsync("doctor", "A retry is waiting");
        await host.StopAsync();

        async Task RunAsync(ScheduledJobContext context, CancellationToken token)
        {
            var hang = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            runs.Writer.TryWrite((context.ScheduledTime, hang));
            await hang.Task;
            await Task.Delay(Timeout.Infinite, token);
        }

        async Task<TaskCompletionSource> RerunAsync(string text)
        {
            await tool.SucceedAsync("jobs", "rerun", "report", text);
            (DateTimeOffset again, TaskCompletionSource hang) = await runs.Reader.ReadAsync().AsTask().WaitAsync(Hang.Limit);
            Assert.Equal(scheduled, again);
            return hang;
        }

        Task UntilAsync(string command, string text) =>
            Eventually.HoldsAsync(async () => (await tool.RunAsync(command)).Output.Contains(text, StringComparison.Ordinal), () => text);
    }
}
