using System.Text;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// The znode of one member: a marker, the digest of its set and its identity. The length never changes, so a full quota allows an update.
/// </summary>
internal sealed class PartitionMember(RecipeContext context, Group group, string identity, Action<Exception?> attempted) : IAsyncDisposable
{
    /// <summary>The digest of a member that hashes and does not publish its set, like every member before 0.8.0.</summary>
    public static readonly string Unknown = new('-', PartitionSet.DigestLength);

    private PersistentNode? _node;
    private string? _announced;

    public string Id { get; } = Guid.NewGuid().ToString();

    public ZnodePath Path => group.Path / Id;

    private static ReadOnlySpan<byte> Marker => "partitions/1 "u8;

    public static string DigestIn(ReadOnlySpan<byte> data) => data.StartsWith(Marker) && data.Length >= Marker.Length + PartitionSet.DigestLength
        ? Encoding.ASCII.GetString(data.Slice(Marker.Length, PartitionSet.DigestLength))
        : Unknown;

    public static bool HasMarker(ReadOnlySpan<byte> data) => data.StartsWith(Marker) && data.Length > Marker.Length + PartitionSet.DigestLength;

    public static string IdentityIn(ReadOnlySpan<byte> data) =>
        Encoding.UTF8.GetString(HasMarker(data) ? data[(Marker.Length + PartitionSet.DigestLength + 1)..] : data);

    /// <summary>Marks a digest, so that the group hashes. The rest of it still tells sets apart.</summary>
    public static string AsHashing(string digest) => $"-{digest[1..]}";

    public static bool IsHashing(string digest) => digest.StartsWith('-');

    /// <summary>Publishes a digest. The first call joins the group in the background.</summary>
    public async Task AnnounceAsync(string digest, CancellationToken cancellationToken)
    {
        // A replaced znode is absent for a moment, which moves hashed partitions. Do not repeat that for every new set.
        if (_node is { WasReplaced: true } && IsHashing(digest) && digest != _announced)
            digest = Unknown;
        if (digest == _announced)
            return;

        // If the update fails, the znode can have either digest.
        _announced = null;
        byte[] data = [.. Marker, .. Encoding.UTF8.GetBytes($"{digest} {identity}")];
        if (_node is null)
            _node = new PersistentNode(context, Path, data, new() { ReplacesIfDenied = true }, attempted);
        else
            await _node.SetAsync(data, cancellationToken);
        _announced = digest;
    }

    public ValueTask DisposeAsync() => _node?.DisposeAsync() ?? ValueTask.CompletedTask;
}
