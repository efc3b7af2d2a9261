using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>What is done to the members in a round.</summary>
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
/// Rounds in which members of an ensemble are killed, stopped and frozen under load, and after each of which everything that was promised is
/// looked for at every member.
/// </summary>
/// <param name="ensemble">The members, which serve.</param>
/// <param name="random">Chooses moments and members.</param>
/// <param name="network">Where they are, if it can be divided.</param>
/// <param name="window">How many requests each writer may have on their way.</param>
internal sealed class FaultRounds(ProgramEnsemble ensemble, Random random, DividedNetwork? network, int window) : IDisposable
{
    private const string Watched = "/watched";

    /// <summary>Writes acknowledged in a round before its fault, for each that a client may have under way.</summary>
    private const int LeastWrites = 25;

    private readonly AcknowledgedWrites[] _writers = [.. Enumerable.Range(0, ensemble.Members.Count).Select(number => new AcknowledgedWrites(ensemble, number, window))];
    private readonly EphemeralCensus _census = new(ensemble);
    private readonly SteadySession _changing = new(ensemble, 60_000);
    private readonly List<WatchWitness> _witnesses = [];

    /// <summary>Writes acknowledged.</summary>
    public int Acknowledged => _writers.Sum(static writer => writer.Total);

    /// <summary>Watches that have fired.</summary>
    public int Fired => _witnesses.Sum(static witness => witness.Fired);

    /// <summary>Prepares the tree.</summary>
    public async Task BeginAsync()
    {
        await _changing.HaveAsync(Watched);
        await _census.BeginAsync();
        foreach (ProgramMember member in ensemble.Members)
        {
            await LookAsync(member, "at the beginning", EnsembleLook.SyncAsync);
            _witnesses.Add(new WatchWitness(ensemble, Watched));
        }
    }

    /// <summary>One round.</summary>
    public async Task RunAsync(int round, MemberFault fault)
    {
        string where = $"round {round}, {fault}";
        ProgramMember leader = await ensemble.ServesAsync(TestContext.Current.CancellationToken);
        foreach (AcknowledgedWrites writer in _writers)
            await writer.BeginAsync(_changing, round);
        await _census.PrepareAsync(round);
        int enoughAtRisk = Acknowledged + (LeastWrites * window);
        using CancellationTokenSource enough = new();
        Task[] working = [.. _writers.Select(writer => Task.Run(() => writer.RunAsync(enough.Token))), Task.Run(() => ChangeAsync(enough.Token))];

        await Eventually.HoldsAsync(() => Acknowledged >= enoughAtRisk, Hang.Limit, () => $"{where}: too few writes\n{ensemble}");

        // The moments are what is random here; nothing is awaited by these delays.
        await Task.Delay(random.Next(50, 400));
        await HarmAsync(leader, fault);
        await ensemble.ServesAsync(TestContext.Current.CancellationToken);
        await Task.Delay(random.Next(0, 200));
        await enough.CancelAsync();
        await Task.WhenAll(working);
        await VerifyAsync(where);
    }

    /// <summary>After the last round: no watch is owed, none has fired twice.</summary>
    public async Task EndAsync()
    {
        foreach (WatchWitness witness in _witnesses)
            await witness.EndAsync();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _witnesses.ForEach(static witness => witness.Dispose());
        _census.Dispose();
        _changing.Dispose();
    }

    private async Task HarmAsync(ProgramMember leader, MemberFault fault)
    {
        ProgramMember[] others = [.. ensemble.Members.Where(member => member != leader)];
        ProgramMember follower = others[random.Next(others.Length)];
        switch (fault)
        {
            case MemberFault.KillAll:
                await Task.WhenAll(ensemble.Members.Select(static member => member.KillAsync()));
                break;
            case MemberFault.StopAll:
                bool[] orderly = await Task.WhenAll(ensemble.Members.Select(static member => member.StopAsync()));
                Assert.True(Array.TrueForAll(orderly, static one => one), $"not all did stop\n{ensemble}");
                break;
            case MemberFault.KillLeader or MemberFault.KillFollower:
                await (fault == MemberFault.KillLeader ? leader : follower).KillAsync();
                break;
            case MemberFault.StopLeader or MemberFault.StopFollower:
                ProgramMember stopping = fault == MemberFault.StopLeader ? leader : follower;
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
                ProgramMember[] pausing = fault == MemberFault.PauseAll ? [leader, .. others] : [fault == MemberFault.PauseLeader ? leader : follower];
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
    /// What a writer has given up may still lie in the socket of a member that stood still, and be carried out between the looks at two members.
    /// What differs three times is different.
    /// </summary>
    private async Task VerifyAsync(string where)
    {
        const int Looks = 3;
        int version;
        for (int look = 1; ; look++)
        {
            (string? difference, version) = await CompareAsync(where);
            if (difference is null)
                break;
            Assert.True(look < Looks, $"{where}: {difference}\n{ensemble}");
        }

        foreach (WatchWitness witness in _witnesses)
            await witness.SeesAsync(version);
        await EnsembleLook.HaveOneTreeAsync(ensemble);
    }

    /// <summary>Looks at all members: what is not the same at all of them, if anything, and the version of what is watched.</summary>
    private async Task<(string? Difference, int Version)> CompareAsync(string where)
    {
        int version = 0;
        List<string>? expected = null;
        foreach (ProgramMember member in ensemble.Members)
        {
            (List<string> found, version) = await FindAsync(member, $"{where}, at server {member.Id}");
            expected ??= found;
            string[] differing = [.. expected.Except(found), .. found.Except(expected)];
            if (differing.Length > 0)
                return ($"the trees of servers 1 and {member.Id} differ in {string.Join(", ", differing.Take(10))}", version);
        }

        return (null, version);
    }

    private async Task<(List<string> Found, int Version)> FindAsync(ProgramMember member, string where)
    {
        List<string> found = [];
        int version = 0;
        await LookAsync(member, where, async client =>
        {
            await EnsembleLook.SyncAsync(client);

            // On a busy machine all this looking takes longer than a session lives that nobody uses.
            await _changing.StayAsync();
            await _census.VerifyAsync(client, where);
            found.Clear();
            foreach (AcknowledgedWrites writer in _writers)
                found.AddRange(await writer.VerifyAsync(client, where));
            if (ensemble.Members.Any(static one => one.Kind == MemberKind.Apache))
                found.AddRange(await EnsembleLook.TreeAsync(client, "/"));
            version = (await EnsembleLook.StatsAsync(client, [Watched]))[0].Version;
        });
        return (found, version);
    }

    /// <summary>A server that has stood still may find out only now that the others have gone on without it, and cut its clients off.</summary>
    private async Task LookAsync(ProgramMember member, string where, Func<RawClient, Task> look)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                using RawClient client = await EnsembleLook.ConnectAsync(member);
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
