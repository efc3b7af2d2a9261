using System.Buffers.Binary;
using System.Text;
using Coordination.Protocol;

namespace Coordination.Compatibility.Tests.Differential;

/// <summary>A request that is sent byte for byte to both Apache and Coordination.</summary>
/// <param name="Name">The unique name by which an <see cref="AcceptedDifference"/> refers to the request.</param>
/// <param name="Operation">The operation code, which may be invalid.</param>
/// <param name="Body">The bytes after the header, which may be malformed.</param>
internal sealed record DifferentialRequest(string Name, int Operation, byte[] Body)
{
    public static DifferentialRequest Of(string name, OpCode operation, params object?[] parts) => new(name, (int)operation, Bytes(parts));

    public static DifferentialRequest Create(
        string name, string path, CreateMode mode = CreateMode.Persistent, object? acl = null, OpCode operation = OpCode.Create) =>
        Of(name, operation, path, "d"u8.ToArray(), acl ?? Access("world", "anyone"), (int)mode);

    /// <summary>An ACL with one entry.</summary>
    public static byte[][] Access(string scheme, string id, int permissions = 31) => [Bytes(1, permissions, scheme, id)];

    /// <summary>
    /// Encodes strings, buffers, numbers and booleans as jute, and null as length -1. A nested byte array is copied unchanged.
    /// </summary>
    public static byte[] Bytes(params object?[] parts)
    {
        List<byte> bytes = [];
        foreach (object? part in parts)
        {
            switch (part)
            {
                case null:
                    Number(bytes, -1);
                    break;
                case string text:
                    Number(bytes, Encoding.UTF8.GetByteCount(text));
                    bytes.AddRange(Encoding.UTF8.GetBytes(text));
                    break;
                case byte[] buffer:
                    Number(bytes, buffer.Length);
                    bytes.AddRange(buffer);
                    break;
                case byte[][] raw:
                    bytes.AddRange(raw.SelectMany(static piece => piece));
                    break;
                case bool flag:
                    bytes.Add(flag ? (byte)1 : (byte)0);
                    break;
                case long wide:
                    byte[] eight = new byte[sizeof(long)];
                    BinaryPrimitives.WriteInt64BigEndian(eight, wide);
                    bytes.AddRange(eight);
                    break;
                default:
                    Number(bytes, (int)part);
                    break;
            }
        }

        return [.. bytes];
    }

    public byte[] Frame(int xid) => Bytes([Bytes(xid, Operation).Concat(Body).ToArray()]);

    private static void Number(List<byte> bytes, int value)
    {
        byte[] four = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(four, value);
        bytes.AddRange(four);
    }
}
