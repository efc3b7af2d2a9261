using System.Text;
using Coordination.Protocol;
using Coordination.Server.Consensus;

namespace Coordination.Server.Operations;

/// <summary>
/// Tracks the space left in the log entry of the request being validated. Members and log readers limit the size of an entry. A longer
/// entry would disconnect every follower. Its leader would then have the longest history, be elected again and resend it. The request size
/// limit is not enough: <c>auth</c> in an ACL expands to the caller's identities, and each reconfig can add members.
/// </summary>
/// <param name="longest">The largest entry that every reader accepts, in bytes.</param>
/// <param name="apache">The lower limit that applies while an ensemble may have an Apache member.</param>
internal sealed class EntryBudget(long longest, ApacheSizeLimit? apache = null)
{
    /// <summary>The minimum size of a part of a multi: the type, length and code of an error.</summary>
    private const int Part = 3 * sizeof(int);

    /// <summary>
    /// The fixed size of an entry: the header, the digest, the part count and the activation header of a reconfiguration. A request that is
    /// not a multi counts as one part.
    /// </summary>
    private const int Around = 32 + 12 + sizeof(int) + ActivationHeader.Size + Part;

    /// <summary>
    /// The maximum size of a change without its path, data and ACL entries: the data length, the ACL length, a version and a TTL. Four
    /// bytes are subtracted because <c>Part</c> already reserves them for an error code.
    /// </summary>
    private const int Fields = (3 * sizeof(int)) + sizeof(long) - sizeof(int);

    private long _left = longest - Around;
    private long _lists;

    /// <summary>Resets the available space for the next request.</summary>
    public void Clear()
    {
        _left = Math.Min(longest, apache?.MaxEntryBytes ?? longest) - Around;
        _lists = 0;
    }

    /// <summary>
    /// Reserves the minimum size of every part of a multi. As in Apache, a failed multi is logged with the changes before the failure and
    /// an error for each later part, so those errors must always fit.
    /// </summary>
    public void TakeParts(int count) => _left -= (long)Part * count;

    /// <summary>Reserves space for a change, excluding its ACL.</summary>
    /// <returns>Ok if the change fits, InvalidAcl if it would fit without the ACLs, and otherwise BadArguments.</returns>
    public ErrorCode TakeChange(string path, byte[]? data = null)
    {
        if (Take(Fields + SizeOf(path) + (data?.Length ?? 0)))
            return ErrorCode.Ok;
        if (apache?.MaxEntryBytes < longest)
            apache.ReportRejection();
        return _left + _lists >= 0 ? ErrorCode.InvalidAcl : ErrorCode.BadArguments;
    }

    /// <summary>Reserves space for one ACL entry.</summary>
    /// <returns>False if the ACL entry does not fit.</returns>
    public bool TakeEntry(Acl entry)
    {
        long size = sizeof(int) + SizeOf(entry.Scheme) + SizeOf(entry.Id);
        _lists += size;
        return Take(size);
    }

    /// <summary>Reserves space for one path in a closeSession transaction.</summary>
    /// <returns>False if the path does not fit.</returns>
    public bool TakePath(string path) => Take(SizeOf(path));

    /// <summary>
    /// Returns the encoded size of a string, including its length prefix. Apache re-encodes the entries that it reads and writes three
    /// bytes for each half of a surrogate pair. The result can therefore exceed what this server writes, but is never less.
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
