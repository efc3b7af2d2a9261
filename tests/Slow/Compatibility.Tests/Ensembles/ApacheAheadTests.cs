using System.Text;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>
/// An Apache server rejoins a Coordination leader with an uncommitted write that no other member has. Truncating the Apache server's log is
/// not enough, because the write can reappear from a snapshot or at the next start (ZOOKEEPER-4837). The leader therefore sends a full,
/// newer snapshot.
/// </summary>
public sealed class ApacheAheadTests
{
    private const string Lonely = "/never-acknowledged";

    [Fact]
    public async Task An_uncommitted_write_on_an_Apache_member_stays_discarded_across_restarts()
    {
        Peers.Require(Peer.Apache);
        ProcessEnsembleOptions options = new()
        {
            Kinds = [MemberKind.Current, MemberKind.Current, MemberKind.Apache],
        };
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(options, Cancellation);
        MemberProcess apache = ensemble.Members[2];
        MemberProcess[] coordination = [ensemble.Members[0], ensemble.Members[1]];
        await LetLeadAsync(ensemble, apache);
        using (RawClient client = await EnsembleInspector.ConnectAsync(apache))
        {
            await EnsembleInspector.CreateAsync(client, "/before");
            foreach (MemberProcess member in coordination)
                member.Pause();
            await client.SendAsync(OpCode.Create, new CreateRequest(Lonely, [], Acl.Open, CreateMode.Persistent));
            await Eventually.HoldsAsync(() => HasLogged(apache), apache.ToString);
        }

        await Task.WhenAll(ensemble.Members.Select(static member => member.KillAsync()));
        foreach (MemberProcess member in coordination)
            member.Start();
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        for (int start = 1; start <= 2; start++)
        {
            apache.Start();
            Assert.Equal(leader, await ensemble.ServesAsync(Cancellation));
            using RawClient client = await EnsembleInspector.ConnectAsync(apache);
            await EnsembleInspector.SyncAsync(client);
            string[] found = await EnsembleInspector.ChildrenAsync(client, "/");
            Assert.Contains("before", found);
            Assert.False(found.Contains(Lonely[1..]), $"The uncommitted write reappeared after start {start}.\n{ensemble}");
            await apache.KillAsync();
        }

        Assert.Contains("Snapshot from", leader.ToString(), StringComparison.Ordinal);
    }

    /// <summary>
    /// Makes the last member the leader. Although Coordination servers start faster than Apache, the member with the highest ID wins the
    /// election when all members have the same transactions.
    /// </summary>
    private static async Task LetLeadAsync(ProcessEnsemble ensemble, MemberProcess last)
    {
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        if (leader == last)
            return;

        await leader.KillAsync();
        Assert.Equal(last, await ensemble.ServesAsync(Cancellation));
        leader.Start();
        Assert.Equal(last, await ensemble.ServesAsync(Cancellation));
    }

    private static bool HasLogged(MemberProcess member) => Directory
        .EnumerateFiles(Path.Combine(member.DataDirectory, "version-2"), "log.*")
        .Any(static file => File.ReadAllBytes(file).AsSpan().IndexOf(Encoding.ASCII.GetBytes(Lonely)) >= 0);
}
