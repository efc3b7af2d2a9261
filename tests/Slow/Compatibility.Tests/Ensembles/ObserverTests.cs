using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

public sealed class ObserverTests
{
    [Theory]
    [InlineData(MemberKind.Current, MemberKind.Current)]
    [InlineData(MemberKind.Apache, MemberKind.Current)]
    [InlineData(MemberKind.Current, MemberKind.Apache)]
    public async Task An_observer_serves_reads_forwards_writes_and_catches_up(MemberKind voters, MemberKind observing)
    {
        ProcessEnsembleOptions options = new()
        {
            Kinds = [voters, voters, observing],
            Observers = new HashSet<long> { 3 },
        };
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(options, Cancellation);
        MemberProcess observer = ensemble.Members[2];
        Assert.Equal("observer", await observer.ModeAsync(Cancellation));
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        Assert.NotEqual(observer, leader);

        using RawClient atObserver = await EnsembleInspector.ConnectAsync(observer);
        using RawClient atLeader = await EnsembleInspector.ConnectAsync(leader);
        Assert.Equal(3, atObserver.Session.SessionId >> 56);
        await EnsembleInspector.CreateManyAsync(atObserver, "/through-observer", 300);
        await EnsembleInspector.CreateManyAsync(atLeader, "/through-leader", 300);
        await EnsembleInspector.SyncAsync(atObserver);
        await EnsembleInspector.SyncAsync(atLeader);
        foreach (RawClient client in new[] { atObserver, atLeader })
        {
            Assert.Equal(300, (await EnsembleInspector.ChildrenAsync(client, "/through-observer")).Length);
            Assert.Equal(300, (await EnsembleInspector.ChildrenAsync(client, "/through-leader")).Length);
        }

        await KeepsSessionsAliveAsync(observer, leader, atLeader);

        // The observer catches up after it restarts, and rejoins after the leader restarts.
        await observer.KillAsync();
        await EnsembleInspector.CreateManyAsync(atLeader, "/meanwhile", 300);
        observer.Start();
        using RawClient back = await EnsembleInspector.ConnectAsync(observer);
        await EnsembleInspector.SyncAsync(back);
        Assert.Equal(300, (await EnsembleInspector.ChildrenAsync(back, "/meanwhile")).Length);
        await leader.KillAsync();
        leader.Start();
        await ensemble.ServesAsync(Cancellation);
        using RawClient after = await EnsembleInspector.ConnectAsync(observer);
        await EnsembleInspector.CreateManyAsync(after, "/after", 300);
        Assert.True(await EnsembleInspector.HaveOneTreeAsync(ensemble) > 0);
    }

    /// <summary>
    /// Checks that an active session on the observer stays alive and that a silent one expires on all members. The leader learns of the
    /// activity through the observer's ping replies.
    /// </summary>
    private static async Task KeepsSessionsAliveAsync(MemberProcess observer, MemberProcess leader, RawClient atLeader)
    {
        const int Timeout = 6000;
        RawClient active = await EnsembleInspector.ConnectAsync(observer, Timeout);
        using RawClient silent = await EnsembleInspector.ConnectAsync(observer, Timeout);
        await EnsembleInspector.CreateAsync(active, "/lively", CreateMode.Ephemeral);
        await EnsembleInspector.CreateAsync(silent, "/silent", CreateMode.Ephemeral);

        // The active session is older, so it would expire first if its pings did not reach the leader.
        string[] children = [];
        await Eventually.HoldsAsync(
            async () =>
            {
                await active.CallAsync(OpCode.Ping, default(EmptyRecord));
                await Task.Delay(Timeout / 10, Cancellation);
                await EnsembleInspector.SyncAsync(atLeader);
                children = await EnsembleInspector.ChildrenAsync(atLeader, "/");
                return !children.Contains("silent");
            },
            observer.ToString);
        Assert.Contains("lively", children);
        Assert.Empty(await silent.ReadToEndAsync());

        // After a session has moved away from the observer, its old connection can no longer write.
        using RawClient moved = await RawClient.ConnectAsync(leader.Endpoint, Timeout, active.Session.SessionId, active.Session.Password);
        Assert.Equal(active.Session.SessionId, moved.Session.SessionId);
        await active.SendAsync(OpCode.SetData, new SetDataRequest("/lively", [1], -1));
        Assert.Empty(await active.ReadToEndAsync());
        active.Dispose();
        Assert.Equal(ErrorCode.Ok, (await moved.CallAsync(OpCode.CloseSession, default(EmptyRecord))).Header.Error);
    }
}
