using System.Globalization;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>
/// Tests observers that sync from a follower (<c>observerMasterPort</c>) in mixed ensembles, including the loss of that follower.
/// </summary>
public sealed class ObserverMasterTests
{
    private const int Observer = 4;
    private const string MasterId = "zk_observer_master_id";

    [Theory]
    [InlineData(MemberKind.Current, MemberKind.Current)]
    [InlineData(MemberKind.Current, MemberKind.Apache)]
    [InlineData(MemberKind.Apache, MemberKind.Current)]
    public async Task An_observer_switches_observer_masters_and_its_clients_keep_their_sessions(MemberKind voters, MemberKind observing)
    {
        ProcessEnsembleOptions options = new()
        {
            Kinds = [voters, voters, voters, observing],
            Observers = new HashSet<long> { Observer },
            ObserverMasters = true,
        };
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(options, Cancellation);
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        MemberProcess observer = ensemble.Members[Observer - 1];
        MemberProcess master = await MasterBesideAsync(ensemble, observer, leader);
        Assert.NotEqual(leader, master);
        Assert.Equal("1", await MetricAsync(master, "zk_synced_observers"));
        Assert.Equal("0", await MetricAsync(leader, "zk_synced_observers"));

        RawClient client = await EnsembleInspector.ConnectAsync(observer);
        using RawClient atMaster = await EnsembleInspector.ConnectAsync(master);
        await WorksAsync(client, atMaster, "/first");
        await EnsembleInspector.CreateAsync(client, "/mine", CreateMode.Ephemeral);
        await KeepsSessionsAliveAsync(observer);

        await master.KillAsync();

        // An Apache observer reports the master ID -1 while it searches for a new observer master.
        await Eventually.HoldsAsync(
            async () => await MetricOrNullAsync(observer, MasterId) is { } other and not "-1" && MemberOf(ensemble, other) != master,
            ensemble.ToString);
        if (MemberKind.Apache == observing || MemberKind.Apache == voters)
        {
            // If Apache is involved, the observer disconnects its clients, which then resume their sessions. Even a Coordination observer
            // must disconnect them, because it cannot know which sessions have moved.
            RawClient earlier = client;
            client = await RawClient.ConnectAsync(observer.Endpoint, 40_000, earlier.Session.SessionId, earlier.Session.Password);
            Assert.Equal(earlier.Session.SessionId, client.Session.SessionId);
            earlier.Dispose();
        }

        using RawClient atLeader = await EnsembleInspector.ConnectAsync(leader);
        await WorksAsync(client, atLeader, "/second");
        Assert.Contains("mine", await EnsembleInspector.ChildrenAsync(atLeader, "/"));
        client.Dispose();

        master.Start();
        await ensemble.ServesAsync(Cancellation);
        Assert.True(await EnsembleInspector.HaveOneTreeAsync(ensemble) > 0);
    }

    [Theory]
    [InlineData(MemberKind.Apache)]
    [InlineData(MemberKind.Current)]
    public async Task A_Coordination_follower_of_an_Apache_leader_can_act_as_an_observer_master(MemberKind observing)
    {
        ProcessEnsembleOptions options = new()
        {
            Kinds = [MemberKind.Current, MemberKind.Apache, observing],
            Observers = new HashSet<long> { 3 },
            ObserverMasters = true,
        };
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(options, Cancellation);
        Assert.Equal(ensemble.Members[1], await ensemble.ServesAsync(Cancellation));
        MemberProcess observer = ensemble.Members[2];
        Assert.Equal(ensemble.Members[0], await MasterBesideAsync(ensemble, observer, ensemble.Members[1]));
        using RawClient client = await EnsembleInspector.ConnectAsync(observer);
        using RawClient atLeader = await EnsembleInspector.ConnectAsync(ensemble.Members[1]);
        await WorksAsync(client, atLeader, "/first");
        await KeepsSessionsAliveAsync(observer);
        await MovesAsync(observer, ensemble.Members[0]);

        // The observer catches up from the follower's log or from a snapshot.
        await observer.KillAsync();
        await EnsembleInspector.CreateManyAsync(atLeader, "/meanwhile", 300);
        observer.Start();
        using RawClient back = await EnsembleInspector.ConnectAsync(observer);
        await EnsembleInspector.SyncAsync(back);
        Assert.Equal(300, (await EnsembleInspector.ChildrenAsync(back, "/meanwhile")).Length);
        Assert.True(await EnsembleInspector.HaveOneTreeAsync(ensemble) > 0);
    }

