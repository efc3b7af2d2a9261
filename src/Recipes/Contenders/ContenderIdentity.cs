using System.Diagnostics;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;

namespace Coordination.Recipes;

/// <summary>
/// The owner's identity in a contender's data. A traced acquisition appends a space and its W3C <c>traceparent</c>, so that a waiter's
/// trace can link to the holder's. Other clients treat the data as diagnostic text.
/// </summary>
/// <param name="text">The identity from the options, or by default the host and process.</param>
/// <param name="traced">False if nothing may be appended, as for the ID of an election participant.</param>
internal sealed class ContenderIdentity(string text, bool traced = true)
{
    private const string MarkPrefix = "_c_";
    private const string ApplicationPrefix = " application=";

    private readonly byte[] _plain = Encoding.UTF8.GetBytes(text);

    /// <summary>Whether a contender may append its work. An identity that the application chose is left as it is.</summary>
    public bool NamesWork { get; init; }

    /// <summary>
    /// Returns the identity as znode data, with the trace context if traced. Never null, because Java clients fail on null data.
    /// </summary>
    public ReadOnlyMemory<byte> Data(Activity? activity, WorkMarker? work = null, TimeSpan timeout = default, TimeSpan? maximumHoldTime = null)
    {
        string? traceParent = traced && activity is { IdFormat: ActivityIdFormat.W3C, Recorded: true } ? activity.Id : null;
        WorkMarker? marker = NamesWork ? work : null;
        if (traceParent is null && marker is null)
            return _plain;

        var words = new DefaultInterpolatedStringHandler(0, 0, CultureInfo.InvariantCulture, stackalloc char[256]);
        words.AppendLiteral(text);
        if (traceParent is not null)
        {
            words.AppendLiteral(" ");
            words.AppendLiteral(traceParent);
        }

        if (marker is not null)
        {
            words.AppendLiteral(" ");
            marker.WriteTo(ref words, timeout, maximumHoldTime);
        }

        byte[] data = new byte[Encoding.UTF8.GetByteCount(words.Text)];
        Encoding.UTF8.GetBytes(words.Text, data);
        words.Clear();
        return data;
    }

    /// <summary>Appends the name of the owner's application to an identity. The name is escaped, so that it has no spaces.</summary>
    public static string WithApplication(string identity, string? application) =>
        string.IsNullOrEmpty(application) ? identity : identity + ApplicationPrefix + Uri.EscapeDataString(application);

    /// <summary>Appends a unique marker, which identifies a contender that has no UUID in its name.</summary>
    /// <remarks>After a <see cref="WorkMarker"/>, it continues that word, because a reader ignores only one.</remarks>
    public static ReadOnlyMemory<byte> Mark(ReadOnlyMemory<byte> data)
    {
        char separator = WorkMarker.EndsData(data.Span) ? ';' : ' ';
        return (byte[])[.. data.Span, .. Encoding.UTF8.GetBytes($"{separator}{MarkPrefix}{Guid.NewGuid():D}")];
    }

    /// <summary>Returns the unique marker of data that <see cref="Mark"/> has returned.</summary>
    public static ReadOnlyMemory<byte> MarkOf(ReadOnlyMemory<byte> data) => data[(data.Span.LastIndexOfAny(" ;"u8) + 1)..];

    /// <summary>Parses a contender's data into the owner's identity and the <c>traceparent</c>, if there is one.</summary>
    public static (string Identity, string? TraceParent) Read(string text) => Read(text, out _);

    public static (string Identity, string? TraceParent) Read(string text, out string? application)
    {
        (string owner, string? traceParent) = SplitTrace(text);
        int space = owner.LastIndexOf(' ');
        bool isNamed = space >= 0 && owner.AsSpan(space).StartsWith(ApplicationPrefix, StringComparison.Ordinal)
            && EndsWithProcessId(owner.AsSpan(0, space));
        application = isNamed ? Uri.UnescapeDataString(owner[(space + ApplicationPrefix.Length)..]) : null;
        return (isNamed ? owner[..space] : owner, traceParent);
    }

    /// <summary>
    /// Whether an identity has the default <c>host/pid</c> format. An application name is appended only to such identities.
    /// </summary>
    private static bool EndsWithProcessId(ReadOnlySpan<char> identity)
    {
        int last = identity.LastIndexOfAnyExceptInRange('0', '9');
        return last >= 0 && last < identity.Length - 1 && identity[last] == '/';
    }

    private static (string Owner, string? TraceParent) SplitTrace(string text)
    {
        int mark = text.LastIndexOf(' ' + MarkPrefix, StringComparison.Ordinal);
        if (mark >= 0)
            text = text[..mark];
        int space = text.LastIndexOf(' ');
        string last = text[(space + 1)..];
        return space >= 0 && ActivityContext.TryParse(last, traceState: null, out _) ? (text[..space], last) : (text, null);
    }
}
