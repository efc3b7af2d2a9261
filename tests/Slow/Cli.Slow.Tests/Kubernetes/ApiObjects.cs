using System.Text.Json.Nodes;

namespace Coordination.Cli.Slow.Tests.Kubernetes;

/// <summary>
/// Reads fields of Kubernetes objects by dotted path, such as <c>metadata.name</c>. A missing field gives a default value.
/// </summary>
internal static class ApiObjects
{
    public static JsonNode? At(this JsonNode? node, string path) => path.Split('.').Aggregate(node, static (parent, key) => parent?[key]);

    public static string? Text(this JsonNode? node, string path) => node.At(path)?.ToString();

    public static long Number(this JsonNode? node, string path) => (long?)node.At(path) ?? 0;

    public static bool IsTrue(this JsonNode? node, string path) => (bool?)node.At(path) == true;

    public static IEnumerable<JsonNode> Each(this JsonNode? node, string path) => node.At(path)?.AsArray().OfType<JsonNode>() ?? [];

    public static IEnumerable<(string Key, string Value)> Pairs(this JsonNode? node, string path) =>
        node.At(path)?.AsObject().Select(static pair => (pair.Key, pair.Value!.ToString())) ?? [];

    public static string Name(this JsonNode node) => node.Text("metadata.name")!;

    public static string Uid(this JsonNode node) => node.Text("metadata.uid")!;

    public static bool IsDeleted(this JsonNode node) => node.At("metadata.deletionTimestamp") is not null;
}
