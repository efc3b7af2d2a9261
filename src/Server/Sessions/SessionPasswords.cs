using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Coordination.Server.Sessions;

/// <summary>
/// Computes session passwords. With a secret, a password is a keyed hash of the session id and cannot be forged. Without one, it is
/// Apache's password, which anyone can compute but which lets sessions move between Apache servers and this one.
/// </summary>
internal sealed class SessionPasswords
{
    /// <summary>
    /// The timestamp in <see cref="KeyedFrom"/> on a server that has always had the secret: the start of 2020, in Unix milliseconds.
    /// Session ids from this server embed the wall clock, which is later, so those sessions need the secret-based password. Ids from Apache
    /// embed the machine's uptime, which is earlier, so those sessions may still use Apache's password.
    /// </summary>
    public const long AlwaysKeyedMilliseconds = 1_577_836_800_000;

    /// <summary>Passwords as Apache's servers compute them.</summary>
    public static readonly SessionPasswords ApacheCompatible = new();

    /// <summary>A prefix that separates these hashes from other uses of the same secret.</summary>
    private static readonly byte[] Purpose = "session password\0"u8.ToArray();

    private const long WithoutServer = (1L << 56) - 1;

    private readonly byte[]? _secret;

    /// <param name="keyedFrom">
    /// The id of the first session opened with the secret, or 0 if no session predates the secret. Older sessions may also use the
    /// Apache-style password that their clients received.
    /// </param>
    public SessionPasswords(byte[] secret, long keyedFrom)
    {
        _secret = secret;
        KeyedFrom = keyedFrom;
    }

    private SessionPasswords()
    {
    }

    /// <summary>The id of the first session opened with the secret, or 0 without a secret. Later sessions must have higher ids.</summary>
    public long KeyedFrom { get; }

    /// <summary>Whether other servers open sessions with the same secret.</summary>
    public bool AreShared { get; init; }

    /// <summary>Whether the passwords of new sessions depend on a secret.</summary>
    public bool AreKeyed => _secret is not null;

    public byte[] For(long sessionId)
    {
        if (_secret is null)
            return SessionPassword.For(sessionId);

        var password = new byte[SessionPassword.Size];
        WriteKeyed(sessionId, password);
        return password;
    }

    /// <summary>Whether a password is correct, compared in constant time. Session 0 has no valid password.</summary>
    public bool Matches(long sessionId, ReadOnlySpan<byte> password)
    {
        if (_secret is null)
            return SessionPassword.Matches(sessionId, password);

        Span<byte> expected = stackalloc byte[SessionPassword.Size];
        WriteKeyed(sessionId, expected);
        if (sessionId != 0 && CryptographicOperations.FixedTimeEquals(expected, password))
            return true;

        return KeyedFrom != 0 && IsOlder(sessionId) && SessionPassword.Matches(sessionId, password);
    }

    /// <summary>
    /// Whether a session was opened before the secret was configured. If several servers share the secret, or this one has always had it,
    /// the timestamp in the session id decides. Otherwise, a session predates the secret if another server assigned its id, or if its id is
    /// below <see cref="KeyedFrom"/>.
    /// </summary>
    private bool IsOlder(long sessionId) => AreShared || (KeyedFrom & WithoutServer) == SessionIds.First(0, AlwaysKeyedMilliseconds)
        ? (sessionId & WithoutServer) < (KeyedFrom & WithoutServer)
        : sessionId >> 56 != KeyedFrom >> 56 || sessionId < KeyedFrom;

    private void WriteKeyed(long sessionId, Span<byte> target)
    {
        Span<byte> message = stackalloc byte[Purpose.Length + sizeof(long)];
        Purpose.CopyTo(message);
        BinaryPrimitives.WriteInt64BigEndian(message[Purpose.Length..], sessionId);
        Span<byte> hash = stackalloc byte[HMACSHA256.HashSizeInBytes];
        HMACSHA256.HashData(_secret, message, hash);
        hash[..target.Length].CopyTo(target);
    }
}
