using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

internal enum MemberFault
{
    KillLeader,
    KillFollower,
    KillAll,
    PauseLeader,
    PauseFollower,
    StopLeader,
    StopFollower,
    PauseAll,
    StopAll,
    CutLeader,
    CutFollower,
    DivideTwo,
}

/// <summary>
/// Runs rounds in which members are killed, stopped, paused or partitioned under load. After each round, checks every guarantee on every
/// member. <paramref name="window"/> is the maximum number of requests in flight per writer.
/// </summary>
internal sealed class FaultRounds(ProcessEnsemble ensemble, Random random, DividedNetwork? network, int window) : IDisposable
{
    private const string Watched = "/watched";

    /// <summary>
    /// The number of writes that must be acknowledged before a round injects its fault, as a multiple of the maximum number of requests in
    /// flight per writer.
    /// </summary>
    private const int MinWrites = 25;

    private readonly AcknowledgedWrites[] _writers = [.. Enumerable.Range(0, ensemble.Members.Count).Select(number => new AcknowledgedWrites(ensemble, number, window))];
    private readonly EphemeralCensus _census = new(ensemble);
    private readonly SteadySession _changing = new(ensemble, 60_000);
    private readonly List<WatchChecker> _checkers = [];

    public int Acknowledged => _writers.Sum(static writer => writer.Total);

    /// <summary>The number of watches that have fired.</summary>
    public int Fired => _checkers.Sum(static checker => checker.Fired);

    public async Task BeginAsync()
    {
        await _changing.HaveAsync(Watched);
        await _census.BeginAsync();
        foreach (MemberProcess member in ensemble.Members)
        {
            await InspectAsync(member, "at the beginning", EnsembleInspector.SyncAsync);
            _checkers.Add(new WatchChecker(ensemble, Watched));
        }
    }

    public async Task RunAsync(int round, MemberFault fault)
    {
        string where = $"round {round}, {fault}";
        MemberProcess leader = await ensemble.ServesAsync(TestContext.Current.CancellationToken);
        foreach (AcknowledgedWrites writer in _writers)
            await writer.BeginAsync(_changing, round);
        await _census.PrepareAsync(round);
        int enoughAtRisk = Acknowledged + (MinWrites * window);
        using CancellationTokenSource enough = new();
        Task[] working = [.. _writers.Select(writer => Task.Run(() => writer.RunAsync(enough.Token))), Task.Run(() => ChangeAsync(enough.Token))];

        await Eventually.HoldsAsync(() => Acknowledged >= enoughAtRisk, () => $"{where}: too few writes\n{ensemble}");

        // These delays only randomize the timing. They do not wait for any event.
        await Task.Delay(random.Next(50, 400));
        await HarmAsync(leader, fault);
        await ensemble.ServesAsync(TestContext.Current.CancellationToken);
        await Task.Delay(random.Next(0, 200));
        await enough.CancelAsync();
        await Task.WhenAll(working);
        await VerifyAsync(where);
    }

    /// <summary>Stops the watchers, and fails if any of them saw a violation.</summary>
    public async Task EndAsync()
    {
        foreach (WatchChecker checker in _checkers)
            await checker.EndAsync();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _checkers.ForEach(static checker => checker.Dispose());
        _census.Dispose();
        _changing.Dispose();
    }

