using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

/// <summary>Locks and elections wait for an earlier Curator recipe whose znodes have other names.</summary>
public sealed class CuratorNamingTests
{
    private const string Path = "/shared";

    [Theory]
    [InlineData("read", PeerServerKind.Embedded)]
    [InlineData("write", PeerServerKind.Apache)]
    public async Task A_mutex_waits_for_an_earlier_reader_or_writer(string kind, PeerServerKind serverKind)
    {
        Peers.Require(Peer.Curator);
        await using PeerServer server = await PeerServer.StartAsync(serverKind);
        await using RunningProcess java = CuratorTests.Curator(server, kind, Path);

        await Exclusion.WaitsForPeerAsync(server, Path, java, isReader: kind == "read");
    }

    [Fact]
    public async Task A_latch_waits_for_an_earlier_selector()
    {
        Peers.Require(Peer.Curator);
        await using PeerServer server = await PeerServer.StartAsync(PeerServerKind.Embedded);
        await using RunningProcess java = CuratorTests.Curator(server, "selector", Path);
        await Exclusion.ExpectLineAsync(java, "leader");
        await using ILeaderLatch latch = server.Client.CreateLeaderLatch(Path, new() { ParticipantId = "dotnet" });

        Task<LeaderTerm> leading = latch.WaitForLeadershipAsync().AsTask();
        await Exclusion.BothQueueAsync(server, Path);
        Assert.Equal([(false, true), (true, false)], (await latch.GetParticipantsAsync()).Select(static p => (p.Id == "dotnet", p.IsLeader)));
        Assert.False(leading.IsCompleted);
        await java.WriteInputAsync("\n");

        await using LeaderTerm term = await leading.WaitAsync(Hang.Limit);
        Assert.True(await term.ConfirmAsync());
    }
}
