using System.Buffers.Binary;
using System.Globalization;
using Coordination.Protocol;

namespace Coordination.Compatibility.Tests.Differential.Scripts;

/// <summary>One request of a script. Values that differ between servers or runs are represented by placeholders.</summary>
/// <param name="Operation">The operation code, which may be invalid.</param>
/// <param name="Parts">The record's fields: strings, buffers, numbers, booleans, null for length -1, a <see cref="SeenZxid"/>, or nested
/// arrays. A leading ~ in a string is the script's root znode, and a leading ! is its quota znode.</param>
internal sealed record ScriptRequest(OpCode Operation, params object?[] Parts)
{
    /// <summary>The xid, or null to use the connection's next xid.</summary>
    public int? Xid { get; init; }

    public Damage? Damage { get; init; }

    /// <summary>Whether the request is sent alone, followed by a ping that shows whether the connection is still open.</summary>
    public bool MayEndConnection { get; init; }

    /// <summary>Whether the bytes are sent as a frame without a request header.</summary>
    public bool IsBareFrame { get; init; }

    /// <summary>Returns the frame with the placeholders resolved for one server.</summary>
    public byte[] Frame(int xid, string root, Func<int, long> zxidOfAge)
    {
        byte[] body = DifferentialRequest.Bytes(Resolve(Parts, root, zxidOfAge));
        body = Damage?.Apply(body) ?? body;
        return DifferentialRequest.Bytes(IsBareFrame ? [body] : [DifferentialRequest.Bytes(Xid ?? xid, (int)Operation).Concat(body).ToArray()]);
    }

    /// <inheritdoc/>
    public override string ToString()
    {
        string xid = Xid is { } own ? $" xid {own}" : "";
        string bare = IsBareFrame ? "frame " : "";
        return $"{bare}{Operation}({Text(Parts)}){xid}{(Damage is { } damage ? $" {damage}" : "")}";
    }

    private static object?[] Resolve(object?[] parts, string root, Func<int, long> zxidOfAge) =>
    [
        .. parts.SelectMany(part => part switch
        {
            string text when text.StartsWith('~') => [string.Concat(root, text.AsSpan(1))],
            string text when text.StartsWith('!') => [string.Concat("/zookeeper/quota", root, text.AsSpan(1))],
            SeenZxid seen => [zxidOfAge(seen.Age)],
            object?[] more and not byte[][] => Resolve(more, root, zxidOfAge),
            _ => new[] { part },
        }),
    ];

    private static string Text(object?[] parts) => string.Join(", ", parts.Select(static part => part switch
    {
        null => "null",
        string text => $"\"{Printable(text)}\"",
        byte[] { Length: > 24 } buffer => $"{buffer.Length} bytes",
        byte[] buffer => $"[{Convert.ToHexStringLower(buffer)}]",
        object?[] more => $"({Text(more)})",
        _ => string.Create(CultureInfo.InvariantCulture, $"{part}"),
    }));

    private static string Printable(string text) =>
        string.Concat(text.Select(static c => c is < ' ' or > '~' ? $"\\u{(int)c:x4}" : $"{c}"));
}

/// <summary>
/// A placeholder for the zxid of an earlier transaction, where age 0 is the newest. Each server receives its own zxid for it.
/// </summary>
internal readonly record struct SeenZxid(int Age);

/// <summary>A corruption of a valid record. <paramref name="At"/> is its position in thousandths of the record's length.</summary>
internal readonly record struct Damage(DamageKind Kind, int At, int Value)
{
    public byte[] Apply(byte[] body)
    {
        int at = (int)((long)body.Length * At / 1000);
        switch (Kind)
        {
            case DamageKind.Cut:
                return body[..at];
            case DamageKind.Extend:
                return [.. body, .. DifferentialRequest.Bytes(Value)];
            default:
                byte[] changed = [.. body];
                if (at + sizeof(int) <= changed.Length)
                    BinaryPrimitives.WriteInt32BigEndian(changed.AsSpan(at), Value);
                return changed;
        }
    }

    /// <inheritdoc/>
    public override string ToString() => $"{Kind} at {At} with {Value}";
}

internal enum DamageKind
{
    /// <summary>The record is truncated.</summary>
    Cut,

    /// <summary>Four bytes are appended.</summary>
    Extend,

    /// <summary>Four bytes are overwritten.</summary>
    Overwrite,
}
