using System.Text.Json;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Refuses input that cannot fit into a request before it is planned, which takes many times its size in memory.</summary>
/// <remarks>It counts no more bytes than any encoding needs, and none for what is already stored, so it never refuses a change that fits.</remarks>
internal static class RequestRoom
{
    /// <summary>The punctuation of an entry in <c>:extra-keys</c>. An operation on a znode needs more.</summary>
    private const int BytesPerKey = 10;

    public static void Require(long bytes, int limit, ZnodePath path)
    {
        if (bytes > limit)
        {
            throw new CoordinationException(ErrorCode.BadArguments, Invariant($"The change does not fit into a request of {limit:N0} bytes. ")
                + "Nothing was changed. Store less, or increase both MaxRequestSize and the servers' jute.maxbuffer.", path);
        }
    }

    public static void Require(StoredConfiguration stored, string json)
    {
        try
        {
            Require(stored, KeySections.Walk(json).Where(static part => IsLeaf(part.Value)).Select(static part =>
                new KeyValuePair<string, string?>(part.Key, part.Value.ValueKind is JsonValueKind.Array or JsonValueKind.Object ? "" : part.Value.ToString())));
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // The parser of the keys reports invalid JSON.
        }

        static bool IsLeaf(JsonElement value) =>
            value.ValueKind == JsonValueKind.Array ? value.GetArrayLength() == 0 : value.ValueKind != JsonValueKind.Object || value.GetPropertyCount() == 0;
    }

    public static void Require(StoredConfiguration stored, IEnumerable<KeyValuePair<string, string?>> keys)
    {
        bool isDocument = stored.Source.Layout == ConfigurationLayout.JsonDocument;
        if (isDocument && stored.Document.Span is [0x1f, 0x8b, ..])
            return;

        long bytes = isDocument ? -stored.Document.Length : -stored.Snapshot.Values.Sum(SizeOf);
        foreach (KeyValuePair<string, string?> pair in keys)
            Require(bytes += SizeOf(pair), stored.MaxRequestSize, stored.Root);

        long SizeOf(KeyValuePair<string, string?> pair) => pair.Key.StartsWith(ConfigurationValues.ListMark, StringComparison.Ordinal) ? 0
            : (pair.Value?.Length ?? 0) + (isDocument
                ? pair.Key.AsSpan(pair.Key.LastIndexOf(':') + 1).TrimStart("0123456789").Length + 1
                : pair.Key.Length + BytesPerKey);
    }
}
