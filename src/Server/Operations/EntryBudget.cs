using System.Text;
using Coordination.Protocol;
using Coordination.Server.Consensus;

namespace Coordination.Server.Operations;

/// <summary>
/// Tracks the space left in the log entry of the request being validated. Followers disconnect when they receive an oversized entry. The
/// leader that logged it would then have the longest history, win the next election and send the entry again. Limiting the request size is
/// not enough, because <c>auth</c> in an ACL expands to the caller's identities, and each reconfig can add members.
/// </summary>
/// <param name="longest">The largest entry that all members and log readers accept, in bytes.</param>
/// <param name="apache">A smaller limit that applies while the ensemble may include an Apache server.</param>
internal sealed class EntryBudget(long longest, ApacheSizeLimit? apache = null)
{
    /// <summary>The minimum encoded size of one operation in a multi, which is that of an error: its type, length and error code.</summary>
    private const int Part = 3 * sizeof(int);

    /// <summary>
    /// The fixed overhead of a log entry: the header, the digest, a multi's operation count, a reconfiguration's activation header, and one
    /// <c>Part</c> for a request that is not a multi.
    /// </summary>
    private const int Around = 32 + 12 + sizeof(int) + ActivationHeader.Size + Part;

    /// <summary>
    /// The maximum size of an operation's fixed fields: the data length, the ACL length, a version and a TTL. Four bytes are subtracted
    /// because <c>Part</c> already reserves them for an error code.
    /// </summary>
    private const int Fields = (3 * sizeof(int)) + sizeof(long) - sizeof(int);

    private long _left = longest - Around;
    private long _lists;

    public void Clear()
    {
        _left = Math.Min(longest, apache?.MaxEntryBytes ?? longest) - Around;
        _lists = 0;
    }

    /// <summary>
    /// Reserves the minimum size for every operation of a multi. As in Apache, a failed multi is logged with the operations before the
    /// failure and an error for each remaining one, so those errors must always fit.
    /// </summary>
    public void TakeParts(int count) => _left -= (long)Part * count;

    /// <summary>Reserves space for one operation's path, data and fixed fields. <see cref="TakeEntry"/> reserves its ACL.</summary>
    /// <returns>Ok if the operation fits, InvalidAcl if it would fit without the request's ACLs, and otherwise BadArguments.</returns>
    public ErrorCode TakeChange(string path, byte[]? data = null)
    {
        if (Take(Fields + SizeOf(path) + (data?.Length ?? 0)))
            return ErrorCode.Ok;
        if (apache?.MaxEntryBytes < longest)
            apache.ReportRejection();
        return _left + _lists >= 0 ? ErrorCode.InvalidAcl : ErrorCode.BadArguments;
    }

    /// <summary>Reserves space for one ACL entry, and returns whether it fits.</summary>
    public bool TakeEntry(Acl entry)
    {
        long size = sizeof(int) + SizeOf(entry.Scheme) + SizeOf(entry.Id);
        _lists += size;
        return Take(size);
    }

    /// <summary>Reserves space for one path in a closeSession transaction, and returns whether it fits.</summary>
    public bool TakePath(string path) => Take(SizeOf(path));

    /// <summary>
    /// Returns an upper bound on a string's encoded size, including its length prefix. It counts three bytes for each half of a surrogate
    /// pair, because Apache writes that many when it re-encodes a log entry.
    /// </summary>
    public static long SizeOf(string? text)
    {
        if (text is null || Ascii.IsValid(text))
            return sizeof(int) + (text?.Length ?? 0);

        long size = sizeof(int);
        foreach (char c in text)
            size += c < 0x80 ? 1 : c < 0x800 ? 2 : 3;
        return size;
    }

    private bool Take(long size)
    {
        _left -= size;
        return _left >= 0;
    }
}
