using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Coordination.Cli.Tests;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Ensembles;

/// <summary>Tests that healthy members log no warning while they check each other, and while <c>status</c> checks them.</summary>
public sealed class QuietEnsembleTests
{
    /// <summary>The default covers two rounds of peer checks. Set <c>COORDINATION_QUIET_SECONDS=600</c> for ten minutes.</summary>
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(
        int.Parse(Environment.GetEnvironmentVariable("COORDINATION_QUIET_SECONDS") ?? "25", CultureInfo.InvariantCulture));

    private static readonly string[] Levels = [" warn: ", " fail: ", " crit: ", " WARN ", " ERROR "];

    // One test watches all mixed ensembles, so that they share the time.
    [Fact]
    public Task Healthy_mixed_ensembles_log_no_warning() => Assert.AllAsync(
        Array.ConvertAll([MemberKind.LatestRelease, MemberKind.Apache], WatchMixedAsync),
        static watching => watching.WaitAsync(Cancellation));

    private static async Task WatchMixedAsync(MemberKind other)
    {
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(
            new()
            {
                Kinds = [MemberKind.Current, other, MemberKind.Current],
                Configuration = new Dictionary<string, string> { ["fsync.warningthresholdms"] = "60000" },
            },
            Cancellation);
        await using var tool = new TestTool();
        tool.Variables["COORDINATION_SERVER"] = ensemble.ConnectionString;

        bool answersPeerChecks = other == MemberKind.LatestRelease;
        await WatchAsync(tool, [.. ensemble.Members.Select(static member => member.Process)], unverified: answersPeerChecks ? [] : [2]);
        if (!answersPeerChecks)
            await tool.WaitForFindingAsync("peers note", "voter 2");
    }

    private static async Task WatchAsync(TestTool tool, RunningProcess[] members, long[] unverified)
    {
        string[] Warnings() => [.. members.SelectMany(static member => $"{member.Output}\n{member.Error}".Split('\n'))
            .Where(static line => Array.Exists(Levels, level => line.Contains(level, StringComparison.Ordinal)))];

        // Members warn about the test's settings when they start, and Apache also warns during its first election and its first write.
        await tool.WaitForMembersAsync(members.Length);
        await tool.WaitForToleranceAsync(1);
        string[] atStart = Warnings();
        Assert.All(atStart, static line => Assert.DoesNotMatch(@"\[90\d\]", line));

        using PeriodicTimer timer = new(TimeSpan.FromSeconds(5));
        long start = Stopwatch.GetTimestamp();
        JsonElement status;
        do
        {
            await timer.WaitForNextTickAsync(Cancellation);
            status = (await tool.SucceedAsync("status", "--json")).Json;
            Assert.All(Warnings().Except(atStart, StringComparer.Ordinal), static line => Assert.Fail(line));
            Assert.All(status.GetProperty("risks").EnumerateArray(), static risk => Assert.Fail($"{risk}"));
            Assert.Equal(1, status.GetProperty("faultTolerance").GetInt32());
        }
        while (Stopwatch.GetElapsedTime(start) < Duration);

        Assert.Equal(unverified, status.GetProperty("unverifiedVoters").EnumerateArray().Select(static id => id.GetInt64()));
    }

    [Collection(nameof(Exclusive))]
    public sealed class WithDefaultTimeouts
    {
        [Fact]
        public async Task A_healthy_TLS_ensemble_logs_no_warning()
        {
            await using ProductionEnsemble ensemble = new();
            await ensemble.FollowAsync("Start the ensemble");
            await using var tool = new TestTool();
            tool.Variables["COORDINATION_CONTEXT"] = ensemble.Directory.Combine("ensemble/context.json");

            await WatchAsync(tool, [.. ensemble.Members.Values], unverified: []);
        }
    }
}
