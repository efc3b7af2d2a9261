using System.Globalization;
using System.Text.Json;

namespace Coordination.Recipes;

internal static class ServiceWeight
{
    /// <summary>Returns the instance's weight, or 1 if it has no valid weight.</summary>
    public static int Of(ServiceInstance instance) =>
        instance.Payload?.Find<int?>(static payload => Read(payload) ?? ReadMetadata(payload)) ?? 1;

    private static int? ReadMetadata(JsonElement payload) =>
        payload.TryGetProperty("metadata", out JsonElement metadata) && metadata.ValueKind == JsonValueKind.Object ? Read(metadata) : null;

    // Spring Cloud stores metadata values as strings.
    private static int? Read(JsonElement element) => element.TryGetProperty("weight", out JsonElement weight)
        ? weight.ValueKind switch
        {
            JsonValueKind.Number when weight.TryGetInt32(out int number) => number,
            JsonValueKind.String when int.TryParse(weight.GetString(), NumberStyles.None, CultureInfo.InvariantCulture, out int number) => number,
            _ => null,
        }
        : null;
}
