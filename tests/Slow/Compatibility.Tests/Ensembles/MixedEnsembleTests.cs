using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>
/// Processes of our server and of Apache's in one ensemble, with an observer of either kind, killed and started again in every order; in the end Apache's
/// server opens what ours have on their disks. The load is light, and Apache takes no
/// snapshot meanwhile: under more, Apache's servers (3.8.0) alone lose writes and sessions in this test (ZOOKEEPER-4643, 4712 and
/// others, see <c>docs/compatibility.md</c>). The case without a server of ours reports what they lose, and asks nothing of them.
/// <c>COORDINATION_MIXED_WINDOW</c> sets how many writes each client has under way in the others.
/// </summary>
public sealed class MixedEnsembleTests
{
    private static readonly MemberFault[] Faults = [MemberFault.KillLeader, MemberFault.KillFollower, MemberFault.KillAll];

    /// <param name="first">Server 1.</param>
    /// <param name="second">Server 2.</param>
    /// <param name="third">Server 3.</param>
    /// <param name="observer">Server 4.</param>
    /// <param name="fault">Which of the faults comes first, so that few rounds have all of them too.</param>
    [Theory]
    [InlineData(MemberKind.Own, MemberKind.Apache, MemberKind.Apache, MemberKind.Own, 0)]
    [InlineData(MemberKind.Apache, MemberKind.Apache, MemberKind.Own, MemberKind.Own, 2)]
    [InlineData(MemberKind.Apache, MemberKind.Own, MemberKind.Own, MemberKind.Apache, 0)]
    [InlineData(MemberKind.Own, MemberKind.Own, MemberKind.Apache, MemberKind.Own, 1)]
    [InlineData(MemberKind.Apache, MemberKind.Apache, MemberKind.Apache, MemberKind.Apache, 0)]
    public async Task What_was_acknowledged_outlives_members_of_either_kind(
        MemberKind first, MemberKind second, MemberKind third, MemberKind observer, int fault)
    {
        int rounds = ProofScale.Of("COORDINATION_MIXED_ROUNDS", quick: 1, middle: 1, full: 30);
        bool isControl = (first, second, third) is (MemberKind.Apache, MemberKind.Apache, MemberKind.Apache);
        int window = isControl ? 8 : ProofScale.Of("COORDINATION_MIXED_WINDOW", quick: 1, middle: 1, full: 1);
        ProgramEnsembleOptions options = new()
        {
            Kinds = [first, second, third, observer],
            Observers = new HashSet<long> { 4 },
            Steady = false,
            TickTime = 300,
            Configuration = new Dictionary<string, string> { ["minSessionTimeout"] = "600", ["maxSessionTimeout"] = "60000" },
        };
        await EnsembleKillTests.RunAsync(options, rounds, window, (round, _) => Faults[(fault + round - 1) % Faults.Length]);
    }
}
