using Coordination.Client;
using Coordination.Proof.Tests.Deadline;
using Coordination.Proof.Tests.Processes;
using Coordination.Proof.Worker;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Proof.Tests;

/// <summary>
/// Tests that a client gives up its lock in time when its connection is healthy but its server (a follower or a deposed leader) is
/// partitioned from the quorum. That server keeps responding while the quorum expires the session.
/// </summary>
[Collection(nameof(Exclusive))]
public sealed class CutOffServerTests
{
    /// <summary>
    /// The tick time in milliseconds. With this <see cref="SyncLimit"/>, a server that has lost its quorum keeps serving for a minute, far
    /// longer than any session timeout in these tests.
    /// </summary>
    private const int TickTime = 200;

    private const int SyncLimit = 300;

    /// <summary>The maximum number of setup attempts. An attempt fails if a holder loses its lock before the partition starts.</summary>
    private const int MaxAttempts = 5;

    private static readonly TimeSpan CompetitorTimeout = TimeSpan.FromSeconds(60);

    [Theory]
    [InlineData(MemberKind.Current, false, Traits = ["Category", "Safety"])]
    [InlineData(MemberKind.Current, true, Traits = ["Category", "Safety"])]
    [InlineData(MemberKind.Apache, false)]
    [InlineData(MemberKind.Apache, true, Traits = ["Category", "Safety"])]
    public async Task A_holder_is_told_it_lost_the_lock_before_another_client_acquires_it(MemberKind kind, bool leads)
    {
        if (kind == MemberKind.Apache)
            Peers.Require(Peer.Apache);
        await using DividedNetwork network = await DividedNetwork.CreateAsync(3);
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(
            new ProcessEnsembleOptions
            {
                Kinds = [kind, kind, kind],
                Network = network,
                Steady = false,
                TickTime = TickTime,
                Configuration = new Dictionary<string, string>
                {
                    ["initLimit"] = $"{SyncLimit}",
                    ["syncLimit"] = $"{SyncLimit}",

                    // Disable heartbeats between members, which would make the partitioned server stop serving within two seconds. The
                    // client must be safe without them.
                    ["coordination.heartbeatTimeout"] = "0",
                },
            },
            Cancellation);
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        MemberProcess home = leads ? leader : ensemble.Members.First(member => member != leader);
        string others = string.Join(',', ensemble.Members.Where(member => member != home).Select(static member => member.ConnectionString));
        await using CoordinationClient competitor = await Clients.ConnectAsync(others, CompetitorTimeout, Cancellation);
        await using Trial trial = await PrepareTrialAsync(competitor, home.ConnectionString);
        await network.SeparateAsync(home.Id);

        // Close the followers' connections to the partitioned leader, so that they notice the partition before the leader does.
        if (leads)
            await network.CloseConnectionsToAsync(home.Id);

        TimeSpan[] acquired = await Task.WhenAll(trial.Competitors).WaitAsync(Hang.Limit, Cancellation);
        await trial.NaiveCompetitor.WaitAsync(Hang.Limit, Cancellation);
        await trial.Naive.WaitForResponseAsync(Cancellation).WaitAsync(Hang.Limit, Cancellation);
        bool naiveBelieved = trial.Naive.SafeFor > TimeSpan.Zero;

        // Any holder that has not been told of its lost lock by now fails the test. Wait only to report how late it is told.
        await Task.WhenAll(trial.Holders.Select(static one => one.FiresAsync()));
        (Held[] held, TimeSpan cutOff) = (trial.Holders, trial.CheckedAt);
        TimeSpan?[] margins = [.. held.Zip(acquired, static (one, at) => at - one.Fired)];
        TestReport.Line(
            $"local deadline on a {(leads ? "leader" : "follower")} of {kind} without its quorum: {held.Length} holders,"
            + $" token first in {margins.Count(static lead => lead >= TimeSpan.Zero)}; lead min {margins.Min()?.TotalMilliseconds:f0} ms;"
            + $" waiters {acquired.Min(at => at - cutOff).TotalSeconds:f1} to {acquired.Max(at => at - cutOff).TotalSeconds:f1} s after the partition;"
            + $" a deadline counted from the last response {(naiveBelieved ? "had not expired" : "had expired")}");
        Assert.All(margins, lead => Assert.True(lead >= TimeSpan.Zero, $"a lost token fired {-lead} after a waiter acquired\n{ensemble}"));
        Assert.All(held, one => Assert.True(one.Fired >= cutOff, "a lost token fired before the partition"));

        // The trial proves something only if the partitioned server kept responding long enough to fool the deliberately faulty holder,
        // which trusts its lock for one session timeout after each response.
        Assert.True(naiveBelieved, $"the partitioned server stopped responding\n{ensemble}");
    }

