using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;

namespace Coordination.Protocol;

/// <summary>
/// The two digests with which both sides of a DIGEST-MD5 exchange (RFC 2831, <c>qop=auth</c>) prove that they know the password.
/// </summary>
/// <param name="Initiator">The value of the <c>response</c> directive.</param>
/// <param name="Acceptor">The value of the <c>rspauth</c> directive.</param>
[SuppressMessage("Security", "CA5351:Do not use broken cryptographic algorithms", Justification = "RFC 2831 requires MD5.")]
internal readonly record struct DigestProofs(string Initiator, string Acceptor)
{
    /// <summary>The only supported quality of protection: authentication, without signing or encryption.</summary>
    public const string Quality = "auth";

    /// <summary>The nonce count. Every nonce is used once.</summary>
    public const string NonceCount = "00000001";

    /// <summary>
    /// Computes both proofs. <paramref name="user"/>, <paramref name="realm"/> and <paramref name="password"/> are text. The other values are
    /// as <see cref="DigestDirectives"/> returns them, with one character per byte.
    /// </summary>
    public static DigestProofs Compute(
        string user, string realm, string password, string nonce, string clientNonce, string digestUri, string? authorizationId)
    {
        byte[] login = MD5.HashData([.. BytesOf(user), (byte)':', .. BytesOf(realm), (byte)':', .. BytesOf(password)]);
        string rest = $":{nonce}:{clientNonce}" + (authorizationId is null ? "" : ":" + authorizationId);
        string key = Convert.ToHexStringLower(MD5.HashData([.. login, .. Encoding.Latin1.GetBytes(rest)]));
        string prefix = $"{key}:{nonce}:{NonceCount}:{clientNonce}:{Quality}:";
        return new DigestProofs(Hash(prefix + Hash("AUTHENTICATE:" + digestUri)), Hash(prefix + Hash(":" + digestUri)));
    }

    public static bool AreEqual(string expected, string received) =>
        CryptographicOperations.FixedTimeEquals(Encoding.Latin1.GetBytes(expected), Encoding.Latin1.GetBytes(received));

    private static string Hash(string bytes) => Convert.ToHexStringLower(MD5.HashData(Encoding.Latin1.GetBytes(bytes)));

    /// <summary>RFC 2831 hashes text as ISO 8859-1 if every character fits, and as UTF-8 otherwise.</summary>
    private static byte[] BytesOf(string text) =>
        (text.AsSpan().ContainsAnyExceptInRange('\0', '\u00ff') ? Encoding.UTF8 : Encoding.Latin1).GetBytes(text);
}
