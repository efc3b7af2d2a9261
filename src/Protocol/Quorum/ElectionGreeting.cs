using System.Buffers.Binary;
using System.Text;

namespace Coordination.Protocol;

/// <summary>The first message on an election connection, sent by the server that opens it. It has no response.</summary>
/// <param name="ProtocolVersion">
/// <see cref="OneAddress"/> or <see cref="SeveralAddresses"/>, or <see langword="null"/> for servers older than 3.5, which send only their
/// ID.
/// </param>
/// <param name="ServerId">The ID of the sender. Old observers send <see cref="AnonymousObserver"/>.</param>
/// <param name="Addresses">The sender's election addresses. The receiver cannot connect to a wildcard address.</param>
internal readonly record struct ElectionGreeting(long? ProtocolVersion, long ServerId, IReadOnlyList<HostPort> Addresses)
{
    /// <summary>The protocol version that ZooKeeper 3.5 and later support.</summary>
    public const long OneAddress = -65536;

    /// <summary>The protocol version added in ZooKeeper 3.6. Apache servers use it only with <c>multiAddress.enabled</c>.</summary>
    public const long SeveralAddresses = -65535;

    /// <summary>The placeholder ID of an observer that has no ID of its own.</summary>
    public const long AnonymousObserver = long.MaxValue;

    private const int MaxText = 2048;
    private const int IdOffset = 8;
    private const int LengthOffset = 16;
    private const int TextOffset = 20;

    /// <summary>Tries to read a greeting from the start of a buffer.</summary>
    /// <param name="bytes">The bytes received so far.</param>
    /// <param name="greeting">When this method returns, the greeting, if it is complete.</param>
    /// <param name="length">When this method returns, the number of bytes that were read from the buffer.</param>
    /// <returns><see langword="true"/> if a greeting was read; <see langword="false"/> if more data is needed.</returns>
    /// <exception cref="JuteFormatException">The bytes cannot be the start of a valid greeting.</exception>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out ElectionGreeting greeting, out int length)
    {
        greeting = default;
        length = 0;
        if (bytes.Length < IdOffset)
            return false;

        long version = BinaryPrimitives.ReadInt64BigEndian(bytes);
        if (version >= 0)
        {
            greeting = new(null, version, []);
            length = IdOffset;
            return true;
        }

        if (version is not (OneAddress or SeveralAddresses))
            throw Invalid(0, Invariant($"election protocol version {version} is not supported"));
        if (bytes.Length < TextOffset)
            return false;

        int text = BinaryPrimitives.ReadInt32BigEndian(bytes[LengthOffset..]);
        if (text is <= 0 or > MaxText)
            throw new JuteFormatException(
                JuteError.Oversized, LengthOffset,
                Invariant($"At byte {LengthOffset}: the address list must have 1 to {MaxText} bytes, but has {text}."));
        if (bytes.Length - TextOffset < text)
            return false;

        length = TextOffset + text;
        long id = BinaryPrimitives.ReadInt64BigEndian(bytes[IdOffset..]);
        greeting = new(version, id, ReadAddresses(bytes[TextOffset..length]));
        return true;
    }

    /// <summary>Writes the greeting. Send it in a single network write, because Apache ZooKeeper expects to read it in one piece.</summary>
    /// <param name="writer">The writer to append to.</param>
    public void Write(ref JuteWriter writer)
    {
        if (ProtocolVersion is { } version)
            writer.WriteInt64(version);
        writer.WriteInt64(ServerId);
        if (ProtocolVersion is not null)
            writer.WriteString(string.Join('|', Addresses));
    }

    private static HostPort[] ReadAddresses(ReadOnlySpan<byte> text)
    {
        string[] parts = Encoding.UTF8.GetString(text).Split('|');
        var addresses = new HostPort[parts.Length];
        for (int i = 0; i < parts.Length; i++)
        {
            if (!HostPort.TryParse(parts[i], out addresses[i]))
                throw Invalid(TextOffset, $"'{parts[i]}' is not a valid address");
        }

        return addresses;
    }

    private static JuteFormatException Invalid(int offset, string detail) =>
        new(JuteError.InvalidValue, offset, Invariant($"At byte {offset}: {detail}."));
}
