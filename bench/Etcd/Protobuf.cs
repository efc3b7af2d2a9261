using System.Text;

namespace Coordination.Bench.Etcd;

/// <summary>Encodes and decodes the two field types that the measured etcd messages use: integers and byte strings.</summary>
internal static class Protobuf
{
    private const int LengthDelimited = 2;

    public static byte[] Field(int number, long value) => [(byte)(number << 3), .. Varint(value)];

    public static byte[] Field(int number, byte[] value) => [(byte)((number << 3) | LengthDelimited), .. Varint(value.Length), .. value];

    public static byte[] Field(int number, string value) => Field(number, Encoding.UTF8.GetBytes(value));

    /// <summary>Returns the first field that has the given field number, or zero and an empty array if there is none.</summary>
    public static (long Value, byte[] Bytes) Read(byte[] message, int number)
    {
        using var reader = new BinaryReader(new MemoryStream(message));
        while (reader.BaseStream.Position < message.Length)
        {
            (int tag, long value) = (reader.Read7BitEncodedInt(), reader.Read7BitEncodedInt64());
            byte[] bytes = (tag & 7) == LengthDelimited ? reader.ReadBytes((int)value) : [];
            if (tag >> 3 == number)
                return (value, bytes);
        }

        return (0, []);
    }

    private static byte[] Varint(long value) => value < 0x80 ? [(byte)value] : [(byte)(value | 0x80), .. Varint(value >> 7)];
}