    /// <summary>Sets up a trial with retries, because a half-second stall can expire these short sessions before the partition.</summary>
    private static async Task<Trial> PrepareTrialAsync(CoordinationClient competitor, string server)
    {
        for (int number = 1; ; number++)
        {
            Trial trial = await Trial.SetAsync(competitor, server, number);
            if (trial.IsWhole() || number == MaxAttempts)
                return trial;
            await trial.DisposeAsync();
        }
    }

    private static async Task<Held> HoldAsync(string server, ZnodePath path, bool isTerm, TimeSpan sessionTimeout)
    {
        CoordinationClient client = await Clients.ConnectAsync(server, sessionTimeout, Cancellation);
        IFenced hold = isTerm
            ? await client.CreateLeaderLatch(path).WaitForLeadershipAsync(Cancellation)
            : await client.CreateLock(path).AcquireAsync(cancellationToken: Cancellation);
        var held = new Held(client, path, isTerm);
        hold.HandleLostToken.Register(held.Fire);
        return held;
    }

    private static async Task<TimeSpan> AcquireAsync(CoordinationClient competitor, ZnodePath path, bool isTerm)
    {
        if (isTerm)
            await competitor.CreateLeaderLatch(path).WaitForLeadershipAsync(Cancellation);
        else
            await competitor.CreateLock(path).AcquireAsync(cancellationToken: Cancellation);
        return BootClock.Now;
    }

    private static Task AwaitQueueAsync(CoordinationClient competitor, ZnodePath path, CancellationToken cancellationToken) =>
        competitor.WaitForChildrenAsync(path, static names => names?.Count == 2, cancellationToken);

    /// <summary>
    /// The lock holders on the server that will be partitioned. For each lock, a second client waits on one of the other servers.
    /// </summary>
    private sealed record Trial(NaiveHolder Naive, Task<TimeSpan> NaiveCompetitor, Held[] Holders, Task<TimeSpan>[] Competitors) : IAsyncDisposable
    {
        /// <summary>The last time at which every holder was seen to still have its lock.</summary>
        public TimeSpan CheckedAt { get; private set; }

        public static async Task<Trial> SetAsync(CoordinationClient competitor, string server, int number)
        {
            Random random = new(TestSeed.Value + number);
            ZnodePath naivePath = $"/naive-{number}";
            await competitor.CreateAsync(naivePath, cancellationToken: Cancellation);
            NaiveHolder naive = await NaiveHolder.AcquireAsync(server, naivePath, TimeSpan.FromSeconds(4));
            Held[] held = await Task.WhenAll(Enumerable.Range(0, WorkloadSizes.CutOffHolders)
                .Select(index => HoldAsync(
                    server, $"/cut-off-{number}-{index}", isTerm: index % 2 == 1, TimeSpan.FromSeconds(2 + (2 * random.NextDouble())))));
            Task<TimeSpan>[] competitors = [.. held.Select(one => AcquireAsync(competitor, one.Path, one.IsTerm))];
            Task<TimeSpan> naiveCompetitor = AcquireAsync(competitor, naivePath, isTerm: false);
            using (var queued = CancellationTokenSource.CreateLinkedTokenSource(Cancellation))
            {
                // If the holder has already lost its session, the waiter acquires at once and the queue never has two entries.
                await Task.WhenAll(held.Zip(competitors, (one, other) => Task.WhenAny(other, AwaitQueueAsync(competitor, one.Path, queued.Token)).Unwrap()));
                await queued.CancelAsync();
            }

            await Task.Delay(random.Next(1000), Cancellation);
            return new Trial(naive, naiveCompetitor, held, competitors);
        }

        /// <summary>Returns whether every holder still has its lock.</summary>
        public bool IsWhole()
        {
            CheckedAt = BootClock.Now;
            return !NaiveCompetitor.IsCompleted && Array.TrueForAll(Holders, static one => one.Fired is null);
        }

        public async ValueTask DisposeAsync()
        {
            foreach (Held one in Holders)
                await one.Client.DisposeAsync();
            await Naive.DisposeAsync();
        }
    }

    /// <summary>A lock or leadership term held through the server that will be partitioned.</summary>
    private sealed record Held(CoordinationClient Client, ZnodePath Path, bool IsTerm)
    {
        private readonly TaskCompletionSource _hasFired = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private long _fired;

        /// <summary>When the holder was told that it lost the lock, or null if it has not been told.</summary>
        public TimeSpan? Fired => Interlocked.Read(ref _fired) is > 0 and var ticks ? new TimeSpan(ticks) : null;

        public void Fire()
        {
            Interlocked.CompareExchange(ref _fired, BootClock.Now.Ticks, 0);
            _hasFired.TrySetResult();
        }

        /// <summary>Waits up to 10 s for the holder to be told that it lost the lock.</summary>
        public async Task FiresAsync() =>
            await _hasFired.Task.WaitAsync(TimeSpan.FromSeconds(10), Cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
