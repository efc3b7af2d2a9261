using System.Text.Json;

namespace Coordination.Recipes;

/// <summary>Reads the Spring Cloud status in an instance's payload, which operators set to take the instance out of service.</summary>
internal static class ServiceStatus
{
    /// <summary>Returns whether Spring Cloud clients would call the instance: its status is missing or <c>UP</c>.</summary>
    public static bool IsUp(ServiceInstance instance)
    {
        string? status = instance.Payload?.Find<string>(Read);
        return string.IsNullOrWhiteSpace(status) || status.Equals("UP", StringComparison.OrdinalIgnoreCase);
    }

    private static string? Read(JsonElement payload) =>
        payload.TryGetProperty("metadata", out JsonElement metadata) && metadata.ValueKind == JsonValueKind.Object
            && metadata.TryGetProperty("instance_status", out JsonElement status) && status.ValueKind == JsonValueKind.String
            ? status.GetString()
            : null;
}
