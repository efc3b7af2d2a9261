using System.Buffers.Binary;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Coordination.Client;

namespace Coordination.Recipes;

internal abstract class ValueFormat
{
    /// <summary>Whether data is a whole number in decimal digits, with any sign and surrounding white space.</summary>
    public static bool IsDigits(ReadOnlySpan<byte> data) =>
        data.Trim(" \t\r\n"u8).TrimStart("+-"u8) is [_, ..] digits && !digits.ContainsAnyExceptInRange((byte)'0', (byte)'9');

    /// <summary>
    /// Whether readers trust this data only above version 0, so that a new znode needs a second write. An empty znode at version 0 can be
    /// a mere parent.
    /// </summary>
    public virtual bool IsAmbiguousAtVersionZero(ReadOnlySpan<byte> data) => data.IsEmpty;

    protected static UnreadableValueException NumberIsText(Znode znode, string option) => new(
        znode.Path, $"it is a number in text form, but a counter is binary. Set it again with SetAsync, or with 'coordination set {option}'");
}

internal abstract class ValueFormat<T> : ValueFormat
{
    public abstract ReadOnlyMemory<byte> Write(T value);

    /// <summary>Deserializes the data of a znode.</summary>
    /// <param name="seed">
    /// The value to return for an empty znode, in formats that never write empty data. Other clients create the znode first and write its
    /// value later.
    /// </param>
    /// <exception cref="UnreadableValueException">The data is not in this format.</exception>
    public abstract T Read(Znode znode, T seed);
}

internal sealed class BytesFormat : ValueFormat<ReadOnlyMemory<byte>>
{
    public override ReadOnlyMemory<byte> Write(ReadOnlyMemory<byte> value) => value;

    public override ReadOnlyMemory<byte> Read(Znode znode, ReadOnlyMemory<byte> seed) => znode.Data;
}

internal sealed class TextFormat : ValueFormat<string>
{
    public override ReadOnlyMemory<byte> Write(string value) => Encoding.UTF8.GetBytes(value);

    public override string Read(Znode znode, string seed) => Encoding.UTF8.GetString(znode.Data.Span);
}

internal sealed class JsonFormat<T>(JsonTypeInfo<T> type) : ValueFormat<T>
{
    public override ReadOnlyMemory<byte> Write(T value) => JsonSerializer.SerializeToUtf8Bytes(value, type);

    public override T Read(Znode znode, T seed)
    {
        if (znode.Data.IsEmpty)
            return seed;

        try
        {
            return JsonSerializer.Deserialize(znode.Data.Span, type)!;
        }
        catch (Exception e)
        {
            // The application's constructors, setters and converters can reject a value with any exception type.
            throw new UnreadableValueException(znode.Path, $"it is not valid JSON for the type {typeof(T).Name}", e);
        }
    }
}

/// <summary>
/// A 4-byte big-endian integer, as in Curator's <c>SharedCount</c> and <c>DistributedAtomicInteger</c>, and in kazoo's <c>Counter</c> with
/// <c>support_curator</c>.
/// </summary>
internal sealed class Int32Format : ValueFormat<int>
{
    public override ReadOnlyMemory<byte> Write(int value)
    {
        byte[] data = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(data, value);
        return data;
    }

    // A healthy counter spells four digits from 808,464,432 on, so those count as text only in a znode that was created with them.
    public override bool IsAmbiguousAtVersionZero(ReadOnlySpan<byte> data) => IsDigits(data);

    public override int Read(Znode znode, int seed) => znode.Data.Length switch
    {
        0 => seed,
        int length when IsDigits(znode.Data.Span) && (length != sizeof(int) || znode.Stat.Version == 0) => throw NumberIsText(znode, "--int32"),
        sizeof(int) => BinaryPrimitives.ReadInt32BigEndian(znode.Data.Span),
        int length => throw new UnreadableValueException(znode.Path, Invariant($"expected a 4-byte integer but found {length} bytes")),
    };
}

/// <summary>Eight bytes, big endian: Curator's <c>DistributedAtomicLong</c>.</summary>
internal sealed class Int64Format : ValueFormat<long>
{
    public override ReadOnlyMemory<byte> Write(long value)
    {
        byte[] data = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(data, value);
        return data;
    }

    public override long Read(Znode znode, long seed) => znode.Data.Length switch
    {
        0 => seed,

        // No counter gets here by counting: eight such bytes are a number above 6 * 10^17.
        _ when IsDigits(znode.Data.Span) => throw NumberIsText(znode, "--int64"),
        sizeof(long) => BinaryPrimitives.ReadInt64BigEndian(znode.Data.Span),
        int length => throw new UnreadableValueException(znode.Path, Invariant($"expected an 8-byte integer but found {length} bytes")),
    };
}
