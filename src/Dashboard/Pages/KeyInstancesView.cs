using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;

namespace Coordination.Dashboard;

/// <summary>Builds the view of which value of a key each instance uses.</summary>
internal static class KeyInstancesView
{
    /// <summary>The request's item is a key of the configuration that contains its path. The default is the key that the path stores.</summary>
    public static async Task<JsonObject?> ReadAsync(ICoordinationClient client, ViewRequest request, CancellationToken cancellationToken)
    {
        ZnodePath path = request.Path ?? ZnodePath.Root;
        ConfigurationTarget target = await ConfigurationTarget.OfPageAsync(client, path, user: "", cancellationToken);
        string key = request.Item?.Trim() ?? target.KeyOf(path) ?? "";
        IReadOnlyList<ConfigurationInstance> instances = key.Length == 0 ? [] : await target.GetInstancesAsync(cancellationToken);
        KeyInstance[] rows = await KeyInstance.ListAsync(target.Writer, instances, key, cancellationToken);
        return new()
        {
            ["root"] = target.Writer.Root.Value,
            ["key"] = key,
            ["instances"] = ViewJson.List(rows.Select(static row => new JsonObject
            {
                ["application"] = row.Instance.Application,
                ["identity"] = RolloutJson.IdentityOf(row.Instance),
                ["state"] = row.State,
                ["description"] = row.Description,
            })),
        };
    }
}
