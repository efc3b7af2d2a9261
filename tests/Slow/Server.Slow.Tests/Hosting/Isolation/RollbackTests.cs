using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting.Isolation;

/// <summary>Switches an ensemble between the latest release and this build, one member at a time, while clients write.</summary>
public sealed class RollbackTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task An_upgrade_and_its_rollback_under_load_lose_no_write_and_no_session(bool leaderFirst) =>
        RollingChange.VerifyAsync(leaderFirst, MemberKind.LatestRelease, MemberKind.Current, MemberKind.LatestRelease);

    [Fact]
    public Task An_ensemble_created_by_this_build_can_be_downgraded_to_the_latest_release_and_upgraded_again() =>
        RollingChange.VerifyAsync(leaderFirst: false, MemberKind.Current, MemberKind.LatestRelease, MemberKind.Current);
}
