using System.Net;
using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Runtime.Peers;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Runtime.Peers;

/// <summary>An Apache server lets a client add any number of auth identities, and forwards all of them with each request.</summary>
public sealed class ManyIdentitiesTests
{
    private const long Greedy = 0x4D00_0000_0000_0001;
    private const long Other = 0x4D00_0000_0000_0002;

    private static readonly AuthId[] TooMany = [.. Enumerable.Repeat(new AuthId("digest", new string('x', 1_000_000)), 3)];

    [Fact]
    public async Task Forwarded_write_with_oversized_auth_info_fails_without_closing_the_learners_connection()
    {
        await using TestEnsemble ensemble = new(2);
        await ensemble.StartAsync();
        TestMember leader = await ensemble.WaitUntilServingAsync();
        using RawClient client = await leader.ConnectAsync();
        await EnsembleTests.CreateManyAsync(client, "a", 1);
        using Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, ensemble.QuorumPortOf(leader.Sid), TestContext.Current.CancellationToken);
        await SlowLearnerTests.BecomeObserverAsync(socket);

        using FrameBuffer requests = new();
        byte[] timeout = [0, 0, 0x75, 0x30];
        Forward(requests, new ForwardedRequestHeader(Greedy, 0, OpCode.CreateSession), timeout, null);
        Forward(requests, new ForwardedRequestHeader(Other, 0, OpCode.CreateSession), timeout, null);
        Forward(requests, new ForwardedRequestHeader(Greedy, 1, OpCode.SetData), SetData(), TooMany);
        Forward(requests, new ForwardedRequestHeader(Other, 1, OpCode.SetData), SetData(), null);
        Forward(requests, new ForwardedRequestHeader(Greedy, 2, OpCode.CloseSession), [], TooMany);
        await using NetworkStream link = new(socket);
        await link.WriteAsync(requests.WrittenMemory, TestContext.Current.CancellationToken);

        List<Transaction> found = [];
        byte[] received = [];
        byte[] buffer = new byte[4096];
        while (found.Count < 5)
        {
            int count = await link.ReadAsync(buffer, TestContext.Current.CancellationToken).AsTask().WaitAsync(Hang.Limit);
            Assert.NotEqual(0, count);
            received = TakeTransactions([.. received, .. buffer.AsSpan(0, count)], found);
        }

        Assert.Equal(
            [(Greedy, 0), (Other, 0), (Greedy, 1), (Other, 1), (Greedy, 2)],
            found.Select(static transaction => (transaction.Header.SessionId, transaction.Header.Cxid)));
        Assert.Equal(ErrorCode.AuthFailed, Assert.IsType<ErrorTransaction>(found[2].Record).Code);
        Assert.IsType<SetDataTransaction>(found[3].Record);
        Assert.IsType<CloseSessionTransaction>(found[4].Record);
    }

    [Fact]
    public void IdentityScanner_finds_the_end_of_the_auth_info_for_any_chunk_size()
    {
        using FrameBuffer output = new();
        JuteWriter writer = new(output);
        new AuthId("digest", "a:b").Write(ref writer);
        new AuthId(null, "").Write(ref writer);
        new AuthId("ip", new string('x', 100)).Write(ref writer);
        writer.Flush();
        byte[] bytes = [.. output.WrittenSpan, 0, 0, 0, 5, 6];
        for (int piece = 1; piece <= bytes.Length; piece++)
        {
            IdentityScanner scanner = new(count: 3, maxLength: 100);
            int scanned = 0;
            for (int end = piece; !scanner.IsComplete; end += piece)
            {
                Assert.True(end < bytes.Length + piece);
                scanned += scanner.Scan(bytes.AsSpan(scanned, Math.Min(end, bytes.Length) - scanned));
            }

            Assert.Equal(output.Length, scanned);
        }

        Assert.Throws<JuteFormatException>(() => new IdentityScanner(count: 3, maxLength: 99).Scan(bytes));
    }

    private static void Forward(FrameBuffer output, ForwardedRequestHeader header, ReadOnlySpan<byte> record, AuthId[]? identities)
    {
        JuteWriter writer = new(output);
        QuorumPacketWriter.WriteRequest(ref writer, header, record, identities);
        writer.Flush();
    }

    private static byte[] SetData()
    {
        using FrameBuffer output = new();
        JuteWriter writer = new(output);
        new SetDataRequest("/a0", [7], -1).Write(ref writer);
        writer.Flush();
        return output.WrittenSpan.ToArray();
    }

    /// <summary>
    /// Adds the two test sessions' transactions to <paramref name="found"/>, and returns the bytes that are not parsed yet.
    /// </summary>
    private static byte[] TakeTransactions(ReadOnlySpan<byte> received, List<Transaction> found)
    {
        while (QuorumPacketReader.TryRead(received, 1 << 20, out QuorumPacketView packet))
        {
            if (packet.Type == QuorumPacketType.Inform && TransactionCodec.Read(packet.Data) is { Header.SessionId: Greedy or Other } transaction)
                found.Add(transaction);
            received = received[packet.Length..];
        }

        return received.ToArray();
    }
}
