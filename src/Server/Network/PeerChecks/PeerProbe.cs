using System.Buffers;
using System.Buffers.Binary;
using System.Net.Sockets;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Threading;

namespace Coordination.Server.Network.PeerChecks;

/// <summary>
/// The protocol of the peer check. A check opens a new connection with the same handshakes as a real one, and receives one packet: the
/// peer's id and, on the election port, its <see cref="SharedSettings"/>. It never replaces a connection that is in use.
/// </summary>
/// <param name="dial">Connects to an address in the way that an election would.</param>
internal sealed class PeerProbe(SharedSettings own, PeerSecurity security, Func<HostPort, CancellationToken, Task<Socket>> dial)
{
    /// <summary>The type of the request and of the response.</summary>
    public const QuorumPacketType PacketType = (QuorumPacketType)0x140;

    /// <summary>Replaces the protocol version in the election greeting. A server that does not know it only closes the connection.</summary>
    private const long GreetingVersion = -0x43484B31;

    private const int GreetingSize = 2 * sizeof(long);
    private const int MaxResponse = 16 << 10;
    private const int TimeoutSeconds = 5;

    public SharedSettings Own => own;

    /// <inheritdoc cref="PeerCheck.Process"/>
    public string? Process { get; init; }

    /// <summary>Writes a packet with the id at the same offset as in a learner's first packet, where <see cref="PeerSecurity"/> reads it.</summary>
    public static void WritePacket(IBufferWriter<byte> output, long server, string text = "")
    {
        byte[] bytes = Encoding.UTF8.GetBytes(text);
        JuteWriter writer = new(output);
        writer.WriteInt32((int)PacketType);
        writer.WriteInt64(QuorumPacketWriter.NoZxid.Value);
        writer.WriteInt32(sizeof(long) + bytes.Length);
        writer.WriteInt64(server);
        writer.WriteRaw(bytes);
        writer.WriteInt32(-1);
        writer.Flush();
    }

    /// <exception cref="IOException">The check failed. The message has the cause and advice.</exception>
    public Task<SharedSettings> CheckElectionPortAsync(QuorumMember peer, CancellationToken cancellationToken) =>
        CheckAsync(peer.Id, "election", peer.Addresses[0].Election, GreetAsync, cancellationToken);

    /// <exception cref="IOException">The check failed. The message has the cause and advice.</exception>
    public Task CheckQuorumPortAsync(QuorumMember peer, CancellationToken cancellationToken) =>
        CheckAsync(peer.Id, "quorum", peer.Addresses[0].Quorum, IdentifyAsync, cancellationToken);

    /// <inheritdoc cref="IElectionObserver.TryAnswerAsync"/>
    public async Task<bool> TryAnswerAsync(PeerStream stream, CancellationToken cancellationToken)
    {
        if (!await stream.FillToAsync(sizeof(long), cancellationToken) || BinaryPrimitives.ReadInt64BigEndian(stream.Buffered) != GreetingVersion)
            return false;
        if (!await stream.FillToAsync(GreetingSize, cancellationToken))
            return true;

        long server = BinaryPrimitives.ReadInt64BigEndian(stream.Buffered[sizeof(long)..]);
        stream.Consume(GreetingSize);
        await security.AuthenticateVoterAsync(stream, server, cancellationToken);
        await ReadAsync(stream, cancellationToken);
        await SendAsync(stream, $"{own.Format()}\n{SharedSettings.ProcessKey}={Process}", cancellationToken);
        return true;
    }

    private async Task GreetAsync(PeerStream stream, CancellationToken cancellationToken)
    {
        var greeting = new byte[GreetingSize];
        BinaryPrimitives.WriteInt64BigEndian(greeting, GreetingVersion);
        BinaryPrimitives.WriteInt64BigEndian(greeting.AsSpan(sizeof(long)), own.Server);
        await stream.WriteAsync(greeting, cancellationToken);
        await IdentifyAsync(stream, cancellationToken);
    }

    private async Task IdentifyAsync(PeerStream stream, CancellationToken cancellationToken)
    {
        await security.LogInAsync(stream, cancellationToken);
        await SendAsync(stream, "", cancellationToken);
    }

    private async Task<SharedSettings> CheckAsync(
        long server, string port, HostPort address, Func<PeerStream, CancellationToken, Task> ask, CancellationToken cancellationToken)
    {
        // A clock that a test controls can jump while a healthy peer is answering.
        using TimeLimit limit = new(TimeSpan.FromSeconds(TimeoutSeconds), TimeProvider.System, cancellationToken);
        string advice = "Check firewalls, and whether its own machine resolves its name to another address, such as 127.0.1.1";
        SharedSettings answer;
        try
        {
            using Socket socket = await dial(address, limit.Token);
            socket.NoDelay = true;
            advice = "Check its log";
            await using PeerStream stream = await security.OpenOutgoingAsync(socket, server, limit.Token);
            if (stream.IsEncrypted)
                advice = Invariant($"Check its log: it may have rejected the certificate of server {own.Server}");
            await ask(stream, limit.Token);
            answer = await ReadAsync(stream, limit.Token);
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            // TLS reports failures with many exception types, and none of them may end the checks.
            string cause = e switch
            {
                PeerAuthenticationException => e.Message,
                OperationCanceledException => $"no response within {TimeoutSeconds} s. Check that it is running, and the firewalls in between",
                _ => $"{e.GetBaseException().Message.TrimEnd('.')}. {advice}",
            };
            throw new IOException($"A new connection to its {port} port at {address} failed: {cause}.", e);
        }

        return answer.Server == server
            ? answer
            : throw new IOException(
                Invariant($"Server {answer.Server} answers on its {port} port at {address}. Check the myid files and the member list."));
    }

    private ValueTask SendAsync(PeerStream stream, string text, CancellationToken cancellationToken)
    {
        ArrayBufferWriter<byte> packet = new();
        WritePacket(packet, own.Server, text);
        return stream.WriteAsync(packet.WrittenMemory, cancellationToken);
    }

    private static async Task<SharedSettings> ReadAsync(PeerStream stream, CancellationToken cancellationToken)
    {
        while (true)
        {
            if (TryRead(stream.Buffered) is { } settings)
                return settings;
            if (!await stream.FillAsync(cancellationToken))
                throw new IOException("the peer closed the connection");
        }
    }

    private static SharedSettings? TryRead(ReadOnlySpan<byte> bytes)
    {
        if (!QuorumPacketReader.TryRead(bytes, MaxResponse, out QuorumPacketView packet))
            return null;
        if (packet.Type != PacketType || packet.Data.Length < sizeof(long))
            throw new IOException("the peer sent an unexpected packet");

        return SharedSettings.Parse(BinaryPrimitives.ReadInt64BigEndian(packet.Data), Encoding.UTF8.GetString(packet.Data[sizeof(long)..]));
    }
}
