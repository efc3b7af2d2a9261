using System.Security.Cryptography;
using System.Text;

namespace Coordination.Protocol;

/// <summary>
/// Computes identities for the <c>digest</c> scheme. The format is <c>user:base64(sha1(user:password))</c>, as in Apache ZooKeeper's
/// <c>DigestAuthenticationProvider</c>.
/// </summary>
internal static class DigestIdentity
{
    /// <summary>Computes the identity that appears in an ACL entry or on an authenticated connection.</summary>
    /// <param name="credentials">The UTF-8 bytes of <c>user:password</c>. If there is no colon, the whole value is the user name.</param>
    /// <returns>The identity. For example, <c>u:p</c> produces <c>u:Jq7wMyA/w2Vd5WIDAKdu4OIIFEQ=</c>.</returns>
    public static string Create(ReadOnlySpan<byte> credentials) => Create(credentials, HashAlgorithmName.SHA1);

    /// <summary>Computes the identity for a server whose <c>DigestAuthenticationProvider.digestAlg</c> is not the default, SHA-1.</summary>
    /// <param name="credentials">The UTF-8 bytes of <c>user:password</c>. If there is no colon, the whole value is the user name.</param>
    /// <param name="algorithm">The hash algorithm.</param>
    /// <returns>The user name, a colon, and the Base64-encoded hash of the credentials.</returns>
    public static string Create(ReadOnlySpan<byte> credentials, HashAlgorithmName algorithm)
    {
        // Apache decodes the bytes first and hashes that string's bytes, so invalid UTF-8 is hashed as U+FFFD.
        string text = JuteReader.TextOf(credentials);
        byte[] hash = CryptographicOperations.HashData(algorithm, Encoding.UTF8.GetBytes(text));
        int colon = text.IndexOf(':');
        ReadOnlySpan<char> user = colon < 0 ? text : text.AsSpan(0, colon);
        return $"{user}:{Convert.ToBase64String(hash)}";
    }

    /// <summary>Computes the identity for a user name and password.</summary>
    /// <param name="user">The user name. It must not contain a colon.</param>
    /// <param name="password">The password.</param>
    /// <returns>The identity.</returns>
    public static string Create(string user, string password) => Create(Encoding.UTF8.GetBytes($"{user}:{password}"));
}
