using System.Buffers.Binary;
using System.Security.Cryptography;
using Coordination.Protocol;
using Coordination.Server.Operations;

namespace Coordination.Server.Network;

/// <summary>
/// Runs SASL DIGEST-MD5 between members in Apache's packets: an 8-byte magic number, a 4-byte status, and a length-prefixed token. Error
/// messages never include a user name, because a configuration mistake can put a password there.
/// </summary>
/// <param name="passwords">The users that this member accepts.</param>
/// <param name="own">The credential for outgoing connections, or null if they do not authenticate.</param>
/// <param name="isRequired">Whether incoming connections must authenticate.</param>
internal sealed class PeerSasl(Dictionary<string, string> passwords, (string User, string Password)? own, bool isRequired)
{
    private const long Magic = 0x5F24_3501_3501_EDCC;
    private const byte FirstMagicByte = (byte)(Magic >> 56);
    private const int StatusOffset = 8;
    private const int LengthOffset = 12;
    private const int HeaderSize = 16;
    private const int MaxToken = 4096;

    private readonly SaslUsers _users = new(passwords, RandomNumberGenerator.GetBytes(32));

    private enum Status
    {
        Error = -1,
        InProgress = 0,
        Success = 1,
    }

    public bool IsRequired => isRequired;

    /// <summary>Authenticates an incoming connection. A wrong credential is rejected even while SASL is optional.</summary>
    public async Task AcceptAsync(PeerStream stream, CancellationToken cancellationToken)
    {
        // The first byte shows whether the peer uses SASL: quorum packets and election messages start with a zero instead.
        if (!await stream.FillToAsync(1, cancellationToken) || stream.Buffered[0] != FirstMagicByte)
        {
            if (isRequired)
                throw new PeerAuthenticationException("the peer did not authenticate. Set quorum.auth.learnerRequireSasl=true on that peer");
            return;
        }

        DigestExchange exchange = new(_users, NewNonce(), DigestInitiator.QuorumUri);
        SaslStep step;
        do
        {
            step = exchange.Take((await ReadAsync(stream, cancellationToken)).Token);
            Status status = !step.Accepted ? Status.Error : step.User is null ? Status.InProgress : Status.Success;
            await WriteAsync(stream, status, step.Reply ?? [], cancellationToken);
        }
        while (step is { Accepted: true, User: null });

        if (!step.Accepted)
            throw new PeerAuthenticationException("the peer's SASL user is unknown, its password is wrong, or it does not use DIGEST-MD5");
    }

    /// <summary>Authenticates an outgoing connection, if configured, and checks that the peer knows the password too.</summary>
    public async Task LogInAsync(PeerStream stream, CancellationToken cancellationToken)
    {
        if (own is not { } credential)
            return;

        DigestInitiator digest = new(credential.User, credential.Password, DigestInitiator.QuorumUri, NewNonce());
        await WriteAsync(stream, Status.InProgress, [], cancellationToken);
        (Status status, byte[] token) = await ReadAsync(stream, cancellationToken);
        if (status != Status.InProgress || digest.Respond(token) is not { } response)
            throw new PeerAuthenticationException("the peer does not offer SASL DIGEST-MD5");

        await WriteAsync(stream, Status.InProgress, response, cancellationToken);
        (status, token) = await ReadAsync(stream, cancellationToken);
        if (status != Status.Success)
            throw new PeerAuthenticationException("the peer rejected this member's SASL user or password. Compare their JAAS files");
        if (!digest.Verify(token))
            throw new PeerAuthenticationException("the peer did not prove that it knows the SASL password");
    }

    private static string NewNonce() => Convert.ToBase64String(RandomNumberGenerator.GetBytes(30));

    private static ValueTask WriteAsync(PeerStream stream, Status status, byte[] token, CancellationToken cancellationToken)
    {
        var packet = new byte[HeaderSize + token.Length];
        BinaryPrimitives.WriteInt64BigEndian(packet, Magic);
        BinaryPrimitives.WriteInt32BigEndian(packet.AsSpan(StatusOffset), (int)status);
        BinaryPrimitives.WriteInt32BigEndian(packet.AsSpan(LengthOffset), token.Length);
        token.CopyTo(packet, HeaderSize);
        return stream.WriteAsync(packet, cancellationToken);
    }

    private static async Task<(Status Status, byte[] Token)> ReadAsync(PeerStream stream, CancellationToken cancellationToken)
    {
        await FillAsync(stream, HeaderSize, cancellationToken);
        if (BinaryPrimitives.ReadInt64BigEndian(stream.Buffered) != Magic)
            throw new PeerAuthenticationException("the peer did not send a SASL packet. Check that it has quorum.auth.enableSasl set");

        // Java writes a null token with the length -1.
        int length = Math.Max(0, BinaryPrimitives.ReadInt32BigEndian(stream.Buffered[LengthOffset..]));
        if (length > MaxToken)
            throw new PeerAuthenticationException(Invariant($"the peer's SASL token has {length} bytes; the limit is {MaxToken}"));

        await FillAsync(stream, HeaderSize + length, cancellationToken);
        var status = (Status)BinaryPrimitives.ReadInt32BigEndian(stream.Buffered[StatusOffset..]);
        byte[] token = stream.Buffered.Slice(HeaderSize, length).ToArray();
        stream.Consume(HeaderSize + length);
        return (status, token);
    }

    private static async Task FillAsync(PeerStream stream, int count, CancellationToken cancellationToken)
    {
        const string Closed = "the peer closed the connection during SASL. Check its log, and that it has quorum.auth.enableSasl set";
        bool isFilled;
        try
        {
            isFilled = await stream.FillToAsync(count, cancellationToken);
        }
        catch (IOException e)
        {
            throw new PeerAuthenticationException(Closed, e);
        }

        if (!isFilled)
            throw new PeerAuthenticationException(Closed);
    }
}
