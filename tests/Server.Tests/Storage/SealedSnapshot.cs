using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using Coordination.Server.Storage;

namespace Coordination.Server.Tests.Storage;

/// <summary>Edits a snapshot and recomputes its checksums, as if the server that wrote it had a defect.</summary>
internal static class SealedSnapshot
{
    /// <summary>The length of the two checksums and the digest between them.</summary>
    public const int TrailerLength = (2 * SnapshotFileReader.SealLength) + 20;

    /// <summary>Replaces the only occurrence of a text with another one of the same length.</summary>
    public static void Replace(string path, string text, string replacement)
    {
        byte[] bytes = File.ReadAllBytes(path);
        byte[] wanted = Encoding.Latin1.GetBytes(text);
        int offset = bytes.AsSpan().IndexOf(wanted);
        Assert.True(offset >= 0 && offset == bytes.AsSpan().LastIndexOf(wanted), $"'{text}' must occur once in {path}.");
        Assert.Equal(text.Length, replacement.Length);
        Encoding.Latin1.GetBytes(replacement).CopyTo(bytes, offset);
        Reseal(bytes);
        File.WriteAllBytes(path, bytes);
    }

    public static void Reseal(byte[] snapshot)
    {
        foreach (int offset in (int[])[snapshot.Length - TrailerLength, snapshot.Length - SnapshotFileReader.SealLength])
            BinaryPrimitives.WriteInt64BigEndian(snapshot.AsSpan(offset), Adler32.HashToUInt32(snapshot.AsSpan(0, offset)));
    }
}
