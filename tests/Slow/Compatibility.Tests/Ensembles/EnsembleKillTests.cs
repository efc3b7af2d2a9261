using System.Net.Sockets;
using Coordination.Testing;
using Xunit.Sdk;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>
/// Kills, stops and pauses members under load. No acknowledged write may be lost, all members must have the same tree and the right
/// ephemerals, and each watch must fire once.
/// </summary>
public sealed class EnsembleKillTests
{
    private static readonly MemberFault[] Faults =
    [
        MemberFault.KillLeader, MemberFault.KillFollower, MemberFault.KillAll, MemberFault.PauseLeader, MemberFault.PauseFollower,
        MemberFault.StopLeader, MemberFault.StopFollower, MemberFault.PauseAll, MemberFault.StopAll,
    ];

    private static readonly MemberFault[] Cuts = [MemberFault.CutLeader, MemberFault.DivideTwo, MemberFault.CutFollower];

    private static readonly MemberFault[] Anything = [.. Cuts, .. Faults];

    [Fact]
    public async Task Acknowledged_writes_survive_the_failure_of_any_or_all_members()
    {
        int rounds = TestScale.Of("COORDINATION_ENSEMBLE_ROUNDS", quick: 2, middle: 7, full: 200);
        ProcessEnsembleOptions options = new()
        {
            Steady = false,
            TickTime = 200,
            Configuration = new Dictionary<string, string> { ["minSessionTimeout"] = "400", ["maxSessionTimeout"] = "60000", ["snapCount"] = "2000" },
        };
        await RunAsync(options, rounds, window: 8, static (round, random) => round <= Faults.Length ? Faults[(round + 1) % Faults.Length] : Faults[random.Next(Faults.Length)]);
    }

    [Fact]
    public async Task Acknowledged_writes_survive_network_partitions()
    {
        int rounds = TestScale.Of("COORDINATION_DIVIDED_ROUNDS", quick: 1, middle: 2, full: 200);
        await using DividedNetwork network = await DividedNetwork.CreateAsync(3);
        ProcessEnsembleOptions options = new()
        {
            Network = network,
            Steady = false,
            TickTime = 200,
            Configuration = new Dictionary<string, string> { ["minSessionTimeout"] = "400", ["maxSessionTimeout"] = "60000", ["snapCount"] = "2000" },
        };
        await RunAsync(options, rounds, window: 8, static (round, random) => round <= Cuts.Length ? Cuts[round - 1] : Anything[random.Next(Anything.Length)]);
    }

    /// <summary>
    /// An all-Apache ensemble runs only for comparison. If it loses data, the run reports the loss and ends without failing.
    /// </summary>
    internal static async Task RunAsync(ProcessEnsembleOptions options, int rounds, int window, Func<int, Random, MemberFault> choose)
    {
        string what = $"kill rounds, {string.Join(' ', options.Kinds)}{(options.Network is null ? "" : " with network partitions")}";
        int seed = TestSeed.Value;
        Random random = new(seed);
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(options, TestContext.Current.CancellationToken);
        using FaultRounds work = new(ensemble, random, options.Network, window);
        await work.BeginAsync();
        try
        {
            for (int round = 1; round <= rounds; round++)
                await work.RunAsync(round, choose(round, random));
            await work.EndAsync();
        }
        catch (Exception loss) when (!options.Kinds.Contains(MemberKind.Current) && IsLoss(loss))
        {
            string lost = loss.Message.Split('\n')[0];
            TestReport.Line($"{what}: seed {seed}, {work.Acknowledged} acknowledged writes, {window} in flight per client; {lost}");
            return;
        }

        if (options.Kinds.Contains(MemberKind.Current) && options.Kinds.Contains(MemberKind.Apache))
            await EnsembleInspector.ApacheOpensAllAsync(ensemble);
        TestReport.Line($"{what}: {rounds}, seed {seed}, {work.Acknowledged} acknowledged writes, {work.Fired} watches fired");
    }

    /// <summary>
    /// Whether the exception counts as data loss. A request that gets no response counts too, unless the test itself was cancelled.
    /// </summary>
    private static bool IsLoss(Exception e) =>
        e is XunitException or IOException or SocketException or TimeoutException or InvalidOperationException
        || (e is OperationCanceledException && !TestContext.Current.CancellationToken.IsCancellationRequested);
}
