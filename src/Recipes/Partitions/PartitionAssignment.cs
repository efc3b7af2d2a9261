using System.Text.Json;
using System.Text.Json.Serialization;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Partitions that have the same owner and occur in the same sets.</summary>
/// <param name="Owner">The ID of the member that runs them.</param>
/// <param name="Sets">The digests of the sets that contain them, in ordinal order.</param>
internal sealed record PartitionShare(string Owner, string[] Sets, string[] Partitions);

/// <summary>The owner of every partition, which also records the content of each member's set.</summary>
internal sealed record PartitionAssignment(int Version, PartitionShare[] Shares)
{
    // This is two levels deep, because a group at the partitioner's path would take a child with data for a member.
    private const string RelativePath = "assignment/current";
    private const int CurrentVersion = 1;

    public static readonly PartitionAssignment None = new(CurrentVersion, []);

    public static ZnodePath PathOf(ZnodePath partitioner) => partitioner / RelativePath;

    public static bool MayBeAt(ZnodePath path) => path.Value.EndsWith("/" + RelativePath, StringComparison.Ordinal);

    /// <summary>Returns null if the data is not an assignment of a known version.</summary>
    public static PartitionAssignment? Read(ReadOnlyMemory<byte> data)
    {
        if (data.IsEmpty)
            return None;

        try
        {
            PartitionAssignment? read = JsonSerializer.Deserialize(ZnodeData.Gunzip(data).Span, PartitionJson.Default.PartitionAssignment);
            return read is { Version: CurrentVersion } && read.Shares.All(HasNoNulls) ? read : null;
        }
        catch (Exception e) when (e is JsonException or InvalidDataException)
        {
            return null;
        }
    }

    public ReadOnlyMemory<byte> ToBytes() => Shares.Length == 0 ? default : ZnodeData.Json(this, PartitionJson.Default.PartitionAssignment, gzip: true);

    /// <summary>Whether the assignment has every partition of the set with this digest.</summary>
    public bool Covers(string digest) => digest == PartitionSet.Empty.Digest || Shares.Any(share => share.Sets.Contains(digest, StringComparer.Ordinal));

    public IEnumerable<string> PartitionsOf(string member) => Shares.Where(share => share.Owner == member).SelectMany(static share => share.Partitions);

    public bool IsSameAs(PartitionAssignment other) => Shares.Length == other.Shares.Length && Shares.Zip(other.Shares).All(static pair =>
        pair.First.Owner == pair.Second.Owner
        && pair.First.Sets.AsSpan().SequenceEqual(pair.Second.Sets)
        && pair.First.Partitions.AsSpan().SequenceEqual(pair.Second.Partitions));

    private static bool HasNoNulls(PartitionShare? share) => share is not null && !share.Sets.Concat(share.Partitions).Any(string.IsNullOrEmpty);
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(PartitionAssignment))]
internal sealed partial class PartitionJson : JsonSerializerContext;
