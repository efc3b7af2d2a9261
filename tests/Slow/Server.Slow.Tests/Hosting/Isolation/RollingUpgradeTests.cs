using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting.Isolation;

/// <summary>An ensemble of the latest release is upgraded one member at a time while clients write.</summary>
public sealed class RollingUpgradeTests
{
    [Theory]
    [InlineData(false, Traits = ["Category", "Gate"])]
    [InlineData(true)]
    public Task A_rolling_upgrade_under_load_loses_no_write_and_no_session(bool leaderFirst) =>
        RollingChange.VerifyAsync(leaderFirst, MemberKind.LatestRelease, MemberKind.Current);
}
