using System.Globalization;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>
/// A follower of Apache's (3.8.0) takes the epoch of a new leader before it has the leader's history. If the leader dies at that moment, the
/// follower wins the next election with its short history, and what others have acknowledged is cut off (ZOOKEEPER-4643, 4646).
/// </summary>
public sealed class HalfwayFollowerTests
{
    private const int Missed = 20;
    private const string Acknowledged = "/acknowledged";

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    /// <summary>Who leads at first: the loss is that of three of Apache's servers, with ours in the place of one it is no other.</summary>
    public static TheoryData<MemberKind> Leaders =>
        ProofScale.Of(quick: 1, middle: 1, full: 2) == 1 ? [MemberKind.Apache] : [MemberKind.Apache, MemberKind.Own];

    /// <summary>
    /// What <c>docs/compatibility.md</c> says of Apache's servers. Should it fail with a later release, the page is to be changed.
    /// </summary>
    [Theory]
    [MemberData(nameof(Leaders))]
    public async Task Two_of_Apaches_lose_what_was_acknowledged(MemberKind leading)
    {
        await using ProgramEnsemble ensemble = await StartAsync(MemberKind.Apache, leading);
        (ProgramMember behind, ProgramMember other, ProgramMember leader) = (ensemble.Members[0], ensemble.Members[1], ensemble.Members[2]);
        await other.KillAsync();
        await using WithholdingProxy proxy = await LeadHalfwayAsync(ensemble, behind, leader);

        other.Start();
        Assert.Equal(behind, await ensemble.ServesAsync(Cancellation));
        Assert.Equal(0, await CountAsync(other));
    }

    /// <summary>It has run all the time, and so it knows what was committed: the short history is not enough for its vote.</summary>
    [Fact]
    public async Task One_of_ours_that_has_it_all_waits_for_the_leader_and_nothing_is_lost()
    {
        await using ProgramEnsemble ensemble = await StartAsync(MemberKind.Own, MemberKind.Apache);
        (ProgramMember behind, ProgramMember other, ProgramMember leader) = (ensemble.Members[0], ensemble.Members[1], ensemble.Members[2]);
        other.Pause();
        await using WithholdingProxy proxy = await LeadHalfwayAsync(ensemble, behind, leader);

        other.Resume();
        await Eventually.HoldsAsync(
            () => other.ToString().Contains("VoteRefused", StringComparison.Ordinal), Hang.Limit, other.ToString, Cancellation);
        leader.Start();
        await ensemble.ServesAsync(Cancellation);
        foreach (ProgramMember member in ensemble.Members)
            Assert.Equal(Missed, await CountAsync(member));
    }

    /// <summary>Three servers, of which the first lacks what the other two have acknowledged, and does not run.</summary>
    private static async Task<ProgramEnsemble> StartAsync(MemberKind second, MemberKind leading)
    {
        Peers.Require(Peer.Apache);

        // A busy machine may take long for a restart, and a member of ours waits no longer than this for one.
        ProgramEnsembleOptions options = new()
        {
            Kinds = [MemberKind.Apache, second, leading],
            Configuration = new Dictionary<string, string> { ["initLimit"] = "120" },
        };
        ProgramEnsemble ensemble = await ProgramEnsemble.StartAsync(options, Cancellation);
        using (RawClient client = await EnsembleLook.ConnectAsync(ensemble.Members[0]))
            await EnsembleLook.CreateAsync(client, "/earlier");
        await ensemble.Members[0].KillAsync();
        await ensemble.ServesAsync(Cancellation);
        using (RawClient client = await EnsembleLook.ConnectAsync(ensemble.Members[1]))
            await EnsembleLook.CreateManyAsync(client, Acknowledged, Missed);
        return ensemble;
    }

    /// <summary>The leader begins anew with the one that is behind, and dies when that one has acknowledged the history.</summary>
    /// <returns>Through what the follower finds that server, also later on.</returns>
    private static async Task<WithholdingProxy> LeadHalfwayAsync(ProgramEnsemble ensemble, ProgramMember behind, ProgramMember leader)
    {
        await leader.KillAsync();
        string line = ensemble.Lines[(int)leader.Id - 1];
        string[] parts = line.Split(':');
        WithholdingProxy proxy = new(int.Parse(parts[1], CultureInfo.InvariantCulture));
        string original = await File.ReadAllTextAsync(behind.ConfigurationFile, Cancellation);
        string detour = original.Replace(line, $"{parts[0]}:{proxy.Port}:{parts[2]}", StringComparison.Ordinal);
        await File.WriteAllTextAsync(behind.ConfigurationFile, detour, Cancellation);
        leader.Start();
        behind.Start();
        await Eventually.HoldsAsync(() => proxy.Withheld.IsCompleted, Hang.Limit, ensemble.ToString, Cancellation);
        await leader.KillAsync();
        return proxy;
    }

    private static async Task<int> CountAsync(ProgramMember member)
    {
        using RawClient client = await EnsembleLook.ConnectAsync(member);
        await EnsembleLook.SyncAsync(client);
        return (await EnsembleLook.ChildrenAsync(client, Acknowledged)).Length;
    }
}
