using System.Text.Json.Nodes;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Recipes;

internal sealed class ServicesCommand() : ScanCommand(
    "services", "List services with their registered instances.", "coordination services", "coordination services /services/orders --json")
{
    protected override string Subject => "services";

    protected override bool NeedsServices => true;

    protected override Listing List(Invocation call, RecipeReport report) => new(
        report.Services.Select(static service =>
            new { service.Name, service.Path, Private = service.IsPrivate, Instances = service.Instances.Select(Json) }),
        ["Service", "Instance", "Address", "State", "Age", "Path", "Process"],
        [.. report.Services.SelectMany(static service => service.Instances, Row)]);

    private static string?[] Row(ServiceDescription service, InstanceDescription found) =>
    [
        service.Name, found.Instance.Id, found.Instance.ToUri()?.OriginalString ?? found.Instance.Address,
        (found.IsAvailable ? "up" : "disabled") + (service.IsPrivate ? " (private)" : ""),
        Formats.Duration(DateTimeOffset.UtcNow - found.Since), service.Path.Value, found.Instance.Process,
    ];

    private static object Json(InstanceDescription found) => new
    {
        found.Instance.Id,
        Uri = found.Instance.ToUri(),
        found.Instance.Address,
        found.Instance.Port,
        found.Instance.SslPort,
        Available = found.IsAvailable,
        Since = Formats.Time(found.Since),
        Session = found.SessionId == 0 ? null : Formats.Hex(found.SessionId),
        Payload = found.Instance.Payload is { } payload ? JsonNode.Parse(payload.Json) : null,
        found.Instance.Process,
    };
}
