using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>
/// Kills and restarts the members of a mixed Coordination and Apache ensemble with an observer. At the end, Apache's server opens the
/// Coordination members' data. The load is light and Apache takes no snapshot, because under more load Apache 3.8.0 loses writes and
/// sessions even by itself (ZOOKEEPER-4643, 4712 and others, see <c>docs/reference/compatibility.md</c>). The all-Apache case only reports its
/// losses. In the other cases, <c>COORDINATION_MIXED_WINDOW</c> sets each client's number of writes in flight.
/// </summary>
public sealed class MixedEnsembleTests
{
    private static readonly MemberFault[] Faults = [MemberFault.KillLeader, MemberFault.KillFollower, MemberFault.KillAll];

    /// <param name="fault">The index of the first fault, so that the test cases together cover all faults even with few rounds.</param>
    [Theory]
    [InlineData(MemberKind.Current, MemberKind.Apache, MemberKind.Apache, MemberKind.Current, 0)]
    [InlineData(MemberKind.Apache, MemberKind.Apache, MemberKind.Current, MemberKind.Current, 2, Traits = ["Category", "Gate"])]
    [InlineData(MemberKind.Apache, MemberKind.Current, MemberKind.Current, MemberKind.Apache, 0)]
    [InlineData(MemberKind.Current, MemberKind.Current, MemberKind.Apache, MemberKind.Current, 1)]
    [InlineData(MemberKind.Apache, MemberKind.Apache, MemberKind.Apache, MemberKind.Apache, 0)]
    public async Task Acknowledged_writes_survive_killing_members_of_a_mixed_Apache_and_Coordination_ensemble(
        MemberKind first, MemberKind second, MemberKind third, MemberKind observer, int fault)
    {
        int rounds = TestScale.Of("COORDINATION_MIXED_ROUNDS", quick: 1, middle: 1, full: 30);
        bool isControl = (first, second, third) is (MemberKind.Apache, MemberKind.Apache, MemberKind.Apache);
        int window = isControl ? 8 : TestScale.Of("COORDINATION_MIXED_WINDOW", quick: 1, middle: 1, full: 1);
        ProcessEnsembleOptions options = new()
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
