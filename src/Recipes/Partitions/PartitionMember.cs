using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// The znode of one member. Its name contains the digest of the member's first set, so a fixed list needs no bytes of a quota. Another digest
/// or a note is stored as its data. Without data, an odd version means that the member hashes.
/// </summary>
internal sealed class PartitionMember(RecipeContext context, Group group, string firstDigest, Action<Exception?> attempted) : IAsyncDisposable
{
    /// <summary>The digest of a member that hashes and does not publish its set, and of a znode that is no partitioner's.</summary>
    public static readonly string Unknown = new('-', PartitionSet.DigestLength);

    private const int HalfDigest = PartitionSet.DigestLength / 2;
    private const int UuidVersionAt = 14;

    private PersistentNode? _node;
    private bool _hasData;
    private string? _announced;

    public string Id { get; } = NewId(firstDigest);

    public ZnodePath Path => group.Path / Id;

    /// <summary>Returns a random UUID of version 8 that begins and ends with the halves of a digest.</summary>
    public static string NewId(string digest)
    {
        string random = Guid.NewGuid().ToString();
        return $"{digest[..HalfDigest]}{random[HalfDigest..UuidVersionAt]}8{random[(UuidVersionAt + 1)..^HalfDigest]}{digest[HalfDigest..]}";
    }

    /// <summary>Whether an ID is one of <see cref="NewId"/>. The members of other groups have UUIDs of version 4.</summary>
    public static bool HasMarker(string id) => Guid.TryParseExact(id, "D", out Guid uuid) && uuid.Version == 8;

    public static string DigestOf(Znode member)
    {
        string id = member.Path.Name;
        if (!HasMarker(id))
            return Unknown;
        if (!member.Data.IsEmpty)
            return member.Data.Length < PartitionSet.DigestLength ? Unknown : Encoding.ASCII.GetString(member.Data.Span[..PartitionSet.DigestLength]);

        string first = id[..HalfDigest] + id[^HalfDigest..];
        return int.IsOddInteger(member.Stat.Version) ? AsHashing(first) : first;
    }

    /// <summary>Marks a digest, so that the group hashes. The rest of it still tells sets apart.</summary>
    public static string AsHashing(string digest) => $"-{digest[1..]}";

    public static bool IsHashing(string digest) => digest.StartsWith('-');

    /// <summary>Publishes a digest. The first call joins the group in the background. Call it for each view, because a rejoin resets the version.</summary>
    public async Task AnnounceAsync(string digest, MemberNotes notes, PartitionGroupView view, CancellationToken cancellationToken)
    {
        // A member that stands by from the start must never appear with its whole set.
        byte[] first = notes.IsEmpty ? [] : Encoding.ASCII.GetBytes(digest + notes.Text);
        _node ??= new PersistentNode(context, Path, first, new() { ReplacesIfDenied = true }, attempted);
        bool needsNoData = !_hasData && notes.IsEmpty && AsHashing(digest) == AsHashing(firstDigest);
        if (needsNoData && (view.Members.GetValueOrDefault(Id, digest) == digest || await TryAnnounceByVersionAsync(digest, cancellationToken)))
            return;

        // A replaced znode is absent for a moment, which moves hashed partitions. Do not repeat that for every new set.
        if (_node.WasReplaced && IsHashing(digest) && digest != _announced)
            digest = Unknown;
        string text = digest + notes.Text;
        if (text == _announced)
            return;

        // If the update fails, the znode can have either digest.
        _announced = null;
        _hasData = true;
        await _node.SetAsync(Encoding.ASCII.GetBytes(text), cancellationToken);
        _announced = text;
    }

    public ValueTask DisposeAsync() => _node?.DisposeAsync() ?? ValueTask.CompletedTask;

    /// <summary>Returns false if the write is denied. A conflict needs no retry, because its cause produces another view.</summary>
    private async Task<bool> TryAnnounceByVersionAsync(string digest, CancellationToken cancellationToken)
    {
        if (await context.Client.TryGetAsync(Path, cancellationToken) is not { } znode || DigestOf(znode) == digest)
            return true;

        TransactionOutcome outcome = await context.Client.BeginTransaction().Set(Path, default, znode.Stat.Version).TryCommitAsync(cancellationToken);
        return outcome.Error switch
        {
            ErrorCode.Ok or ErrorCode.BadVersion or ErrorCode.NoNode => true,
            ErrorCode.NoAuth => false,
            _ => throw new CoordinationException(outcome.Error, $"Cannot write {Path}: {outcome.Error}.", Path),
        };
    }
}
