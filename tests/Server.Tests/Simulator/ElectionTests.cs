using Coordination.Simulation;
using Coordination.Simulation.Scenarios;

namespace Coordination.Server.Tests.Simulator;

/// <summary>A sample of the election scenarios. The slow suite runs all of them.</summary>
public sealed class ElectionTests
{
    [Fact]
    public void Survivors_serve_if_the_leader_dies_while_it_promotes_an_observer() =>
        Assert.Null(ChangeSweep.Promotion.Run(Complication.None, seed: 1, stride: 4));

    [Fact]
    public void Survivors_serve_if_the_leader_dies_early_in_any_membership_change() =>
        Assert.All(ChangeSweep.All, static sweep => Assert.Null(sweep.At(step: 4, Complication.None).Run(seed: 1).Failure));

    [Fact]
    public void Members_without_data_lose_no_write_and_finish_a_first_election() =>
        Assert.All(EmptyMemberScenarios.All, static scenario => Assert.Null(scenario.Run(seed: 1).Failure));

    [Fact]
    public void An_emptied_member_does_not_elect_a_foreign_member_that_was_kept_out() =>
        Assert.Null(IntegrityScenarios.ForeignBesideEmptied.Run(seed: 1).Failure);

    [Fact]
    public void A_member_that_has_lost_its_commit_record_forms_no_quorum_with_a_foreign_member() =>
        Assert.Null(IntegrityScenarios.ForeignBesideLostRecord.Run(seed: 1).Failure);
}
