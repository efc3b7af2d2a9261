using Xunit;

namespace Coordination.Testing;

/// <summary>The running test's context. <c>tests/Directory.Build.props</c> imports these members into the test projects.</summary>
public static class CurrentTest
{
    /// <summary>Cancelled when the test run is aborted.</summary>
    public static CancellationToken Cancellation => TestContext.Current.CancellationToken;
}
