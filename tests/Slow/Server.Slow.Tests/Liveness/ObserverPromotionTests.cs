using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Server.Slow.Tests.Liveness;

/// <summary>Follows the steps that a Kubernetes operator uses to turn a new server into a voter.</summary>
public sealed class ObserverPromotionTests
{
    [Fact]
    public async Task The_observer_of_a_one_voter_ensemble_can_be_promoted_by_removing_it_and_adding_it_as_a_voter()
    {
        ProcessEnsembleOptions options = new()
        {
            Kinds = [MemberKind.Current, MemberKind.Current],
            Observers = new HashSet<long> { 2 },
            Steady = false,
            TickTime = 60_000,
            Configuration = new Dictionary<string, string> { ["reconfigEnabled"] = "true", ["standaloneEnabled"] = "false", ["skipACL"] = "yes" },
        };
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(options, Cancellation);
        MemberProcess joiner = ensemble.Members[1];
        using RawClient client = await RawClient.ConnectAsync(ensemble.Members[0].Endpoint);

        Assert.Equal(ErrorCode.Ok, (await client.CallAsync(OpCode.Reconfig, new ReconfigRequest(null, "2", null, -1))).Header.Error);
        await Eventually.HoldsAsync(
            async () => await joiner.ModeAsync(Cancellation) == "follower", EnsembleFaults.RecoveryTimeout, ensemble.ToString, Cancellation);

        // The next reconfig needs the joiner to be synced. It already is: a follower starts serving only after the leader has counted it as
        // synced.
        string line = ensemble.Lines[1].Replace(":observer", $":participant;{joiner.ClientPort}", StringComparison.Ordinal);
        Assert.Equal(ErrorCode.Ok, (await client.CallAsync(OpCode.Reconfig, new ReconfigRequest(line, null, null, -1))).Header.Error);
        await ensemble.WriteAsync(joiner);
    }
}
