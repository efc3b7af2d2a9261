using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Coordination.Server.Operations;

/// <summary>The DIGEST-MD5 mechanism, with the users that it accepts.</summary>
/// <param name="passwords">Passwords by user name.</param>
/// <param name="seed">Secret random bytes that differ at every start.</param>
internal sealed class SaslUsers(IEnumerable<KeyValuePair<string, string>> passwords, byte[] seed) : ISaslMechanism
{
    private readonly Dictionary<string, string> _passwords = new(passwords, StringComparer.Ordinal);

    /// <summary>Starts an exchange. Each connection gets its own nonce, so a recorded response cannot be replayed.</summary>
    public SaslExchange Begin(long connection)
    {
        Span<byte> number = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(number, connection);
        return new DigestExchange(this, Convert.ToBase64String(HMACSHA256.HashData(seed, number)));
    }

    /// <summary>
    /// Returns a user's password, or null for an unknown user. The caller must take the same time in both cases, so that an attacker cannot
    /// tell which users exist.
    /// </summary>
    public string? PasswordOf(string user) => _passwords.GetValueOrDefault(user);
}
