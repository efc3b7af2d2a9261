using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting.Isolation;

/// <summary>An ensemble of release 0.1.0 is upgraded one member at a time while clients write.</summary>
[Trait("Category", "Gate")]
public sealed class RollingUpgradeTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task A_rolling_upgrade_under_load_loses_no_write_and_no_session(bool leaderFirst) =>
        RollingChange.VerifyAsync(leaderFirst, MemberKind.Released, MemberKind.Current);
}
