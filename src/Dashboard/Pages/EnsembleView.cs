using System.Text.Json.Nodes;
using Coordination.Client;

namespace Coordination.Dashboard;

/// <summary>One sample of every server's status. The browser keeps the history for the plots.</summary>
internal static class EnsembleView
{
    public static EnsembleStatusOptions Probe { get; } = new() { Timeout = TimeSpan.FromSeconds(2) };

    public static async Task<JsonObject?> ReadAsync(ICoordinationClient client, CancellationToken cancellationToken)
    {
        EnsembleStatus status = await client.GetEnsembleStatusAsync(Probe, cancellationToken);
        return new()
        {
            ["time"] = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
            ["hasQuorum"] = status.HasQuorum,
            ["servers"] = ViewJson.List(status.Servers.Select(Describe)),
        };
    }

    private static JsonObject Describe(EnsembleServer server) => new()
    {
        ["address"] = server.Address,
        ["id"] = server.Id?.ToString(),
        ["role"] = server.Role.ToString(),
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
