using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>Observers serve reads, forward writes, keep sessions alive and catch up, in pure and mixed ensembles.</summary>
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

        using RawClient atObserver = await EnsembleLook.ConnectAsync(observer);
        using RawClient atLeader = await EnsembleLook.ConnectAsync(leader);
        Assert.Equal(3, atObserver.Session.SessionId >> 56);
        await EnsembleLook.CreateManyAsync(atObserver, "/through-observer", 300);
        await EnsembleLook.CreateManyAsync(atLeader, "/through-leader", 300);
        await EnsembleLook.SyncAsync(atObserver);
        await EnsembleLook.SyncAsync(atLeader);
        foreach (RawClient client in new[] { atObserver, atLeader })
        {
            Assert.Equal(300, (await EnsembleLook.ChildrenAsync(client, "/through-observer")).Length);
            Assert.Equal(300, (await EnsembleLook.ChildrenAsync(client, "/through-leader")).Length);
        }

        await KeepsSessionsAliveAsync(observer, leader, atLeader);

        // The observer catches up after it restarts, and rejoins after the leader restarts.
        await observer.KillAsync();
        await EnsembleLook.CreateManyAsync(atLeader, "/meanwhile", 300);
        observer.Start();
        using RawClient back = await EnsembleLook.ConnectAsync(observer);
        await EnsembleLook.SyncAsync(back);
        Assert.Equal(300, (await EnsembleLook.ChildrenAsync(back, "/meanwhile")).Length);
        await leader.KillAsync();
        leader.Start();
        await ensemble.ServesAsync(Cancellation);
        using RawClient after = await EnsembleLook.ConnectAsync(observer);
        await EnsembleLook.CreateManyAsync(after, "/after", 300);
        Assert.True(await EnsembleLook.HaveOneTreeAsync(ensemble) > 0);
    }

    /// <summary>Session activity reaches the leader through the observer's ping replies. A silent session expires on all members.</summary>
    private static async Task KeepsSessionsAliveAsync(MemberProcess observer, MemberProcess leader, RawClient atLeader)
    {
        const int Timeout = 6000;
        RawClient lively = await EnsembleLook.ConnectAsync(observer, Timeout);
        using RawClient silent = await EnsembleLook.ConnectAsync(observer, Timeout);
        await EnsembleLook.CreateAsync(lively, "/lively", CreateMode.Ephemeral);
        await EnsembleLook.CreateAsync(silent, "/silent", CreateMode.Ephemeral);

        // The active session is older, so it would expire first if its pings did not reach the leader.
        string[] children = [];
        await Eventually.HoldsAsync(
            async () =>
            {
                await lively.CallAsync(OpCode.Ping, default(EmptyRecord));
                await Task.Delay(Timeout / 10, Cancellation);
                await EnsembleLook.SyncAsync(atLeader);
                children = await EnsembleLook.ChildrenAsync(atLeader, "/");
                return !children.Contains("silent");
            },
            observer.ToString);
        Assert.Contains("lively", children);
        Assert.Empty(await silent.ReadToEndAsync());

        // After a session has moved away from the observer, its old connection can no longer write.
        using RawClient moved = await RawClient.ConnectAsync(leader.Endpoint, Timeout, lively.Session.SessionId, lively.Session.Password);
        Assert.Equal(lively.Session.SessionId, moved.Session.SessionId);
        await lively.SendAsync(OpCode.SetData, new SetDataRequest("/lively", [1], -1));
        Assert.Empty(await lively.ReadToEndAsync());
        lively.Dispose();
        Assert.Equal(ErrorCode.Ok, (await moved.CallAsync(OpCode.CloseSession, default(EmptyRecord))).Header.Error);
    }
}
