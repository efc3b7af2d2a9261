using System.Globalization;
using System.Runtime.CompilerServices;

namespace Coordination.Recipes;

/// <summary>
/// Names a contender's work at the end of its data, as in <c>_c_request=GET%20/orders/{id};timeout=5000;limit=60000</c>. The marker has no
/// spaces and starts with <c>_c_</c>, because earlier releases ignore exactly one such word.
/// </summary>
internal sealed class WorkMarker(LockWorkKind kind, string name)
{
    private const int MaxNameLength = 200;
    private const int MaxLabelLength = 280;
    private const string RequestPrefix = "_c_request=";
    private const string StreamPrefix = "_c_stream=";
    private const string HandlerPrefix = "_c_handler=";
    private const string JobPrefix = "_c_job=";
    private const string QueuePrefix = "_c_queue=";
    private const string TimeoutField = ";timeout=";
    private const string LimitField = ";limit=";

    private readonly string _text = PrefixOf(kind) + (kind == LockWorkKind.Handler ? EscapeLabel(name) : Escape(name));

    public LockWorkKind Kind => kind;

    /// <summary>Parses the last word of a contender's data, or returns null if it names no work.</summary>
    public static LockWork? Read(string data)
    {
        string word = data[(data.LastIndexOf(' ') + 1)..];
        foreach (LockWorkKind kind in Enum.GetValues<LockWorkKind>())
        {
            if (!word.StartsWith(PrefixOf(kind), StringComparison.Ordinal))
                continue;

            return new(kind, Uri.UnescapeDataString(ValueAfter(word, PrefixOf(kind))))
            {
                Timeout = DurationAfter(word, TimeoutField),
                MaximumHoldTime = DurationAfter(word, LimitField),
            };
        }

        return null;
    }

    /// <summary>Whether the last word of a contender's data is a marker.</summary>
    public static bool EndsData(ReadOnlySpan<byte> data)
    {
        ReadOnlySpan<byte> word = data[(data.LastIndexOf((byte)' ') + 1)..];
        return word.Length < data.Length && word.StartsWith("_c_"u8) && word.Contains((byte)'=');
    }

    /// <summary>Returns a request's data, changed to that of a stream.</summary>
    public static string AsStream(string data) => data.Replace(' ' + RequestPrefix, ' ' + StreamPrefix, StringComparison.Ordinal);

    /// <summary>Returns the value of a marker's field, which is empty if the field is missing.</summary>
    public static ReadOnlySpan<char> ValueAfter(string word, string field)
    {
        int start = word.IndexOf(field, StringComparison.Ordinal);
        ReadOnlySpan<char> rest = start < 0 ? [] : word.AsSpan(start + field.Length);
        return rest.IndexOf(';') is >= 0 and int end ? rest[..end] : rest;
    }

    /// <summary>Writes the marker. A request also records its limits, from which an observer can tell that it is overdue.</summary>
    public void WriteTo(ref DefaultInterpolatedStringHandler text, TimeSpan timeout, TimeSpan? maximumHoldTime)
    {
        text.AppendLiteral(_text);
        if (kind != LockWorkKind.Request)
            return;

        if (timeout != Timeout.InfiniteTimeSpan)
            WriteField(ref text, TimeoutField, timeout);
        if (maximumHoldTime is { } limit)
            WriteField(ref text, LimitField, limit);
    }

    private static string PrefixOf(LockWorkKind kind) => kind switch
    {
        LockWorkKind.Request => RequestPrefix,
        LockWorkKind.Stream => StreamPrefix,
        LockWorkKind.Handler => HandlerPrefix,
        LockWorkKind.QueueItem => QueuePrefix,
        _ => JobPrefix,
    };

    /// <summary>Percent-encodes a name, except the characters of a route template, which keeps the data short and readable.</summary>
    private static string Escape(string name) => Uri.EscapeDataString(name.AsSpan(0, Math.Min(name.Length, MaxNameLength)))
        .Replace("%2F", "/", StringComparison.Ordinal)
        .Replace("%7B", "{", StringComparison.Ordinal)
        .Replace("%7D", "}", StringComparison.Ordinal)
        .Replace("%3A", ":", StringComparison.Ordinal);

    /// <summary>Escaping can make a name nine times as long, and a label must stay small.</summary>
    private static string EscapeLabel(string name)
    {
        string escaped = Escape(name);
        return escaped.Length <= MaxLabelLength ? escaped : Escape(name[..(MaxLabelLength / 9)]);
    }

    private static void WriteField(ref DefaultInterpolatedStringHandler text, string field, TimeSpan duration)
    {
        text.AppendLiteral(field);
        text.AppendFormatted(duration.Ticks / TimeSpan.TicksPerMillisecond);
    }

    private static TimeSpan? DurationAfter(string word, string field) =>
        uint.TryParse(ValueAfter(word, field), NumberStyles.None, CultureInfo.InvariantCulture, out uint milliseconds)
            ? TimeSpan.FromMilliseconds(milliseconds)
            : null;
}
