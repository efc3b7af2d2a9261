using System.Globalization;
using Coordination.Client;
using Coordination.Proof.Worker.Contenders;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.MixedClients;

/// <summary>
/// Runs Curator 5.4, kazoo 2.8 and Coordination's recipes concurrently on the same znodes: locks, reader-writer locks, semaphores, both
/// kinds of election, counters, shared values, a barrier and discovery. kazoo runs only some of these recipes, plus locks with its own
/// znode naming, which Curator ignores. Meanwhile, the test kills and pauses (SIGSTOP) processes of every language, and disconnects one
/// Coordination client.
/// </summary>
public sealed class MixedClientTests
{
    private const int Leases = 3;
    private const int KazooContenders = 7;

    /// <summary>How many times each contender must enter its critical section between two faults.</summary>
    private static readonly int Rounds = TestScale.Of(1, 1, 3);

    /// <summary>
    /// How long a process is paused. This is shorter than every session timeout in the test, so a paused holder keeps its lock.
    /// </summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2);

    private static readonly string[] Queues =
    [
        "/crowd/lock", "/crowd/rw", "/crowd/stock", "/crowd/semaphore/locks", "/crowd/semaphore/leases", "/crowd/latch", "/crowd/selector",
        "/crowd/services/crowd",
    ];

    [Theory]
    [InlineData(PeerServerKind.Embedded)]
    [InlineData(PeerServerKind.Program)]
    [InlineData(PeerServerKind.Apache)]
    public async Task Killing_and_pausing_clients_causes_no_mutual_exclusion_violation_starvation_or_lost_update_in_any_recipe(PeerServerKind kind)
    {
        Peers.Require(Peer.Curator, Peer.Kazoo);
        await using PeerServer server = await PeerServer.StartAsync(kind);
        await using var numbers = await SharedCounterChecker.StartAsync(server.Client);

        // Create persistent parents, because a reused kazoo lock fails after the server deletes its parent as an empty container.
        foreach (string shared in (string[])["/crowd/lock", "/crowd/rw", "/crowd/stock"])
            await server.Client.CreateOrSetAsync(shared, ReadOnlyMemory<byte>.Empty);
        await using FaultProxy proxy = FaultProxy.Start(server.ConnectionString);
        await using var fragile = CoordinationClient.Create(proxy.ConnectionString, static o => o.SessionTimeout = TimeSpan.FromSeconds(6));
        var checker = new ExclusionChecker(Leases);
        await using var listener = new CheckerListener(checker);
        await using var gate = new BarrierToggler(server.Client, checker);
        await using var cutOff = new RecipeWorkload(fragile, checker, "cut-off", Leases);
        await using var members = new ClientProcesses(server, checker, listener.Port, Leases);
        await AssertAllEnterAsync(checker);

        // Run fewer rounds against the server process. The only fault that it adds to those of the embedded server is a server pause.
        int rounds = TestScale.Of(1, 1, kind == PeerServerKind.Program ? 5 : 20);
        for (int round = 1; round <= rounds; round++)
        {
            await members.KillAllAsync(Hang.Limit);
            await CutOffAsync(proxy, fragile, checker, cutOff);
            await AssertAllEnterAsync(checker);
            await UntilListedAsync(server.Client, [.. members.Names.Where(static name => !name.StartsWith("kazoo", StringComparison.Ordinal)), "cut-off"]);
            foreach ((string name, RunningProcess process) in members.All)
                await PauseAsync(checker, process, name);
            if (server.Process is { } runningProcess)
                await PauseAsync(runningProcess);
            await AssertAllEnterAsync(checker);
        }

        await members.EndAsync(Hang.Limit);
        await cutOff.DisposeAsync();
        await gate.DisposeAsync();
        foreach (string queue in Queues)
        {
            await Eventually.HoldsAsync(
                async () => (await server.Client.GetChildrenAsync(queue)).Names.Count == 0, () => $"{queue} still has children");
        }

        await numbers.VerifyAsync(checker);
        Assert.Empty(checker.Faults);
    }

    private static async Task AssertAllEnterAsync(ExclusionChecker checker)
    {
        await checker.AssertAllEnterAsync(Rounds, contenders: (2 * RecipeWorkload.Contenders) + RecipeWorkload.CuratorContenders + KazooContenders, Hang.Limit);
        Assert.Empty(checker.Faults);
    }

    /// <summary>Waits until service discovery lists exactly the running processes.</summary>
    private static async Task UntilListedAsync(CoordinationClient client, string[] names)
    {
        IServiceDirectory directory = client.CreateServiceDirectory("/crowd/services");
        string[] listed = [];
        await Eventually.HoldsAsync(
            async () =>
            {
                listed = [.. (await directory.GetInstancesAsync("crowd")).Select(static one => one.Id)];
                return listed.Order(StringComparer.Ordinal).SequenceEqual(names.Order(StringComparer.Ordinal));
            },
            () => $"expected the instances {string.Join(' ', names)}, found {string.Join(' ', listed)}");
    }

    /// <summary>Drops a Coordination client's traffic while it holds locks, until the client presumes that its session is lost.</summary>
    private static async Task CutOffAsync(FaultProxy proxy, CoordinationClient client, ExclusionChecker checker, RecipeWorkload load)
    {
        SessionInfo session = client.Session;
        load.Lingers = true;
        var inside = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        checker.OnNextEntry("cut-off", holding: true, () =>
        {
            proxy.BlackHole();
            inside.SetResult();
        });
        await inside.Task.WaitAsync(Hang.Limit);
        await Task.Delay(Timeout.Infinite, session.Lost).ContinueWith(static _ => { }, TaskScheduler.Default).WaitAsync(Hang.Limit);
        load.Lingers = false;
        proxy.Heal();
    }

    /// <summary>
    /// Pauses a process while it holds a lock. <see cref="ExclusionChecker"/> reports a violation if another client acquires the lock meanwhile.
    /// </summary>
    private static async Task PauseAsync(ExclusionChecker checker, RunningProcess process, string name)
    {
        var inside = new TaskCompletionSource<Task>(TaskCreationOptions.RunContinuationsAsynchronously);
        checker.OnNextEntry(name, holding: true, () => inside.SetResult(PauseAsync(process)));
        await (await inside.Task.WaitAsync(Hang.Limit));
    }

    private static async Task PauseAsync(RunningProcess process)
    {
        process.Signal(PosixSignalNumber.Stop);
        try
        {
            await Task.Delay(Pause);
        }
        finally
        {
            process.Signal(PosixSignalNumber.Continue);
        }
    }
}
