using System.Diagnostics;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>
/// Apache's shell and Coordination's client replace the member list and change single members, while applications write. No acknowledged
/// write, session or ephemeral znode may be lost, even after all servers are killed.
/// </summary>
public sealed class ReconfigurationUnderLoadTests
{
    [Theory]
    [InlineData("oooo")]
    [InlineData("aoao")]
    public async Task Reconfiguration_under_load_loses_no_acknowledged_write(string kinds)
    {
        int rounds = TestScale.Of(quick: 1, middle: 1, full: 10);
        await using ProcessEnsemble ensemble = await ReconfigurationTests.StartAsync(kinds);
        await using CoordinationClient client = new(new CoordinationOptions { ConnectionString = ensemble.ConnectionString });
        await using MigrationLoad load = await MigrationLoad.StartAsync(ensemble.ConnectionString);
        load.Resume();
        for (int round = 0; round < rounds; round++)
        {
            // The current leader is removed and then added again, so that each removal forces a change of leader.
            MemberProcess old = await ensemble.ServesAsync(Cancellation);
            await ShellAsync(ensemble, old, "-members", string.Join(',', Others(ensemble, old).Select(Line)));
            await load.ProceedsAsync();
            await ShellAsync(ensemble, old, "-add", Line(Participant(ensemble, old)));
            await load.ProceedsAsync();

            old = await ensemble.ServesAsync(Cancellation);
            QuorumConfiguration others = new(Others(ensemble, old), version: 0);
            await ReconfigurationTests.ChangeAsync(client, new Reconfiguration { Members = others }, whole => whole.HasSameMembers(others));
            await load.ProceedsAsync();

            // One member joins and another leaves in the same step.
            MemberProcess next = await ensemble.ServesAsync(Cancellation);
            Reconfiguration exchange = new() { Joining = [Participant(ensemble, old)], Leaving = [next.Id] };
            await ReconfigurationTests.ChangeAsync(client, exchange, whole => whole.Find(old.Id) is not null && whole.Find(next.Id) is null);
            await load.ProceedsAsync();
            await ReconfigurationTests.ChangeAsync(
                client, new Reconfiguration { Joining = [Participant(ensemble, next)] }, whole => whole.Find(next.Id) is not null);
            await load.ProceedsAsync();

            // A voter becomes an observer, and then a voter again.
            MemberProcess leader = await ensemble.ServesAsync(Cancellation);
            MemberProcess turning = ensemble.Members.First(member => member != leader);
            foreach (QuorumRole role in (QuorumRole[])[QuorumRole.Observer, QuorumRole.Participant])
            {
                Reconfiguration turn = new() { Joining = [ReconfigurationTests.MemberOf(ensemble, turning, role)] };
                await ReconfigurationTests.ChangeAsync(client, turn, whole => whole.Find(turning.Id)?.Role == role);
                await load.ProceedsAsync();
            }
        }

        await load.PauseAsync();
        await VerifyAsync(ensemble, load);
        await Task.WhenAll(ensemble.Members.Select(static member => member.KillAsync()));
        ensemble.StartAll();
        await VerifyAsync(ensemble, load);
        TestReport.Line($"reconfiguration, {kinds}: {7 * rounds} membership changes, {load}");
    }

    private static async Task VerifyAsync(ProcessEnsemble ensemble, MigrationLoad load)
    {
        await ensemble.ServesAsync(Cancellation);
        foreach (MemberProcess member in ensemble.Members)
            await load.VerifyAsync(member);
    }

    private static async Task ShellAsync(ProcessEnsemble ensemble, MemberProcess old, params string[] words)
    {
        // Use a Coordination member, because Apache disconnects its clients during a reconfiguration, sometimes before responding.
        MemberProcess asked = ensemble.Members.First(member => member != old && member.Kind == MemberKind.Current);
        string output;
        long started = Stopwatch.GetTimestamp();
        do
            output = await ReconfigurationTests.SendCommandAsync(asked, ["reconfig", .. words]);
        while (output.Contains("No quorum of new config", StringComparison.Ordinal) && Stopwatch.GetElapsedTime(started) < Hang.Limit);
        Assert.True(output.Contains("Committed new configuration", StringComparison.Ordinal), $"{string.Join(' ', words)}: {output}\n{ensemble}");
    }

    private static IEnumerable<QuorumMember> Others(ProcessEnsemble ensemble, MemberProcess one) =>
        ensemble.Members.Where(member => member != one).Select(member => Participant(ensemble, member));

    private static QuorumMember Participant(ProcessEnsemble ensemble, MemberProcess member) =>
        ReconfigurationTests.MemberOf(ensemble, member, QuorumRole.Participant);

    private static string Line(QuorumMember member) => $"server.{member.Id}={member}";
}
