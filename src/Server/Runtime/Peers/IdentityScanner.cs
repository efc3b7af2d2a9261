using System.Buffers.Binary;
using Coordination.Protocol;

namespace Coordination.Server.Runtime.Peers;

/// <summary>Finds the end of a forwarded request's list of auth identities as its bytes arrive, without storing them.</summary>
/// <param name="maxLength">The maximum length of a scheme or an id, in bytes.</param>
internal sealed class IdentityScanner(int count, int maxLength)
{
    private long _texts = 2L * count;
    private int _skip;

    public bool IsComplete => _texts == 0 && _skip == 0;

    /// <summary>Consumes the bytes that belong to the identities.</summary>
    /// <returns>The number of bytes consumed. An incomplete length prefix is not consumed.</returns>
    /// <exception cref="JuteFormatException">A length is invalid.</exception>
    public int Scan(ReadOnlySpan<byte> bytes)
    {
        int position = 0;
        while (true)
        {
            int skipped = Math.Min(_skip, bytes.Length - position);
            _skip -= skipped;
            position += skipped;
            if (_skip > 0 || _texts == 0 || bytes.Length - position < sizeof(int))
                return position;

            int length = BinaryPrimitives.ReadInt32BigEndian(bytes[position..]);
            if (length < -1 || length > maxLength)
                throw new JuteFormatException(JuteError.InvalidValue, position,
                    Invariant($"An identity is {length} bytes long; the limit is {maxLength}."));
            _skip = Math.Max(length, 0);
            position += sizeof(int);
            _texts--;
        }
    }
}
