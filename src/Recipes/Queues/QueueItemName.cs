using System.Buffers;
using System.Globalization;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Builds and parses item names in Curator's queues: <c>queue-</c> or <c>qn-</c>, then the priority, due time or ID, and then a ten-digit
/// sequence number.
/// </summary>
internal static class QueueItemName
{
    private const string Prefix = "queue-";
    private const string SimplePrefix = "qn-";
    private const int SequenceDigits = 10;
    private const char Fence = '|';

    private static readonly SearchValues<char> HexDigits = SearchValues.Create("0123456789ABCDEF");

    /// <summary>Returns the name of a new item, without the sequence number.</summary>
    /// <exception cref="ArgumentException">The priority, due time or ID is missing or does not match the kind of queue.</exception>
    public static string Of(QueueKind kind, QueuePlace place) => (kind, place) switch
    {
        (QueueKind.Fifo, (null, null, null)) => Prefix,
        (QueueKind.Simple, (null, null, null)) => SimplePrefix,
        (QueueKind.Priority, ({ } priority, null, null)) => $"{Prefix}{(priority >= 0 ? '1' : '0')}{priority:X8}",
        (QueueKind.Delay, (null, { } due, null)) => $"{Prefix}{Fence}{due.ToUnixTimeMilliseconds():X8}{Fence}",
        (QueueKind.Identified, (null, null, { } id)) => $"{Prefix}{Fence}{id.Replace('/', '_').Replace(Fence, '_')}{Fence}",
        _ => throw new ArgumentException(
            OneLine($"{Shorten(place.ToString())} is not valid for a queue of kind {kind}. Set only Priority for a Priority queue, "
                + "only DueAt for a Delay queue, only Id for an Identified queue, and nothing for other kinds."),
            nameof(place)),
    };

    public static string WithoutSequence(string name) => name[..^SequenceDigits];

    public static long SequenceOf(string name) => long.Parse(name.AsSpan(^SequenceDigits), CultureInfo.InvariantCulture);

    /// <summary>Whether a name has the prefix and the sequence number that a kind of queue uses, whatever is between them.</summary>
    public static bool IsItem(QueueKind kind, string name)
    {
        string prefix = kind == QueueKind.Simple ? SimplePrefix : Prefix;
        return name.StartsWith(prefix, StringComparison.Ordinal) && name.Length >= prefix.Length + SequenceDigits
            && !name.AsSpan(^SequenceDigits).ContainsAnyExceptInRange('0', '9');
    }

    /// <summary>Whether a name is that of an item, but was written for another kind of queue.</summary>
    public static bool IsOfOtherKind(QueueKind kind, string name) =>
        !Fits(kind, name) && (IsItem(QueueKind.Fifo, name) || IsItem(QueueKind.Simple, name));

    /// <summary>Returns an item's due time, which is zero if it has none, or null if the name does not fit this kind of queue.</summary>
    public static long? DueAtOf(QueueKind kind, string name) => !Fits(kind, name) ? null : kind == QueueKind.Delay ? DueAt(PlaceOf(name)) ?? 0 : 0;

    /// <summary>Compares two items by delivery order.</summary>
    public static int Compare(QueueKind kind, (string Name, long DueAt) x, (string Name, long DueAt) y)
    {
        int order = x.DueAt.CompareTo(y.DueAt);
        if (order == 0 && kind != QueueKind.Priority)
            order = x.Name.AsSpan(^SequenceDigits).SequenceCompareTo(y.Name.AsSpan(^SequenceDigits));
        return order != 0 ? order : string.CompareOrdinal(x.Name, y.Name);
    }

    private static bool Fits(QueueKind kind, string name) => IsItem(kind, name) && (kind == QueueKind.Simple || Fits(kind, PlaceOf(name)));

    private static bool Fits(QueueKind kind, ReadOnlySpan<char> place) => kind switch
    {
        // Curator requeues an item without its priority or due time. It is then due immediately.
        _ when place.IsEmpty => true,

        // Ignoring a priority only changes the order. Ignoring a due time would deliver an item early, and an ID can look like one.
        QueueKind.Priority or QueueKind.Fifo => place is ['0' or '1', .. { Length: 8 } priority] && !priority.ContainsAnyExcept(HexDigits),
        QueueKind.Delay => DueAt(place) is not null,
        QueueKind.Identified => place is [Fence, .., Fence],
        _ => false,
    };

    /// <summary>Returns the priority, due time or ID in a name, without the sign of a sequence number that has overflowed.</summary>
    private static ReadOnlySpan<char> PlaceOf(string name) => name.AsSpan()[Prefix.Length..^SequenceDigits].TrimEnd('-');

    private static long? DueAt(ReadOnlySpan<char> place) =>
        place is [Fence, .. { Length: >= 8 and <= 16 } digits, Fence] && !digits.ContainsAnyExcept(HexDigits)
            ? long.Parse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture)
            : null;
}
