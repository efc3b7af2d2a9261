using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Runs each console sample as a process and checks that it does what its opening comment says.</summary>
public sealed class SampleTests
{
    private static string Samples { get; } = RepositoryRoot.Combine("samples");

    [Fact]
    public async Task Lock_sample_rejects_a_write_with_an_old_fencing_token()
    {
        string[] lines = await RunAsync("Lock");

        Assert.Equal(15, lines.Count(static line => line.Contains("acquired the lock", StringComparison.Ordinal)));
        Assert.Matches(@"^red writes with its old token [0-9]+: rejected\. Balance: 150$", lines[^1]);
    }

    [Fact]
    public async Task Barrier_sample_runs_rounds_in_order_after_the_barrier_opens()
    {
        string[] lines = await RunAsync("Barrier");

        int opened = Array.IndexOf(lines, "Opening the barrier.");

        // Lines within a round can appear in any order: one worker may finish before another is scheduled.
        string[] rounds = [.. lines.Where(MentionsRound).Select(static line => line[^1..])];
        Assert.Equal("111111222222333333", string.Concat(rounds));
        Assert.DoesNotContain(lines[..opened], MentionsRound);

        static bool MentionsRound(string line) => line.Contains(" round ", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Discovery_sample_calls_only_the_remaining_instances_after_one_stops()
    {
        string[] lines = await RunAsync("Discovery");

        Assert.Equal(12, lines.Length);
        Assert.DoesNotContain(lines[6..], static line => line.EndsWith("red", StringComparison.Ordinal));
    }

    [Fact]
    public async Task LiveConfiguration_sample_applies_typed_values_and_survives_an_invalid_one()
    {
        await using RunningProcess process = Start("LiveConfiguration");
        await process.WaitForLineAsync(static line => line == "VAT is now 19%", Hang.Limit, TestContext.Current.CancellationToken);
        await process.WriteInputAsync("7\n");
        await process.WaitForLineAsync(static line => line == "VAT is now 7%", Hang.Limit, TestContext.Current.CancellationToken);
        await process.WriteInputAsync("abc\n8\n");
        await process.WaitForLineAsync(static line => line == "VAT is now 8%", Hang.Limit, TestContext.Current.CancellationToken);
        process.CloseInput();
        await process.WaitForExitAsync(TestContext.Current.CancellationToken);
        Assert.Equal(0, process.ExitCode);
    }

    [Fact]
    public async Task ElectedWorker_sample_continues_its_counter_after_a_leader_change()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(cancellationToken: TestContext.Current.CancellationToken);
        await using RunningProcess first = Start("ElectedWorker", "--connect", server.ConnectionString);
        await CountsAsync(first, 2);
        await using RunningProcess second = Start("ElectedWorker", "--connect", server.ConnectionString);
        await second.WaitForLineAsync(
            static line => line.StartsWith("To add a process", StringComparison.Ordinal), Hang.Limit, TestContext.Current.CancellationToken);
        Assert.DoesNotContain("Elected leader", second.Output, StringComparison.Ordinal);

        Assert.True(await first.StopAsync(Hang.Limit));
        int last = first.Output.Split("Counted to ").Length;
        await CountsAsync(second, last);

        static Task CountsAsync(RunningProcess process, int value) =>
            process.WaitForLineAsync(line => line == $"Counted to {value}.", Hang.Limit, TestContext.Current.CancellationToken);
    }

    private static async Task<string[]> RunAsync(string sample) =>
        (await ProcessRunner.CheckAsync(
            "dotnet", [Assembly(sample)], new ProcessOptions { Timeout = Hang.Limit }, TestContext.Current.CancellationToken))
            .Split('\n', StringSplitOptions.RemoveEmptyEntries);

    private static RunningProcess Start(string sample, params string[] arguments) =>
        RunningProcess.Start("dotnet", [Assembly(sample), .. arguments]);

    /// <summary>Returns the path of the sample's assembly for the build configuration of this test.</summary>
    internal static string Assembly(string sample)
    {
        var output = new DirectoryInfo(AppContext.BaseDirectory);
        return Path.Combine(Samples, sample, "bin", output.Parent!.Name, output.Name, $"{sample}.dll");
    }
}
