using System.Globalization;
using System.Text.Json.Nodes;
using Coordination.Client;

namespace Coordination.Dashboard;

/// <summary>One sample of every server's status. The browser keeps the history for the plots.</summary>
internal static class EnsembleView
{
    public static EnsembleStatusOptions Probe { get; } = new() { Timeout = TimeSpan.FromSeconds(2), IncludeDiagnostics = true };

    public static async Task<JsonObject?> ReadAsync(ICoordinationClient client, CancellationToken cancellationToken)
    {
        EnsembleStatus status = await client.GetEnsembleStatusAsync(Probe, cancellationToken);
        FaultTolerance tolerance = FaultTolerance.Of(status);
        return new()
        {
            ["time"] = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
            ["hasQuorum"] = status.HasQuorum,
            ["faultTolerance"] = tolerance.Failures,
            ["tolerance"] = tolerance.Summary,
            ["unverified"] = EnsembleRisks.Unverified(tolerance),
            ["risks"] = ViewJson.List(
                EnsembleRisks.Find(status).Select(static risk => new JsonObject { ["text"] = risk.ToString(), ["isSevere"] = risk.IsSevere })),
            ["servers"] = ViewJson.List(status.Servers.Select(server => Describe(status, server))),
        };
    }

    private static JsonObject Describe(EnsembleStatus status, EnsembleServer server) => new()
    {
        ["address"] = server.Address,
        ["id"] = server.Id?.ToString(CultureInfo.InvariantCulture),
        ["role"] = MemberReports.FollowsWithoutVote(status, server) ? "NonVoter" : server.Role.ToString(),
        ["problem"] = server.Problem,
        ["zxid"] = server.Zxid is { } zxid ? ViewJson.Hex(zxid.Value) : null,
        ["epoch"] = server.Zxid?.Epoch,
        ["counter"] = server.Zxid?.Counter,
        ["lag"] = server.Lag,
        ["latency"] = server.AverageLatency?.TotalMilliseconds,
        ["maxLatency"] = server.MaxLatency?.TotalMilliseconds,
        ["roundTrip"] = server.RoundTrip?.TotalMilliseconds,
        ["connections"] = server.Connections,
        ["outstanding"] = server.OutstandingRequests,
        ["received"] = server.PacketsReceived,
        ["znodes"] = server.ZnodeCount,
        ["version"] = server.Version,
    };
}
