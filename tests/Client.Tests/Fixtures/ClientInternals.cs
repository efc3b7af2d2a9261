using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>Helpers for tests that use a client's internal state.</summary>
internal static class ClientInternals
{
    /// <summary>A timeout so short that it can elapse many times before any other timeout fires.</summary>
    public static readonly TimeSpan Instant = TimeSpan.FromMilliseconds(1);

    /// <summary>Waits until the client reports a reason for not being connected.</summary>
    public static Task WaitForProblemAsync(this CoordinationClient client, string text) => Eventually.HoldsAsync(
        () => client.ConnectionProblem?.Contains(text, StringComparison.Ordinal) == true,
        () => $"the problem is '{client.ConnectionProblem}'");

    public static ValueTask<ZnodeOperations> OperationsAsync(this CoordinationClient client, CancellationToken cancellationToken) =>
        client.CallAsync(static (parts, _, _) => new ValueTask<ZnodeOperations>(parts.Operations), 0, cancellationToken);
}
