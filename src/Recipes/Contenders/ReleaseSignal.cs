using System.Text;

namespace Coordination.Recipes;

/// <summary>The text in a holder's data that asks it to release, as in Curator's revocation.</summary>
internal static class ReleaseSignal
{
    private const string Text = "__REVOKE__";

    public static readonly ReadOnlyMemory<byte> Bytes = Encoding.UTF8.GetBytes(Text);

    /// <summary>Returns a request that keeps the holder's data.</summary>
    public static ReadOnlyMemory<byte> Before(ReadOnlyMemory<byte> data) =>
        data.Span.StartsWith(Bytes.Span) ? data : (byte[])[.. Bytes.Span, (byte)' ', .. data.Span];

    /// <summary>Returns a holder's own data, which is empty if a request has replaced it.</summary>
    public static string RemoveFrom(string data) =>
        data.StartsWith(Text, StringComparison.Ordinal) ? data[Math.Min(data.Length, Text.Length + 1)..] : data;
}
