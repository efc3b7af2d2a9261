using System.Diagnostics;
using Coordination.Testing;
using FsCheck;
using FsCheck.Fluent;
using Microsoft.FSharp.Core;

namespace Coordination.Compatibility.Tests.Differential.Scripts;

/// <summary>Runs random scripts on both servers, and compares the responses, notifications and trees.</summary>
[Trait("Category", "Gate")]
public sealed class ScriptTests
{
    private const int ScriptsPerRound = 20;

    private static readonly TimeSpan TimeForShrinking = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task Random_request_sequences_produce_the_same_results_on_Apache_and_Coordination()
    {
        int operations = TestScale.Of("COORDINATION_LOCKSTEP_OPERATIONS", quick: 6_000, middle: 200_000, full: 500_000);
        int seed = TestSeed.Value;

        await using ServerPair pair = await ServerPair.StartAsync(TestContext.Current.CancellationToken);
        Exception? failure = await Task.Run(() => Record.Exception(() => Execute(pair, seed, operations)));
        Assert.True(failure is null, $"{TestSeed.Variable}={seed}\n{failure}");
        TestReport.Line(
            $"random scripts on both servers: {pair.Operations} operations, {pair.Events} events, {pair.Znodes} znodes; answers "
            + string.Join(", ", pair.Codes.OrderByDescending(static code => code.Value).Select(static code => $"{code.Key} {code.Value}"))
            + "; accepted differences "
            + string.Join(", ", ScriptDifference.All.Select(static difference => $"{difference.Row}: {difference.Count}")));
    }

    private static void Execute(ServerPair pair, int seed, int operations)
    {
        long started = Stopwatch.GetTimestamp();
        TimeSpan budget = TestScale.Budget(seconds: 10);
        for (ulong round = 0; pair.Operations < operations && Stopwatch.GetElapsedTime(started) < budget; round++)
        {
            Config config = Config.QuickThrowOnFailure.WithMaxTest(ScriptsPerRound).WithQuietOnSuccess(true)
                .WithReplay(new Replay(new Rnd(((ulong)seed << 20) + round), FSharpOption<int>.None));
            Check.One(config, Prop.ForAll(Arb.From(ScriptGenerator.Scripts, static script => script.Smaller()), Once(pair.Execute)));
        }
    }

    /// <summary>Limits the time spent on minimizing failing scripts after the first failure.</summary>
    private static Action<Script> Once(Action<Script> run)
    {
        long failedAt = 0;
        return script =>
        {
            if (failedAt != 0 && Stopwatch.GetElapsedTime(failedAt) > TimeForShrinking)
                return;
            try
            {
                run(script);
            }
            catch
            {
                failedAt = failedAt == 0 ? Stopwatch.GetTimestamp() : failedAt;
                throw;
            }
        };
    }
}
