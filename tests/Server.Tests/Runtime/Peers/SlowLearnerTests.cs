using System.Net;
using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Runtime.Peers;

public sealed class SlowLearnerTests
{
    private const int ObserverId = 77;

    [Theory]
    [InlineData(TransportKind.Polling)]
    [InlineData(TransportKind.Streams)]
    internal async Task Learner_that_does_not_read_is_disconnected_without_blocking_writes(TransportKind transport)
    {
        await using TestEnsemble ensemble = new(2) { MaxBacklogBytes = 1 << 20, Transport = transport };
        await ensemble.StartAsync();
        TestMember leader = await ensemble.WaitUntilServingAsync();
        using Socket observer = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 4096 };
        await observer.ConnectAsync(IPAddress.Loopback, ensemble.QuorumPortOf(leader.Sid), TestContext.Current.CancellationToken);
        await BecomeObserverAsync(observer);

        using RawClient client = await leader.ConnectAsync();

        // Keep each batch below the backlog limit, so that a brief stall does not disconnect the healthy follower too.
        for (int batch = 0; batch < 30; batch++)
            await EnsembleTests.CreateManyAsync(client, $"large{batch}-", 50, size: 10_000);
        await Eventually.HoldsAsync(
            () => Task.FromResult(leader.Log.Any(static line => line.Contains("its send backlog of", StringComparison.Ordinal)
                || line.Contains("bytes unread (limit", StringComparison.Ordinal))),
            Hang.Limit,
            () => string.Join('\n', leader.Log.TakeLast(20)),
            TestContext.Current.CancellationToken);

        Assert.True(await EnsembleTests.EndsAsync(observer));
        await ensemble.WaitForAgreementAsync();
    }

    [Fact]
    public async Task Observer_with_a_slow_snapshot_transfer_does_not_delay_a_voters_snapshot()
    {
        // The long tick keeps the observer from timing out for 80 s.
        await using TestEnsemble ensemble = new(3, static _ => new MemoryStore { PrefersSnapshots = true }) { MaxHistoryBytes = 100_000, Tick = 2_000 };
        await ensemble.StartAsync();
        TestMember leader = await ensemble.WaitUntilServingAsync();
        TestMember late = ensemble.Members.First(member => member != leader);
        await late.KillAsync();
        using RawClient client = await leader.ConnectAsync();
        await EnsembleTests.CreateManyAsync(client, "large", 2_000, size: 10_000);

        using Socket observer = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 4096 };
        await observer.ConnectAsync(IPAddress.Loopback, ensemble.QuorumPortOf(leader.Sid), TestContext.Current.CancellationToken);
        await BecomeObserverAsync(observer, until: QuorumPacketType.Snapshot);
        await late.StartAsync();
        await ensemble.WaitUntilServingAsync();
        Assert.Contains(leader.Log, static line => line.Contains("is a voter and also needs a snapshot", StringComparison.Ordinal));
        Assert.True(await EnsembleTests.EndsAsync(observer));
    }

    internal static async Task BecomeObserverAsync(Socket socket, QuorumPacketType until = QuorumPacketType.UpToDate)
    {
        byte[] received = [];
        await SendAsync(socket, static (ref JuteWriter writer) => QuorumPacketWriter.WriteLearnerInfo(
            ref writer, isObserver: true, acceptedEpoch: 0, new LearnerInfo(ObserverId, LearnerInfo.ApacheVersion, 0)));
        QuorumPacket epoch = await ReadAsync(QuorumPacketType.LeaderInfo);
        await SendAsync(socket, static (ref JuteWriter writer) => QuorumPacketWriter.WriteAckEpoch(ref writer, Zxid.Zero, new EpochPromise(0)));
        if (until == QuorumPacketType.Snapshot)
        {
            await ReadAsync(until);
            return;
        }

        await ReadAsync(QuorumPacketType.NewLeader);
        await SendAsync(socket, (ref JuteWriter writer) => QuorumPacketWriter.Write(ref writer, QuorumPacketType.Ack, epoch.Zxid));
        await ReadAsync(QuorumPacketType.UpToDate);

        // Skips the synchronization packets and any snapshot before the expected packet.
        async Task<QuorumPacket> ReadAsync(QuorumPacketType type)
        {
            byte[] buffer = new byte[4096];
            while (true)
            {
                for (int start = 0; start + QuorumPacket.MinimumSize <= received.Length; start++)
                {
                    if (TryParse(received.AsSpan(start), type, out QuorumPacket packet, out int length))
                    {
                        received = received[(start + length)..];
                        return packet;
                    }
                }

                int count = await socket.ReceiveAsync(buffer, TestContext.Current.CancellationToken).AsTask().WaitAsync(Hang.Limit);
                Assert.NotEqual(0, count);
                received = [.. received, .. buffer.AsSpan(0, count)];
            }
        }
    }

    private static bool TryParse(ReadOnlySpan<byte> bytes, QuorumPacketType type, out QuorumPacket packet, out int length)
    {
        packet = default;
        length = 0;
        try
        {
            if (!QuorumPacketReader.TryRead(bytes, 1 << 16, out QuorumPacketView view) || view.Type != type)
                return false;
            packet = view.ToPacket();
            length = view.Length;
            return true;
        }
        catch (JuteFormatException)
        {
            return false;
        }
    }

    private delegate void Writing(ref JuteWriter writer);

    private static async Task SendAsync(Socket socket, Writing write)
    {
        using FrameBuffer output = new();
        Write(output, write);
        await socket.SendAsync(output.WrittenMemory, TestContext.Current.CancellationToken);
    }

    private static void Write(FrameBuffer output, Writing write)
    {
        JuteWriter writer = new(output);
        write(ref writer);
        writer.Flush();
    }
}
