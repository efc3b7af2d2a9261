using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Proof.Tests.Sdk;

/// <summary>
/// Checks the guarantees through the SDK's public API, against a real ensemble. A seed chooses the faults and the calls, but not how threads
/// interleave, so a failed seed can need several runs to fail again.
/// </summary>
[Trait("Category", "Gate")]
public sealed class SdkSeedTests(ITestOutputHelper output)
{
    private static int Seeds => TestScale.Of("COORDINATION_SDK_SEEDS", 2, 6, 160);

    [Fact]
    public Task Calls_take_effect_at_most_once_and_holders_exclude_each_other_under_seeded_faults() => Parallel.ForAsync(
        TestSeed.Value, TestSeed.Value + Seeds, new ParallelOptions { MaxDegreeOfParallelism = 2 }, async (seed, _) =>
        {
            using MemberLog log = new();
            try
            {
                await RunAsync(seed, log);
            }
            catch (Exception e)
            {
                output.WriteLine(log.ToString());
                Assert.Fail($"{TestSeed.Variable}={seed}: {e}");
            }
        });

    private async Task RunAsync(int seed, MemberLog log)
    {
        await using EmbeddedEnsemble ensemble = await EmbeddedEnsemble.StartAsync(
            3, new() { TickTime = TimeSpan.FromMilliseconds(100), SyncLimit = 6, InitLimit = 50, LoggerFactory = log }, Cancellation);
        await using ProxiedClient first = new(ensemble), second = new(ensemble), third = new(ensemble);
        ProxiedClient[] clients = [first, second, third];
        RegisterWorkload registers = new();
        HolderWorkload[] exclusive = [new(HolderKind.DeadlineLock), new(HolderKind.StandardLock), new(HolderKind.Election)];
        PartitionWorkload[] partitions = [new(isFixed: false), new(isFixed: true)];
        Workload[] workloads =
            [registers, .. partitions, .. exclusive, new HolderWorkload(HolderKind.Semaphore), new CounterWorkload(), new QueueWorkload(), new JobWorkload()];

        Random random = new(seed);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        Task[] running = [.. workloads.SelectMany(workload => clients.Select(client => workload.RunAsync(client, new(random.Next()), stop.Token)))];
        Task faults = InjectAsync();

        // A workload ends early only if it has failed.
        Task ended = await Task.WhenAny([faults, .. running]);
        await stop.CancelAsync();
        await ended;
        await Task.WhenAll(running).WaitAsync(Hang.Limit, Cancellation);

        List<string> violations = [];
        foreach (Workload workload in workloads)
            violations.AddRange((await workload.CheckAsync(first.Client)).Take(5).Select(violation => $"{workload}: {violation}"));
        TestReport.Line($"SDK seed {seed}: {violations.Count} violations, {string.Join(", ", workloads.Select(static w => $"{w} {w.Steps}"))}");
        violations.ForEach(violation => output.WriteLine($"seed {seed}, {violation}"));
        Assert.True(violations.Count == 0, violations.FirstOrDefault());

        async Task InjectAsync()
        {
            await Task.WhenAll(workloads.Select(workload => workload.WaitForStepAsync(stop.Token)));
            await new SdkFaults(ensemble, clients, random, log).RunAsync(registers, exclusive, stop.Token);
            await Task.WhenAll(workloads.Select(workload => workload.WaitForStepAsync(stop.Token)));
            await Task.WhenAll(partitions.Select(workload => workload.WaitUntilCompleteAsync(stop.Token)));
        }
    }
}