    private async Task HarmAsync(MemberProcess leader, MemberFault fault)
    {
        MemberProcess[] others = [.. ensemble.Members.Where(member => member != leader)];
        MemberProcess follower = others[random.Next(others.Length)];
        switch (fault)
        {
            case MemberFault.KillAll:
                await Task.WhenAll(ensemble.Members.Select(static member => member.KillAsync()));
                break;
            case MemberFault.StopAll:
                bool[] isGraceful = await Task.WhenAll(ensemble.Members.Select(static member => member.StopAsync()));
                Assert.True(Array.TrueForAll(isGraceful, static one => one), $"not all members stopped gracefully\n{ensemble}");
                break;
            case MemberFault.KillLeader or MemberFault.KillFollower:
                await (fault == MemberFault.KillLeader ? leader : follower).KillAsync();
                break;
            case MemberFault.StopLeader or MemberFault.StopFollower:
                MemberProcess stopping = fault == MemberFault.StopLeader ? leader : follower;
                Assert.True(await stopping.StopAsync(), $"{stopping} did not stop");
                break;
            case MemberFault.CutLeader or MemberFault.CutFollower or MemberFault.DivideTwo:
                if (fault == MemberFault.DivideTwo)
                    await network!.DivideAsync(leader.Id, follower.Id);
                else
                    await network!.CutOffAsync(fault == MemberFault.CutLeader ? leader.Id : follower.Id);
                await Task.Delay(random.Next(100, 8_000));
                await network.HealAsync();
                return;
            default:
                MemberProcess[] pausing = fault == MemberFault.PauseAll ? [leader, .. others] : [fault == MemberFault.PauseLeader ? leader : follower];
                Array.ForEach(pausing, static member => member.Pause());
                await Task.Delay(random.Next(100, 4_000));
                Array.ForEach(pausing, static member => member.Resume());
                return;
        }

        await Task.Delay(random.Next(0, 500));
        ensemble.StartAll();
    }

    private async Task ChangeAsync(CancellationToken enough)
    {
        while (!enough.IsCancellationRequested)
        {
            await _census.StayAsync();
            await _changing.InsistAsync(OpCode.SetData, new SetDataRequest(Watched, [1], -1));
            await Task.Delay(10, CancellationToken.None);
        }
    }

    /// <summary>
    /// Compares the members, and fails only if they differ three times. One difference can be harmless: a write that its client abandoned
    /// may still be in a paused member's socket buffer, and be applied in the middle of a comparison.
    /// </summary>
    private async Task VerifyAsync(string where)
    {
        const int MaxChecks = 3;
        int version;
        for (int look = 1; ; look++)
        {
            (string? difference, version) = await CompareAsync(where);
            if (difference is null)
                break;
            Assert.True(look < MaxChecks, $"{where}: {difference}\n{ensemble}");
        }

        foreach (WatchChecker checker in _checkers)
            await checker.SeesAsync(version);
        await EnsembleInspector.HaveOneTreeAsync(ensemble);
    }

    /// <summary>Compares all members. Returns the first difference, if any, and the watched znode's version.</summary>
    private async Task<(string? Difference, int Version)> CompareAsync(string where)
    {
        int version = 0;
        List<string>? expected = null;
        foreach (MemberProcess member in ensemble.Members)
        {
            (List<string> found, version) = await FindAsync(member, $"{where}, at server {member.Id}");
            expected ??= found;
            string[] differing = [.. expected.Except(found), .. found.Except(expected)];
            if (differing.Length > 0)
                return ($"the trees of servers 1 and {member.Id} differ in {string.Join(", ", differing.Take(10))}", version);
        }

        return (null, version);
    }

    private async Task<(List<string> Found, int Version)> FindAsync(MemberProcess member, string where)
    {
        List<string> found = [];
        int version = 0;
        await InspectAsync(member, where, async client =>
        {
            await EnsembleInspector.SyncAsync(client);

            // Pings the session, because on a busy machine these checks take longer than its timeout.
            await _changing.StayAsync();
            await _census.VerifyAsync(client, where);
            found.Clear();
            foreach (AcknowledgedWrites writer in _writers)
                found.AddRange(await writer.VerifyAsync(client, where));
            if (ensemble.Members.Any(static one => one.Kind == MemberKind.Apache))
                found.AddRange(await EnsembleInspector.TreeAsync(client, "/"));
            version = (await EnsembleInspector.StatsAsync(client, [Watched]))[0].Version;
        });
        return (found, version);
    }

    /// <summary>
    /// Runs a check on a member, with retries: a member that was paused may only now notice its lost quorum and disconnect clients.
    /// </summary>
    private async Task InspectAsync(MemberProcess member, string where, Func<RawClient, Task> look)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                using RawClient client = await EnsembleInspector.ConnectAsync(member);
                await look(client);
                return;
            }
            catch (Exception e) when (e is IOException or SocketException)
            {
                if (attempt == 3)
                    throw new IOException($"{where}: {e.Message}\n{ensemble}", e);
            }
        }
    }
}
