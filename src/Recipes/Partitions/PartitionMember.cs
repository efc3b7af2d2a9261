using System.Text;
using Coordination.Client;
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
    private bool _isWriteDenied;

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
        if (_isWriteDenied && IsHashing(digest))
            digest = Unknown;
        if (digest == _announced)
            return;

        // If the update fails, the znode can have either digest.
        _announced = null;
        byte[] data = [.. Marker, .. Encoding.UTF8.GetBytes($"{digest} {identity}")];
        if (_node is null)
        {
            _node = new PersistentNode(context, Path, data, new(), attempted);
        }
        else if (!await TrySetAsync(_node, data, cancellationToken))
        {
            if (!_isWriteDenied)
            {
                _isWriteDenied = true;
                await AnnounceAsync(digest, cancellationToken);
                return;
            }

            await ReplaceAsync(data, cancellationToken);
        }

        _announced = digest;
    }

    public ValueTask DisposeAsync() => _node?.DisposeAsync() ?? ValueTask.CompletedTask;

    private static async Task<bool> TrySetAsync(PersistentNode node, byte[] data, CancellationToken cancellationToken)
    {
        using var waits = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task set = node.SetAsync(data, waits.Token).AsTask();
        Task denied = node.Status.WaitForAsync(static status => status.Error is AccessDeniedException, waits.Token);
        Task first = await Task.WhenAny(set, denied);
        await waits.CancelAsync();
        await Task.WhenAll(set, denied).ConfigureAwait(RetryRules.NoThrow);
        await first;
        return first == set;
    }

    /// <summary>Changes the data without permission to write, which a member does not otherwise need.</summary>
    private async Task ReplaceAsync(byte[] data, CancellationToken cancellationToken)
    {
        TransactionOutcome outcome = await context.Client.BeginTransaction()
            .Delete(Path).Create(Path, data, new() { Kind = CreateKind.Ephemeral }).CommitAsync(cancellationToken);
        if (!outcome.Committed)
            throw new AccessDeniedException(Path);
    }
}
