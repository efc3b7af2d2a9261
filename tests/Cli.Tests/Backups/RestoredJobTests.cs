using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Backups;

public sealed class RestoredJobTests
{
    private const string Past = "2001-01-01T00:00:00+00:00";
    private const string Future = "2999-01-01T00:00:00+00:00";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_restore_names_only_the_jobs_that_may_repeat_a_run_and_its_advice_removes_those_runs(bool isSubtree)
    {
        await using TestTool tool = await TestTool.StartAsync();
        await StoreAsync("due/state", State(Past, "Succeeded"));
        await StoreAsync("running/state", State(Future, "Running"));
        await StoreAsync("retried/state", State(Future, "Failed"));
        await StoreAsync("retried/attempts", $$"""{"pending":[{"scheduledTime":"{{Past}}","attempt":2,"isManual":false,"retryTime":"{{Past}}"}]}""");
        await StoreAsync("triggered/state", State(Future, "Succeeded"));
        await new ScheduledJobManager(tool.Client).TriggerAsync("triggered", Cancellation);
        await StoreAsync("idle/state", State(Future, "Succeeded"));
        await StoreAsync("foreign/state", "on");
        await StoreAsync("foreign/attempts", "3");
        string[] named = ["due", "retried", "running", "triggered"];

        string root = isSubtree ? "/copy" : "/scheduled-jobs";
        Assert.Contains($"point: {string.Join(", ", named.Select(job => $"{root}/{job}"))}. To prevent", await RestoreAsync(), StringComparison.Ordinal);

        foreach (string job in named)
        {
            Assert.Equal(ExitCodes.Success, (await tool.RunAsync("jobs", "pause", job)).ExitCode);
            Assert.Equal(ExitCodes.Success, (await tool.RunAsync("jobs", "resume", job)).ExitCode);
            if (job is "running" or "retried")
                Assert.Equal(ExitCodes.Success, (await tool.RunAsync("jobs", "cancel", job)).ExitCode);
        }

        Assert.DoesNotContain("may repeat", await RestoreAsync(), StringComparison.Ordinal);

        async Task StoreAsync(string path, string value) => await tool.Client.CreateOrSetAsync($"/scheduled-jobs/{path}", value);

        async Task<string> RestoreAsync()
        {
            using TempDirectory target = new();
            string[] options = isSubtree
                ? ["--subtree", "/scheduled-jobs", "--into", "/copy", "--dry-run"]
                : ["--data-dir", target.Path, "--skip-running-check"];
            CommandResult result = await tool.RunAsync(["restore", tool.Server.DataDirectory, .. options]);
            Assert.Equal(ExitCodes.Success, result.ExitCode);
            return result.Error;
        }
    }

    private static string State(string next, string outcome) => $$"""
        {"version":1,"schedule":"0 2 * * *","next":"{{next}}",
         "runs":[{"scheduledTime":"{{Past}}","attempt":1,"startTime":"{{Past}}","instance":"a","fencingToken":1,"outcome":"{{outcome}}"}]}
        """;
}
