using Coordination.Client;
using Coordination.Proof.Tests.Deadline;
using Coordination.Proof.Tests.Processes;
using Coordination.Proof.Worker;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Proof.Tests;

/// <summary>
/// Proof 4 where the holder's connection is in order and its server is not: cut off from its quorum, as a follower or as the leader that the
/// others depose, it goes on answering while they give the session away.
/// </summary>
[Collection(nameof(Exclusive))]
[Trait("Category", "Safety")]
public sealed class CutOffServerTests
{
    /// <summary>Milliseconds; with <see cref="SyncLimit"/> a server without its quorum serves for a minute, far longer than any session here lives.</summary>
    private const int TickTime = 200;

    private const int SyncLimit = 300;

    /// <summary>How often holders are set up that all still hold when the network is cut.</summary>
    private const int MostScenes = 5;

    private static readonly TimeSpan RivalTimeout = TimeSpan.FromSeconds(60);

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(MemberKind.Own, false)]
    [InlineData(MemberKind.Own, true)]
    [InlineData(MemberKind.Apache, false)]
    [InlineData(MemberKind.Apache, true)]
    public async Task The_token_fires_before_a_rival_holds(MemberKind kind, bool leads)
    {
        if (kind == MemberKind.Apache)
            Peers.Require(Peer.Apache);
        await using DividedNetwork network = await DividedNetwork.CreateAsync(3);
        await using ProgramEnsemble ensemble = await ProgramEnsemble.StartAsync(
            new ProgramEnsembleOptions
            {
                Kinds = [kind, kind, kind],
                Network = network,
                Steady = false,
                TickTime = TickTime,
                Configuration = new Dictionary<string, string>
                {
                    ["initLimit"] = $"{SyncLimit}",
                    ["syncLimit"] = $"{SyncLimit}",

                    // The heartbeat would stop the server within two seconds. The client must be safe without it.
                    ["coordination.heartbeatTimeout"] = "0",
                },
            },
            Cancellation);
        ProgramMember leader = await ensemble.ServesAsync(Cancellation);
        ProgramMember home = leads ? leader : ensemble.Members.First(member => member != leader);
        string others = string.Join(',', ensemble.Members.Where(member => member != home).Select(static member => member.ConnectionString));
        await using CoordinationClient rival = await Clients.ConnectAsync(others, RivalTimeout, Cancellation);
        await using Scene scene = await SetSceneAsync(rival, home.ConnectionString);
        await network.SeparateAsync(home.Id);

        // Else they would miss their leader no sooner than it misses them.
        if (leads)
            await network.BreakWithAsync(home.Id);

        TimeSpan[] acquired = await Task.WhenAll(scene.Rivals).WaitAsync(Hang.Limit, Cancellation);
        await scene.NaiveRival.WaitAsync(Hang.Limit, Cancellation);
        await scene.Naive.AnswerAsync(Cancellation).WaitAsync(Hang.Limit, Cancellation);
        bool naiveBelieved = scene.Naive.SafeFor > TimeSpan.Zero;

        // Too late is a violation; how much too late is worth knowing.
        await Task.WhenAll(scene.Holders.Select(static one => one.FiresAsync()));
        (Held[] held, TimeSpan cutOff) = (scene.Holders, scene.LookedAt);
        TimeSpan?[] margins = [.. held.Zip(acquired, static (one, at) => at - one.Fired)];
        ProofReport.Line(
            $"local deadline on a {(leads ? "leader" : "follower")} of {kind} without its quorum: {held.Length} holders,"
            + $" token first in {margins.Count(static lead => lead >= TimeSpan.Zero)}; lead min {margins.Min()?.TotalMilliseconds:f0} ms;"
            + $" rivals {acquired.Min(at => at - cutOff).TotalSeconds:f1} to {acquired.Max(at => at - cutOff).TotalSeconds:f1} s after the cut;"
            + $" who counts from the last answer {(naiveBelieved ? "still believed" : "had given up")}");
        Assert.All(margins, lead => Assert.True(lead >= TimeSpan.Zero, $"a token fired {-lead} after a rival held\n{ensemble}"));
        Assert.All(held, one => Assert.True(one.Fired >= cutOff, "a token fired without a reason"));

        // The trial is worth something: whoever counts from the last answer is wrong in it.
        Assert.True(naiveBelieved, $"the server that was cut off did not go on answering\n{ensemble}");
    }

    /// <summary>Half a second without an answer ends such short sessions, rightly and to no purpose: others take their place.</summary>
    private static async Task<Scene> SetSceneAsync(CoordinationClient rival, string server)
    {
        for (int number = 1; ; number++)
        {
            Scene scene = await Scene.SetAsync(rival, server, number);
            if (scene.IsWhole() || number == MostScenes)
                return scene;
            await scene.DisposeAsync();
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

    private static async Task<TimeSpan> AcquireAsync(CoordinationClient rival, ZnodePath path, bool isTerm)
    {
        if (isTerm)
            await rival.CreateLeaderLatch(path).WaitForLeadershipAsync(Cancellation);
        else
            await rival.CreateLock(path).AcquireAsync(cancellationToken: Cancellation);
        return BootClock.Now;
    }

    private static async Task AwaitQueueAsync(CoordinationClient rival, ZnodePath path, CancellationToken cancellationToken)
    {
        await foreach (ChildrenView view in rival.WatchChildrenAsync(path, cancellationToken))
        {
            if (view.Current?.Names.Count == 2)
                return;
        }
    }

    /// <summary>Everybody holds on the server that is going to be cut off, and has a rival behind him at the others.</summary>
    private sealed record Scene(NaiveHolder Naive, Task<TimeSpan> NaiveRival, Held[] Holders, Task<TimeSpan>[] Rivals) : IAsyncDisposable
    {
        /// <summary>When it was last asked whether all hold.</summary>
        public TimeSpan LookedAt { get; private set; }

        public static async Task<Scene> SetAsync(CoordinationClient rival, string server, int number)
        {
            Random random = new(ProofSeed.Value + number);
            ZnodePath naivePath = $"/naive-{number}";
            await rival.CreateAsync(naivePath, cancellationToken: Cancellation);
            NaiveHolder naive = await NaiveHolder.AcquireAsync(server, naivePath, TimeSpan.FromSeconds(4));
            Held[] held = await Task.WhenAll(Enumerable.Range(0, ProofCounts.CutOffHolders)
                .Select(index => HoldAsync(
                    server, $"/cut-off-{number}-{index}", isTerm: index % 2 == 1, TimeSpan.FromSeconds(2 + (2 * random.NextDouble())))));
            Task<TimeSpan>[] rivals = [.. held.Select(one => AcquireAsync(rival, one.Path, one.IsTerm))];
            Task<TimeSpan> naiveRival = AcquireAsync(rival, naivePath, isTerm: false);
            using (var queued = CancellationTokenSource.CreateLinkedTokenSource(Cancellation))
            {
                // A rival whose holder has lost its session by then never stands behind anybody.
                await Task.WhenAll(held.Zip(rivals, (one, other) => Task.WhenAny(other, AwaitQueueAsync(rival, one.Path, queued.Token)).Unwrap()));
                await queued.CancelAsync();
            }

            await Task.Delay(random.Next(1000), Cancellation);
            return new Scene(naive, naiveRival, held, rivals);
        }

        /// <summary>Whether all still hold.</summary>
        public bool IsWhole()
        {
            LookedAt = BootClock.Now;
            return !NaiveRival.IsCompleted && Array.TrueForAll(Holders, static one => one.Fired is null);
        }

        public async ValueTask DisposeAsync()
        {
            foreach (Held one in Holders)
                await one.Client.DisposeAsync();
            await Naive.DisposeAsync();
        }
    }

    /// <summary>A hold on the server that is going to be cut off.</summary>
    private sealed record Held(CoordinationClient Client, ZnodePath Path, bool IsTerm)
    {
        private readonly TaskCompletionSource _hasFired = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private long _fired;

        /// <summary>When the token fired; null if it has not.</summary>
        public TimeSpan? Fired => Interlocked.Read(ref _fired) is > 0 and var ticks ? new TimeSpan(ticks) : null;

        public void Fire()
        {
            Interlocked.CompareExchange(ref _fired, BootClock.Now.Ticks, 0);
            _hasFired.TrySetResult();
        }

        /// <summary>Waits until it has fired, for as long as it may take at the very worst.</summary>
        public async Task FiresAsync() =>
            await _hasFired.Task.WaitAsync(TimeSpan.FromSeconds(10), Cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
