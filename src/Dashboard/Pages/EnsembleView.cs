using System.Globalization;
using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Recipes.Doctor;

namespace Coordination.Dashboard;

/// <summary>One sample of every server's status. The browser keeps the history for the plots.</summary>
internal static class EnsembleView
{
    public static async Task<JsonObject?> ReadAsync(EnsembleSampler ensemble, CancellationToken cancellationToken)
    {
        EnsembleStatus status = await ensemble.ReadAsync(cancellationToken);
        IReadOnlyList<Finding> findings = EnsembleFindings.Of(status, DateTimeOffset.UtcNow);
        FaultTolerance tolerance = FaultTolerance.Of(status);
        return new()
        {
            ["time"] = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
            ["hasQuorum"] = status.HasQuorum,
            ["acceptsWrites"] = EnsembleFindings.AcceptsWrites(status, findings),
            ["faultTolerance"] = tolerance.Failures,
            ["tolerance"] = tolerance.Summary,
            ["unverified"] = EnsembleRisks.Unverified(tolerance),
            ["risks"] = ViewJson.List(
                from finding in findings
                where finding.NeedsAttention && !HasOwnPlace(finding)
                select new JsonObject { ["text"] = finding.ToString(), ["isSevere"] = finding.Severity == Severity.Error }),
            ["servers"] = ViewJson.List(ServerReport.WithCauses(status).Servers.Select(server => Describe(status, server))),
        };
    }

    /// <summary>Whether a server's card or the page's summary already says the same.</summary>
    private static bool HasOwnPlace(Finding finding) => finding.Check is "reachability" or "serving" or "tolerance" or "quorum";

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
