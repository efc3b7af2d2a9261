using Coordination.Protocol;

namespace Coordination.Server.Tests.Replication.Ensemble;

/// <summary>A removed observer becomes a follower without a vote, so that it can be added again as a participant.</summary>
public sealed class RemovedObserverTests
{
    [Theory]
    [InlineData(1, false)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    public void An_ensemble_grows_by_adding_an_observer_removing_it_and_adding_a_participant(int voters, bool observerMasters)
    {
        ScriptedEnsemble cluster = new(
            voters: voters, spares: 1, observerMasters: observerMasters, options: static o => o with { Rules = o.Rules with { MinVoters = 1 } });
        ScriptedMember joiner = cluster[voters + 1];
        TestClient client = cluster.Leader.Connect();

        Reconfigure(joining: $"server.{joiner.Sid}={ScriptedEnsemble.MemberOf(joiner.Sid, votes: false)}", leaving: null, PeerState.Observing);
        Reconfigure(joining: null, leaving: $"{joiner.Sid}", PeerState.Following);
        Reconfigure(joining: $"server.{joiner.Sid}={ScriptedEnsemble.MemberOf(joiner.Sid)}", leaving: null, PeerState.Following);
        Assert.True(joiner.Replica!.Ensemble!.Membership.Committed.IsParticipant(joiner.Sid));
        Assert.Equal("/a", joiner.Connect().CreateOrFail("/a"));

        void Reconfigure(string? joining, string? leaving, PeerState expected)
        {
            Assert.Equal(ErrorCode.Ok, client.Call(OpCode.Reconfig, new ReconfigRequest(joining, leaving, null, -1)).Error);
            cluster.Settle();
            Assert.Equal(expected, joiner.Replica!.Status.State);
        }
    }
}
