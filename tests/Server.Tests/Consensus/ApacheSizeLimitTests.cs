using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Operations;
using Coordination.Server.Tests.Consensus.Cluster;

namespace Coordination.Server.Tests.Consensus;

/// <summary>
/// Apache ignores <c>jute.maxbuffer</c> in <c>zoo.cfg</c>, so a write size limit that is raised there is safe only if no member runs
/// Apache.
/// </summary>
public sealed class ApacheSizeLimitTests
{
    private const int Limit = 8 << 20;
    private static readonly byte[] Large = new byte[3 << 20];

    [Fact]
    public void Leader_accepts_large_writes_only_while_it_knows_that_no_member_runs_Apache()
    {
        CoreScript script = Lead();
        script.AcceptLearner(isCoordination: true, sid: 2, accepted: 0);
        Assert.Equal(ErrorCode.BadArguments, Write(script));
        Assert.StartsWith("server 1 may be Apache", script.Notes[^1].Detail, StringComparison.Ordinal);

        ScriptLink first = script.AcceptLearner(isCoordination: true, sid: 1, accepted: 0);
        Assert.Equal(ErrorCode.Ok, Write(script));
        script.RunIteration(core => core.Lost(first.Link));
        Assert.Equal(ErrorCode.Ok, Write(script));

        ScriptLink replacement = script.AcceptLearner(isCoordination: false, sid: 1, accepted: 0);
        Assert.Equal(ErrorCode.BadArguments, Write(script));
        script.RunIteration(core => core.Lost(replacement.Link));
        Assert.Equal(ErrorCode.BadArguments, Write(script));
    }

    [Fact]
    public void Apache_observer_limits_the_write_size_but_an_Apache_server_outside_the_member_list_does_not()
    {
        CoreScript script = Lead(observers: 1);
        script.AcceptLearner(isCoordination: true, sid: 1, accepted: 0);
        script.AcceptLearner(isCoordination: true, sid: 2, accepted: 0);
        script.AcceptLearner(isCoordination: false, sid: 4, accepted: 0, isObserver: true);
        Assert.Equal(ErrorCode.BadArguments, Write(script));

        script.AcceptLearner(isCoordination: true, sid: 4, accepted: 0, isObserver: true);
        script.AcceptLearner(isCoordination: false, sid: 99, accepted: 0, isObserver: true);
        Assert.Equal(ErrorCode.Ok, Write(script));
    }

    [Fact]
    public void Leader_learns_from_election_notifications_which_members_are_Coordination_servers()
    {
        CoreScript script = Lead();
        var vote = new ElectionNotification(PeerState.Looking, 3, default, 1, 0, ElectionNotification.CurrentVersion, "version=0");
        script.RunIteration(core => core.Receive(1, vote with { HeartbeatTimeout = 1500 }));
        script.RunIteration(core => core.Receive(2, vote with { HeartbeatTimeout = 1500 }));
        Assert.Equal(ErrorCode.Ok, Write(script));

        script.RunIteration(core => core.Receive(2, vote));
        Assert.Equal(ErrorCode.BadArguments, Write(script));
    }

    [Fact]
    public void Large_write_is_accepted_despite_an_Apache_follower_if_LimitsSizeForApache_is_off()
    {
        CoreScript script = Lead(limitsSize: false);
        script.AcceptLearner(isCoordination: false, sid: 1, accepted: 0);
        Assert.Equal(ErrorCode.Ok, Write(script));
    }

    [Theory]
    [InlineData(LearnerInfo.ApacheVersion, false)]
    [InlineData(LearnerInfo.OwnVersion, true)]
    public void Follower_forwards_a_large_request_only_to_a_Coordination_leader(int version, bool forwards)
    {
        var script = new CoreScript(sid: 1, options: static options => options with { LimitsSizeForApache = true });
        script.Vote(from: 2, leader: 2);
        script.ConnectToLeader().Receive($"LeaderInfo 0x100000000 {version:X8}", "Diff 0x0", "NewLeader 0x100000000", "UpToDate -1");

        Assert.True(script.Core.SizeLimit.MayForward(ApacheSizeLimit.MaxRequestBytes));
        Assert.Equal(forwards, script.Core.SizeLimit.MayForward(ApacheSizeLimit.MaxRequestBytes + 1));
    }

    private static CoreScript Lead(int observers = 0, bool limitsSize = true)
    {
        var script = new CoreScript(sid: 3, voters: 3, observers, options: options => options with { LimitsSizeForApache = limitsSize });
        script.Vote(from: 1, leader: 3);
        script.Vote(from: 2, leader: 3);
        return script;
    }

    private static ErrorCode Write(CoreScript script)
    {
        ErrorCode result = default;
        script.RunIteration(core =>
        {
            var budget = new EntryBudget(Limit, core.SizeLimit);
            budget.Clear();
            result = budget.TakeChange("/large", Large);
        });
        return result;
    }
}