    /// <summary>
    /// Moves a session between an observer and its observer master. The leader cannot tell which of the two a client is connected to. Even
    /// so, a late write on the old connection must be rejected, and later requests must get responses.
    /// </summary>
    private static async Task MovesAsync(MemberProcess observer, MemberProcess master)
    {
        using RawClient old = await EnsembleInspector.ConnectAsync(observer);
        await EnsembleInspector.CreateAsync(old, "/moving");
        using RawClient moved = await RawClient.ConnectAsync(master.Endpoint, 40_000, old.Session.SessionId, old.Session.Password);
        Assert.Equal(old.Session.SessionId, moved.Session.SessionId);
        await old.SendAsync(OpCode.SetData, new SetDataRequest("/moving", [1], -1));
        Assert.Equal(ErrorCode.BadArguments, (await old.ReadReplyAsync())?.Header.Error);
        Assert.Equal(0, (await EnsembleInspector.StatsAsync(moved, ["/moving"]))[0].Version);
        using RawClient other = await EnsembleInspector.ConnectAsync(observer);
        await EnsembleInspector.CreateAsync(other, "/behind-it");
    }

    private static async Task<string> MetricAsync(MemberProcess member, string key)
    {
        string? metric = await MetricOrNullAsync(member, key);
        Assert.True(metric is not null, $"{member} has no {key}");
        return metric;
    }

    /// <summary>Returns a value from <c>mntr</c>, or null if the server is not serving or its role has no such value.</summary>
    private static async Task<string?> MetricOrNullAsync(MemberProcess member, string key)
    {
        string response = await member.SendCommandAsync("mntr", Cancellation);
        string? line = response.Split('\n').FirstOrDefault(line => line.StartsWith($"{key}\t", StringComparison.Ordinal));

        // Apache prints these values as decimals.
        return line is null
            ? null
            : ((int)double.Parse(line.Split('\t')[1], CultureInfo.InvariantCulture)).ToString(CultureInfo.InvariantCulture);
    }

    /// <summary>
    /// Returns the follower that the observer syncs from. Restarts the observer if it syncs from the leader, which happens if no follower
    /// was running when the observer started.
    /// </summary>
    private static async Task<MemberProcess> MasterBesideAsync(ProcessEnsemble ensemble, MemberProcess observer, MemberProcess leader)
    {
        if (await MasterOfAsync(ensemble, observer) == leader)
        {
            await observer.KillAsync();
            observer.Start();
            await ensemble.ServesAsync(Cancellation);
        }

        return await MasterOfAsync(ensemble, observer);
    }

    private static async Task<MemberProcess> MasterOfAsync(ProcessEnsemble ensemble, MemberProcess observer) =>
        MemberOf(ensemble, await MetricAsync(observer, MasterId));

    private static MemberProcess MemberOf(ProcessEnsemble ensemble, string id) => ensemble.Members[int.Parse(id, CultureInfo.InvariantCulture) - 1];

    private static async Task WorksAsync(RawClient atObserver, RawClient elsewhere, string path)
    {
        await EnsembleInspector.CreateManyAsync(atObserver, $"{path}-here", 200);
        await EnsembleInspector.CreateManyAsync(elsewhere, $"{path}-there", 200);
        foreach (RawClient client in new[] { atObserver, elsewhere })
        {
            await EnsembleInspector.SyncAsync(client);
            Assert.Equal(200, (await EnsembleInspector.ChildrenAsync(client, $"{path}-here")).Length);
            Assert.Equal(200, (await EnsembleInspector.ChildrenAsync(client, $"{path}-there")).Length);
        }
    }

    /// <summary>
    /// Checks that an active session on the observer stays alive and that a silent one expires. The leader learns of the activity through
    /// the ping replies of the observer and the follower.
    /// </summary>
    private static async Task KeepsSessionsAliveAsync(MemberProcess observer)
    {
        const int Timeout = 6000;
        using RawClient active = await EnsembleInspector.ConnectAsync(observer, Timeout);
        using RawClient silent = await EnsembleInspector.ConnectAsync(observer, Timeout);

        // The active session is older, so it would expire first if its pings did not reach the leader.
        Task<byte[]> end = silent.ReadToEndAsync();
        while (!end.IsCompleted)
        {
            await active.CallAsync(OpCode.Ping, default(EmptyRecord));
            await Task.Delay(Timeout / 10, Cancellation);
        }

        Assert.Empty(await end);
        await EnsembleInspector.SyncAsync(active);
        Assert.Equal(ErrorCode.Ok, (await active.CallAsync(OpCode.CloseSession, default(EmptyRecord))).Header.Error);
    }
}
