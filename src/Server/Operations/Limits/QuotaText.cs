using System.Buffers.Text;
using System.Globalization;
using System.Text;

namespace Coordination.Server.Operations;

/// <summary>
/// The limits or usage stored in a quota znode, such as <c>count=4,bytes=20</c>. Other keys follow an extra equals sign, as in
/// <c>count=4,bytes=20=;countHardLimit=8</c>, so that ZooKeeper before 3.5 ignores them. A missing key means -1 (no limit).
/// </summary>
internal struct QuotaText
{
    /// <summary>Longer quota text is ignored, because it is parsed on every write under the quota. Real text is far shorter.</summary>
    public const int MaxLength = 1024;

    private SortedDictionary<string, long>? _others;
    private long? _defaultCount;
    private long? _defaultBytes;

    public QuotaText()
    {
    }

    /// <summary>The number of znodes, including the root of the subtree.</summary>
    public long Count { get; set; } = -1;

    /// <summary>The total data size in bytes.</summary>
    public long Bytes { get; set; } = -1;

    /// <summary>The znode count above which creates are rejected.</summary>
    public long? CountHardLimit { get; set; }

    /// <summary>The data size in bytes above which writes are rejected.</summary>
    public long? ByteHardLimit { get; set; }

    /// <summary>
    /// Whether <c>app add</c> chose the limits. It repeats them in two keys of its own. Other tools keep unknown keys when they change a
    /// limit, and the quota is then no longer a default.
    /// </summary>
    public readonly bool IsDefault => this is { CountHardLimit: >= 0, ByteHardLimit: >= 0, Count: -1, Bytes: -1 }
        && _defaultCount == CountHardLimit && _defaultBytes == ByteHardLimit;

    public static QuotaText Default(long count, long bytes) =>
        new() { CountHardLimit = count, ByteHardLimit = bytes, _defaultCount = count, _defaultBytes = bytes };

    /// <summary>Parses quota text. Clients can write any text, so a malformed pair is ignored. Apache fails the write or exits.</summary>
    /// <param name="keepsOthers">Whether to keep the keys that the server does not interpret, which allocates.</param>
    public static QuotaText Read(ReadOnlySpan<byte> text, bool keepsOthers = true)
    {
        QuotaText read = new();
        if (text.Length > MaxLength)
            return read;

        while (!text.IsEmpty)
        {
            int end = text.IndexOfAny((byte)',', (byte)';');
            ReadOnlySpan<byte> pair = end < 0 ? text : text[..end];
            text = end < 0 ? [] : text[(end + 1)..];
            read.TakePair(pair, keepsOthers);
        }

        return read;
    }

    public readonly byte[] ToBytes()
    {
        if (_others is not null || (CountHardLimit ?? ByteHardLimit ?? _defaultCount ?? _defaultBytes) is not null)
            return Encoding.UTF8.GetBytes(ToLongText());

        Span<byte> text = stackalloc byte[64];
        "count="u8.CopyTo(text);
        int length = "count="u8.Length;
        Utf8Formatter.TryFormat(Count, text[length..], out int written);
        length += written;
        ",bytes="u8.CopyTo(text[length..]);
        length += ",bytes="u8.Length;
        Utf8Formatter.TryFormat(Bytes, text[length..], out written);
        return text[..(length + written)].ToArray();
    }

    private readonly string ToLongText()
    {
        SortedDictionary<string, long> others = _others is null ? new(StringComparer.Ordinal) : new(_others, StringComparer.Ordinal);
        if (CountHardLimit is { } count)
            others["countHardLimit"] = count;
        if (ByteHardLimit is { } bytes)
            others["byteHardLimit"] = bytes;
        if (_defaultCount is { } defaultCount)
            others["defaultCount"] = defaultCount;
        if (_defaultBytes is { } defaultBytes)
            others["defaultBytes"] = defaultBytes;

        StringBuilder text = new();
        text.Append(CultureInfo.InvariantCulture, $"count={Count},bytes={Bytes}=");
        foreach ((string key, long value) in others)
            text.Append(CultureInfo.InvariantCulture, $";{key}={value}");
        return text.ToString();
    }

    private void TakePair(ReadOnlySpan<byte> pair, bool keepsOthers)
    {
        int equals = pair.IndexOf((byte)'=');
        if (equals <= 0)
            return;

        ReadOnlySpan<byte> key = pair[..equals];
        ReadOnlySpan<byte> digits = pair[(equals + 1)..];
        int second = digits.IndexOf((byte)'=');
        if (second >= 0)
            digits = digits[..second];

        long value = -1;
        if (!digits.IsEmpty && !(Utf8Parser.TryParse(digits, out value, out int read) && read == digits.Length))
            return;

        if (key.SequenceEqual("count"u8))
            Count = value;
        else if (key.SequenceEqual("bytes"u8))
            Bytes = value;
        else if (key.SequenceEqual("countHardLimit"u8))
            CountHardLimit = value;
        else if (key.SequenceEqual("byteHardLimit"u8))
            ByteHardLimit = value;
        else if (key.SequenceEqual("defaultCount"u8))
            _defaultCount = value;
        else if (key.SequenceEqual("defaultBytes"u8))
            _defaultBytes = value;
        else if (keepsOthers)
            (_others ??= new(StringComparer.Ordinal))[Encoding.UTF8.GetString(key)] = value;
    }
}
