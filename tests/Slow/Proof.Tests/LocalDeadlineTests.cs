using System.Collections.Concurrent;
using Coordination.Client;
using Coordination.Proof.Tests.Deadline;
using Coordination.Proof.Tests.Processes;
using Coordination.Testing;

namespace Coordination.Proof.Tests;

/// <summary>
/// Tests that a holder is told it lost the lock before another client acquires it, however the holder's connection fails. One clock in one
/// process times both events: the holder's cancellation callback, and the return of the other client's acquire call.
/// </summary>
[Collection(nameof(Exclusive))]
public sealed class LocalDeadlineTests
{
    private const int TickTime = 200;

    /// <summary>
    /// The maximum number of attempts per trial. A trial is repeated if the holder loses its lock before the network fault begins.
    /// </summary>
    private const int MaxTrials = 4;

    /// <summary>
    /// The session timeouts to test. The client gives up its locks max(1 s, timeout / 4) before the timeout, so a timeout under 2 s would
    /// leave too little time to hold a lock.
    /// </summary>
    private static readonly TimeSpan[] Timeouts = [TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(2.5), TimeSpan.FromSeconds(3)];

    [Fact]
    [Trait("Category", "Safety")]
    public async Task A_holder_is_told_it_lost_the_lock_before_another_client_acquires_it()
    {
        await using CoordinationProcess server = await ServerResourceUsage.StartAsync(TickTime, Cancellation);
        await ProveAsync("our server", server.ConnectionString);
    }

    [Fact]
    public async Task With_an_Apache_server_a_holder_is_told_it_lost_the_lock_before_another_client_acquires_it()
    {
        await using ApacheServer server = await ApacheServer.StartAsync(new ServerProcessOptions { TickTime = TickTime }, Cancellation);
        await ProveAsync("Apache 3.8.0", server.ConnectionString);
    }

    /// <summary>
    /// Shows that the test can fail: a deadline counted from the last response expires after the other client acquires the lock.
    /// </summary>
    [Fact]
    public async Task The_test_detects_a_faulty_lock_holder_that_counts_its_session_timeout_from_the_last_response()
    {
        await using CoordinationProcess server = await ServerResourceUsage.StartAsync(TickTime, Cancellation);
        await using CoordinationClient client = await Clients.ConnectAsync(server.ConnectionString, TimeSpan.FromSeconds(20), Cancellation);
        var plan = new DeadlinePlan(
            TimeSpan.FromSeconds(2), Phase: default, Direction: null, DelayToServer: default, DelayToClient: TimeSpan.FromMilliseconds(600), IsTerm: false);

        // A busy machine can delay the other client enough to hide the violation, so one violation in several trials is enough.
        List<DeadlineOutcome> outcomes = [];
        for (int trial = 1; trial <= 5 && !outcomes.Exists(static o => o.Lead < TimeSpan.Zero); trial++)
        {
            await client.CreateAsync($"/naive-{trial}", cancellationToken: Cancellation);
            outcomes.Add(await new DeadlineTrial(server.ConnectionString, $"/naive-{trial}", plan).RunNaiveAsync(Cancellation));
        }

        Assert.True(outcomes[^1].Lead < TimeSpan.Zero, string.Join('\n', outcomes));
    }

    private static async Task ProveAsync(string name, string server)
    {
        int seed = TestSeed.Value;
        var outcomes = new ConcurrentBag<DeadlineOutcome>();
        using var machine = new StallGauge();
        await Parallel.ForEachAsync(
            Enumerable.Range(0, WorkloadSizes.BlackHoles),
            new ParallelOptions { MaxDegreeOfParallelism = WorkloadSizes.BlackHolesAtOnce, CancellationToken = Cancellation },
            async (number, cancel) =>
            {
                var plan = DeadlinePlan.Draw(new Random(seed + number), Timeouts);

                // A half-second stall can make the holder give up its lock before the network fault. Such a trial proves nothing and is
                // repeated.
                for (int trial = 1; trial <= MaxTrials; trial++)
                {
                    DeadlineOutcome outcome = await new DeadlineTrial(server, $"/deadline-{number}-{trial}", plan).RunAsync(cancel);
                    outcomes.Add(outcome);
                    if (!outcome.IsPremature)
                        break;
                }
            });

        DeadlineOutcome[] ordered = [.. outcomes.OrderBy(outcome => outcome.Lead)];
        DeadlineOutcome[] useful = [.. ordered.Where(outcome => !outcome.IsPremature)];
        TestReport.Line(
            $"local deadline on {name}: {ordered.Length} black holes, token first in {ordered.Count(outcome => outcome.Lead >= TimeSpan.Zero)};"
            + $" lead min {ordered[0].Lead.TotalMilliseconds:f0} ms, median {ordered[ordered.Length / 2].Lead.TotalMilliseconds:f0} ms;"
            + $" waiter {useful.Select(outcome => outcome.Acquired - outcome.BlackHoled).DefaultIfEmpty().Max().TotalMilliseconds:f0} ms after the"
            + $" black hole at most; {ordered.Length - useful.Length} tokens fired before it;"
            + $" the machine stalls up to {machine.Longest.TotalMilliseconds:f0} ms");

        Assert.All(ordered, static outcome => Assert.True(outcome.Lead >= TimeSpan.Zero, $"{outcome}"));
        Assert.True(useful.Length * 10 >= WorkloadSizes.BlackHoles * 9, $"{useful.Length} of {ordered.Length} trials were conclusive.");
        Assert.True(
            useful.Length * 10 >= ordered.Length * TestScale.Of(quick: 3, middle: 5, full: 9),
            $"{ordered.Length - useful.Length} of {ordered.Length} lost tokens fired before the network fault.");
    }
}
