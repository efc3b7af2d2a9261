using System.Text;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>
/// One of Apache's servers comes back with a write that nobody else ever had, to a leader of ours. Were its log cut, it would find the write again
/// in a snapshot, or at its next start (ZOOKEEPER-4837): it gets a whole snapshot instead, which reaches beyond.
/// </summary>
public sealed class ApacheAheadTests
{
    private const string Lonely = "/never-acknowledged";

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task What_only_one_of_Apaches_has_is_forgotten_there_for_good()
    {
        Peers.Require(Peer.Apache);
        ProgramEnsembleOptions options = new()
        {
            Kinds = [MemberKind.Own, MemberKind.Own, MemberKind.Apache],
        };
        await using ProgramEnsemble ensemble = await ProgramEnsemble.StartAsync(options, Cancellation);
        ProgramMember apache = ensemble.Members[2];
        ProgramMember[] ours = [ensemble.Members[0], ensemble.Members[1]];
        await LetLeadAsync(ensemble, apache);
        using (RawClient client = await EnsembleLook.ConnectAsync(apache))
        {
            await EnsembleLook.CreateAsync(client, "/before");
            foreach (ProgramMember member in ours)
                member.Pause();
            await client.SendAsync(OpCode.Create, new CreateRequest(Lonely, [], Acl.Open, CreateMode.Persistent));
            await Eventually.HoldsAsync(() => HasLogged(apache), Hang.Limit, apache.ToString, Cancellation);
        }

        await Task.WhenAll(ensemble.Members.Select(static member => member.KillAsync()));
        foreach (ProgramMember member in ours)
            member.Start();
        ProgramMember leader = await ensemble.ServesAsync(Cancellation);
        for (int start = 1; start <= 2; start++)
        {
            apache.Start();
            Assert.Equal(leader, await ensemble.ServesAsync(Cancellation));
            using RawClient client = await EnsembleLook.ConnectAsync(apache);
            await EnsembleLook.SyncAsync(client);
            string[] found = await EnsembleLook.ChildrenAsync(client, "/");
            Assert.Contains("before", found);
            Assert.False(found.Contains(Lonely[1..]), $"It is back after start {start}.\n{ensemble}");
            await apache.KillAsync();
        }

        Assert.Contains("Snapshot from", leader.ToString(), StringComparison.Ordinal);
    }

    /// <summary>Ours are faster at the start. Of two with the same history the higher number wins.</summary>
    private static async Task LetLeadAsync(ProgramEnsemble ensemble, ProgramMember last)
    {
        ProgramMember leader = await ensemble.ServesAsync(Cancellation);
        if (leader == last)
            return;

        await leader.KillAsync();
        Assert.Equal(last, await ensemble.ServesAsync(Cancellation));
        leader.Start();
        Assert.Equal(last, await ensemble.ServesAsync(Cancellation));
    }

    private static bool HasLogged(ProgramMember member) => Directory
        .EnumerateFiles(Path.Combine(member.DataDirectory, "version-2"), "log.*")
        .Any(static file => File.ReadAllBytes(file).AsSpan().IndexOf(Encoding.ASCII.GetBytes(Lonely)) >= 0);
}
