using Coordination.Protocol;
using Coordination.Server.Consensus.Election;
using Coordination.Testing;

namespace Coordination.Server.Tests.Consensus.Election;

/// <summary>Explores every interleaving of a three-voter election up to a fixed depth. The model checks the safety properties.</summary>
public sealed class ElectionExplorationTests
{
    private static readonly int Depth = TestScale.Of(5, 5, 9);

    /// <summary>
    /// In the last two test cases, the third voter has a later epoch but lacks a log entry that the others know to be committed.
    /// </summary>
    [Theory]
    [InlineData(0, 0, 0, 1)]
    [InlineData(2, 1, 0, 1)]
    [InlineData(1, 2, 0, 1)]
    [InlineData(2, 1, 0, 2)]
    [InlineData(1, 0, 0, 2)]
    public void An_election_among_three_voters_is_safe_and_can_terminate_in_every_explored_interleaving(
        int first, int second, int third, int epochOfThird)
    {
        Vote[] initial = [Of(1, first), Of(2, second), Of(3, third) with { PeerEpoch = epochOfThird }];
        HashSet<string> seen = [];
        List<int[]> frontier = [[]];
        for (int depth = 0; depth < Depth; depth++)
        {
            List<int[]> next = [];
            foreach (int[] path in frontier)
            {
                foreach (int action in Replay(path, initial).Actions())
                {
                    int[] longer = [.. path, action];
                    if (seen.Add(Replay(longer, initial).Fingerprint()))
                        next.Add(longer);
                }
            }

            frontier = next;
        }

        Assert.True(seen.Count > (Depth > 5 ? 5_000 : 1_000), $"only {seen.Count} states");
        foreach (int[] path in frontier)
            Assert.True(Replay(path, initial).EventuallySettles(), $"The election does not terminate after {string.Join(' ', path)}");
        TestContext.Current.SendDiagnosticMessage($"{seen.Count} states, {frontier.Count} of them at depth {Depth}");

        static Vote Of(long id, int counter) => new(id, Zxid.Create(1, (uint)counter), 1, 0);
    }

    private static ExploredElection Replay(int[] path, Vote[] initial)
    {
        var election = new ExploredElection(initial, agreed: initial[2].PeerEpoch > 1 ? Zxid.Create(1, 1) : default);
        foreach (int action in path)
            election.Do(action);
        return election;
    }
}
