using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

/// <summary>Curator, kazoo and Coordination share a double barrier while one of them is killed or paused.</summary>
public sealed class MeetingKillTests
{
    private const string Path = "/meeting";
    private static readonly Peer[] Languages = [Peer.Curator, Peer.Kazoo];

    [Theory]
    [InlineData(Peer.Kazoo, false)]
    [InlineData(Peer.Kazoo, true)]
    [InlineData(Peer.Curator, false)]
    [InlineData(Peer.Curator, true)]
    public async Task Double_barrier_ignores_a_participant_killed_before_or_after_entering(Peer killed, bool apache)
    {
        await using RecipeScene scene = await RecipeScene.SetAsync(apache, Languages);
        int victim = Array.IndexOf(Languages, killed);
        int other = 1 - victim;
        IDistributedDoubleBarrier meeting = scene.Client.CreateDoubleBarrier(Path, 3);

        _ = scene[victim].SendCommandAsync($"meeting-enter {Path} 3").ContinueWith(static failed => failed.Exception, TaskScheduler.Default);
        await UntilInsideAsync(scene.Client, 1);
        await scene.ReplaceAsync(victim, killed);
        await UntilInsideAsync(scene.Client, 0);

        Task<string> theirs = scene[other].SendCommandAsync($"meeting-enter {Path} 3");
        Task<IBarrierStay> ours = meeting.EnterAsync(Hang.Limit).AsTask();
        await UntilInsideAsync(scene.Client, 2);
        Assert.False(theirs.IsCompleted || ours.IsCompleted);
        Assert.Equal("entered", await scene[victim].SendCommandAsync($"meeting-enter {Path} 3"));
        Assert.Equal("entered", await theirs);
        await using IBarrierStay stay = await ours;

        await scene.ReplaceAsync(victim, killed);
        Task<string> leaving = scene[other].SendCommandAsync($"meeting-leave {Path}");
        await stay.LeaveAsync(Hang.Limit);
        Assert.Equal("left", await leaving);
        await UntilInsideAsync(scene.Client, 0);
    }

    /// <summary>For the other participants, a black-holed client is indistinguishable from a killed process.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Double_barrier_waits_for_a_disconnected_participant_until_its_session_expires(bool apache)
    {
        await using RecipeScene scene = await RecipeScene.SetAsync(apache, Languages);
        await using FaultProxy proxy = scene.StartProxy();
        await using var ours = CoordinationClient.Create(proxy.ConnectionString, static o => o.SessionTimeout = TimeSpan.FromSeconds(6));
        Task<string[]> entering = Task.WhenAll(scene[0].SendCommandAsync($"meeting-enter {Path} 3"), scene[1].SendCommandAsync($"meeting-enter {Path} 3"));
        await UntilInsideAsync(scene.Client, 2);
        await using IBarrierStay stay = await ours.CreateDoubleBarrier(Path, 3).EnterAsync(Hang.Limit);
        Assert.Equal(["entered", "entered"], await entering);
        CancellationToken lost = ours.Session.Lost;

        proxy.BlackHole();
        string[] left = await Task.WhenAll(scene[0].SendCommandAsync($"meeting-leave {Path}"), scene[1].SendCommandAsync($"meeting-leave {Path}"));

        Assert.Equal(["left", "left"], left);
        Assert.True(lost.IsCancellationRequested, "the others left the barrier before this participant's lost token fired");
        await UntilInsideAsync(scene.Client, 0);
        proxy.Heal();
    }

    [Theory]
    [InlineData(Peer.Kazoo, false)]
    [InlineData(Peer.Kazoo, true)]
    [InlineData(Peer.Curator, false)]
    public async Task Double_barrier_counts_and_waits_for_a_briefly_paused_participant(Peer stands, bool apache)
    {
        await using RecipeScene scene = await RecipeScene.SetAsync(apache, Languages.Single(language => language != stands));
        await using FaultProxy proxy = scene.StartProxy();
        (RecipePeer other, RecipePeer still) = (scene[0], await scene.AddAsync(stands, proxy));

        // This participant must finish counting before the others arrive. If it counted three, it would create the "ready" znode after its
        // pause. kazoo deletes that znode when it starts to leave, and would then wait for it forever.
        Task counted = ListingAnsweredAsync(proxy);
        Task<string> stopped = still.SendCommandAsync($"meeting-enter {Path} 3");
        await counted.WaitAsync(Hang.Limit);
        Task<string> theirs = other.SendCommandAsync($"meeting-enter {Path} 3");
        await UntilInsideAsync(scene.Client, 2);

        still.Signal(PosixSignalNumber.Stop);
        await using IBarrierStay stay = await scene.Client.CreateDoubleBarrier(Path, 3).EnterAsync(Hang.Limit);
        Assert.Equal("entered", await theirs);
        Task<string> leaving = other.SendCommandAsync($"meeting-leave {Path}");
        Task left = stay.LeaveAsync(Hang.Limit).AsTask();
        var pause = Task.Delay(TimeSpan.FromSeconds(1));
        Assert.Same(pause, await Task.WhenAny(leaving, left, pause));
        still.Signal(PosixSignalNumber.Continue);

        Assert.Equal("entered", await stopped);
        Assert.Equal("left", await still.SendCommandAsync($"meeting-leave {Path}"));
        Assert.Equal("left", await leaving);
        await left;
        await UntilInsideAsync(scene.Client, 0);
    }

    private static Task ListingAnsweredAsync(FaultProxy proxy)
    {
        var answered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        int listing = 0;
        proxy.Filter = frame =>
        {
            // A response starts with its request's xid.
            RequestHeader header = RawClient.ReadRecord<RequestHeader>(frame.Body.Span[..RequestHeader.Size]);
            if (frame.Direction == FrameDirection.ToServer && header.Type is OpCode.GetChildren or OpCode.GetChildren2)
                Volatile.Write(ref listing, header.Xid);
            else if (frame.Direction == FrameDirection.ToClient && header.Xid != 0 && header.Xid == Volatile.Read(ref listing))
                answered.TrySetResult();
            return FrameVerdict.Forward;
        };
        return answered.Task;
    }

    private static Task UntilInsideAsync(CoordinationClient client, int count) =>
        client.WaitForChildrenAsync(Path, names => (names?.Count(static name => name != "ready") ?? 0) == count);
}
