using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Coordination.Server.Sessions;

/// <summary>
/// Computes a session's password from its id exactly as Apache does (java.util.Random), so that every server of a mixed ensemble accepts
/// it. The password is not secret: it prevents accidental use of another session, but not an attack.
/// </summary>
internal static class SessionPassword
{
    /// <summary>The password size in bytes. C clients support no other length.</summary>
    public const int Size = 16;

    private const long Salt = 0xB3415C00L;
    private const long Multiplier = 0x5DEECE66DL;
    private const long Mask = (1L << 48) - 1;

    public static byte[] For(long sessionId)
    {
        var password = new byte[Size];
        Write(sessionId, password);
        return password;
    }

    /// <summary>Whether a password is correct for the session. Session 0 has no valid password.</summary>
    public static bool Matches(long sessionId, ReadOnlySpan<byte> password)
    {
        Span<byte> expected = stackalloc byte[Size];
        Write(sessionId, expected);
        return sessionId != 0 && CryptographicOperations.FixedTimeEquals(expected, password);
    }

    private static void Write(long sessionId, Span<byte> target)
    {
        long seed = ((sessionId ^ Salt) ^ Multiplier) & Mask;
        for (int i = 0; i < Size; i += sizeof(uint))
        {
            seed = unchecked((seed * Multiplier) + 0xB) & Mask;
            BinaryPrimitives.WriteUInt32LittleEndian(target[i..], (uint)(seed >> 16));
        }
    }
}
