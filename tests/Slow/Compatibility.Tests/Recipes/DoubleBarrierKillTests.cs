using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

/// <summary>Curator, kazoo and Coordination share a double barrier while one of them is killed or paused.</summary>
public sealed class DoubleBarrierKillTests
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
        await using MixedRecipeFixture fixture = await MixedRecipeFixture.SetAsync(apache, Languages);
        int victim = Array.IndexOf(Languages, killed);
        int other = 1 - victim;
        IDistributedDoubleBarrier meeting = fixture.Client.CreateDoubleBarrier(Path, 3);

        _ = fixture[victim].SendCommandAsync($"meeting-enter {Path} 3").ContinueWith(static failed => failed.Exception, TaskScheduler.Default);
        await UntilInsideAsync(fixture.Client, 1);
        await fixture.ReplaceAsync(victim, killed);
        await UntilInsideAsync(fixture.Client, 0);

        Task<string> foreign = fixture[other].SendCommandAsync($"meeting-enter {Path} 3");
        Task<IBarrierStay> coordination = meeting.EnterAsync(Hang.Limit).AsTask();
        await UntilInsideAsync(fixture.Client, 2);
        Assert.False(foreign.IsCompleted || coordination.IsCompleted);
        Assert.Equal("entered", await fixture[victim].SendCommandAsync($"meeting-enter {Path} 3"));
        Assert.Equal("entered", await foreign);
        await using IBarrierStay stay = await coordination;

        await fixture.ReplaceAsync(victim, killed);
        Task<string> leaving = fixture[other].SendCommandAsync($"meeting-leave {Path}");
        await stay.LeaveAsync(Hang.Limit);
        Assert.Equal("left", await leaving);
        await UntilInsideAsync(fixture.Client, 0);
    }

    /// <summary>To the other participants, a client whose traffic is silently dropped looks the same as a killed process.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Double_barrier_waits_for_a_disconnected_participant_until_its_session_expires(bool apache)
    {
        await using MixedRecipeFixture fixture = await MixedRecipeFixture.SetAsync(apache, Languages);
        await using FaultProxy proxy = fixture.StartProxy();
        await using var coordination = CoordinationClient.Create(proxy.ConnectionString, static o => o.SessionTimeout = TimeSpan.FromSeconds(6));
        Task<string[]> entering = Task.WhenAll(fixture[0].SendCommandAsync($"meeting-enter {Path} 3"), fixture[1].SendCommandAsync($"meeting-enter {Path} 3"));
        await UntilInsideAsync(fixture.Client, 2);
        await using IBarrierStay stay = await coordination.CreateDoubleBarrier(Path, 3).EnterAsync(Hang.Limit);
        Assert.Equal(["entered", "entered"], await entering);
        CancellationToken lost = coordination.Session.Lost;

        proxy.BlackHole();
        string[] left = await Task.WhenAll(fixture[0].SendCommandAsync($"meeting-leave {Path}"), fixture[1].SendCommandAsync($"meeting-leave {Path}"));

        Assert.Equal(["left", "left"], left);
        Assert.True(lost.IsCancellationRequested, "the others left the barrier before this participant's lost token fired");
        await UntilInsideAsync(fixture.Client, 0);
        proxy.Heal();
    }

    [Theory]
    [InlineData(Peer.Kazoo, false)]
    [InlineData(Peer.Kazoo, true)]
    [InlineData(Peer.Curator, false)]
    public async Task Double_barrier_counts_and_waits_for_a_briefly_paused_participant(Peer pausedPeer, bool apache)
    {
        await using MixedRecipeFixture fixture = await MixedRecipeFixture.SetAsync(apache, Languages.Single(language => language != pausedPeer));
        await using FaultProxy proxy = fixture.StartProxy();
        (RecipePeer other, RecipePeer still) = (fixture[0], await fixture.AddAsync(pausedPeer, proxy));

        // The participant to be paused must count the barrier's children before the others arrive. If it counted all three, it would create
        // the "ready" znode late, after its pause. By then kazoo has started to leave and deleted "ready", and kazoo would wait forever if
        // that znode reappeared.
        Task counted = ListingAnsweredAsync(proxy);
        Task<string> stopped = still.SendCommandAsync($"meeting-enter {Path} 3");
        await counted.WaitAsync(Hang.Limit);
        Task<string> foreign = other.SendCommandAsync($"meeting-enter {Path} 3");
        await UntilInsideAsync(fixture.Client, 2);

        still.Signal(PosixSignalNumber.Stop);
        await using IBarrierStay stay = await fixture.Client.CreateDoubleBarrier(Path, 3).EnterAsync(Hang.Limit);
        Assert.Equal("entered", await foreign);
        Task<string> leaving = other.SendCommandAsync($"meeting-leave {Path}");
        Task left = stay.LeaveAsync(Hang.Limit).AsTask();
        var pause = Task.Delay(TimeSpan.FromSeconds(1));
        Assert.Same(pause, await Task.WhenAny(leaving, left, pause));
        still.Signal(PosixSignalNumber.Continue);

        Assert.Equal("entered", await stopped);
        Assert.Equal("left", await still.SendCommandAsync($"meeting-leave {Path}"));
        Assert.Equal("left", await leaving);
        await left;
        await UntilInsideAsync(fixture.Client, 0);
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
