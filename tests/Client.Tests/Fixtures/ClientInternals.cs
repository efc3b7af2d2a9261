using Coordination.Testing;

namespace Coordination.Client.Tests;

internal static class ClientInternals
{
    /// <summary>A timeout far shorter than all others, so that it always fires first.</summary>
    public static readonly TimeSpan Instant = TimeSpan.FromMilliseconds(1);

    /// <summary>Waits until the client reports a reason for not being connected.</summary>
    public static Task WaitForProblemAsync(this CoordinationClient client, string text) => Eventually.HoldsAsync(
        () => client.ConnectionProblem?.Contains(text, StringComparison.Ordinal) == true,
        () => $"expected a problem with '{text}', but it is '{client.ConnectionProblem}'");

    public static ValueTask<ZnodeOperations> OperationsAsync(this CoordinationClient client, CancellationToken cancellationToken) =>
        client.CallAsync(static (parts, _, _) => new ValueTask<ZnodeOperations>(parts.Operations), 0, cancellationToken);
}
