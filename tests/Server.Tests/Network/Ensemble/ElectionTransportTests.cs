using System.Buffers;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Consensus.Election;
using Coordination.Server.Network;
using Coordination.Server.Network.Ensemble;
using Coordination.Testing;

namespace Coordination.Server.Tests.Network.Ensemble;

public sealed class ElectionTransportTests
{
    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public async Task Servers_elect_the_candidate_with_the_highest_zxid(int size)
    {
        await using Servers servers = await Servers.StartAsync(size);
        foreach ((long id, ElectingServer server) in servers.All)
            server.Begin(servers.Configuration, Zxid.Create(1, id == 2 ? 9u : 4u), 1);
        foreach ((long id, ElectingServer server) in servers.All)
        {
            ElectionOutcome outcome = await server.Outcome.WaitAsync(Hang.Limit);
            Assert.Equal((2, id == 2 ? PeerState.Leading : PeerState.Following), (outcome.Vote.Leader, outcome.State));
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Server_that_starts_after_the_election_follows_the_established_leader(long latecomer)
    {
        await using Servers servers = await Servers.StartAsync(3, missing: latecomer);
        foreach (ElectingServer server in servers.All.Values)
            server.Begin(servers.Configuration);
        foreach (ElectingServer server in servers.All.Values)
            Assert.Equal(latecomer == 3 ? 2 : 3, (await server.Outcome.WaitAsync(Hang.Limit)).Vote.Leader);
        foreach (ElectingServer server in servers.All.Values)
            server.Establish(1);

        ElectingServer late = await servers.AddAsync(latecomer);
        late.Begin(servers.Configuration, Zxid.Create(7, 7), 7);
        Assert.Equal(
            (PeerState.Following, latecomer == 3 ? 2 : 3L, 1L),
            ((await late.Outcome.WaitAsync(Hang.Limit)).State, late.Election.Current.Leader, late.Election.Current.PeerEpoch));
    }

    [Fact]
    public async Task Election_does_not_wait_for_a_stopped_server()
    {
        await using Servers servers = await Servers.StartAsync(3);
        foreach (ElectingServer server in servers.All.Values)
            server.Begin(servers.Configuration);
        foreach (ElectingServer server in servers.All.Values)
            await server.Outcome.WaitAsync(Hang.Limit);

        await servers.RemoveAsync(3);
        foreach (ElectingServer server in servers.All.Values)
            server.Begin(servers.Configuration);
        foreach (ElectingServer server in servers.All.Values)
            Assert.Equal(2, (await server.Outcome.WaitAsync(Hang.Limit)).Vote.Leader);
    }

    [Fact]
    public async Task Server_with_the_higher_id_connects_back_to_the_address_in_the_greeting()
    {
        await using var server = new ElectingServer(3);
        await server.ListenAsync();
        using Socket home = Listener();
        server.Begin(Configuration((1, 1), (3, server.Port)));

        using (Socket asking = await DialAsync(server.Port))
        {
            await asking.SendAsync(Greeting(1, PortOf(home)));
            Assert.Equal(0, await asking.ReceiveAsync(new byte[1]).WaitAsync(Hang.Limit));
        }

        using Socket called = await home.AcceptAsync().WaitAsync(Hang.Limit);
        byte[] expected = Greeting(3, server.Port);
        Assert.Equal(expected, await ReadAsync(called, expected.Length));
        ElectionNotification vote = await ReadNotificationAsync(called);
        Assert.Equal((PeerState.Looking, 3L, 1L), (vote.State, vote.Leader, vote.Round));
    }

    [Fact]
    public async Task Server_with_the_lower_id_keeps_the_newest_connection_and_resends_its_last_notification()
    {
        await using var server = new ElectingServer(1);
        await server.ListenAsync();
        server.Begin(Configuration((1, server.Port), (3, 1)));
        using Socket first = await DialAsync(server.Port);
        await first.SendAsync(Greeting(3, 1));
        ElectionNotification vote = await ReadNotificationAsync(first);

        using Socket second = await DialAsync(server.Port);
        await second.SendAsync(Greeting(3, 1));
        Assert.Equal(vote, await ReadNotificationAsync(second));
        await ReadToEndAsync(first);
    }

    [Fact]
    public async Task Greeting_and_messages_are_parsed_when_they_arrive_in_fragments()
    {
        await using var server = new ElectingServer(1);
        await server.ListenAsync();
        QuorumConfiguration configuration = Configuration((1, server.Port), (3, 1));
        server.Begin(configuration);
        using Socket peer = await DialAsync(server.Port);
        byte[] vote = ElectionConnection.Encode(new(PeerState.Leading, 3, Zxid.Zero, 1, 1, 2, configuration.ToString()));
        byte[] looking = ElectionConnection.Encode(new(PeerState.Looking, 3, Zxid.Zero, 1, 0, 2, configuration.ToString()));
        foreach (byte[] piece in Greeting(3, 1).Concat(looking).Concat(vote).Chunk(7))
            await peer.SendAsync(piece);
        Assert.Equal(3, (await server.Outcome.WaitAsync(Hang.Limit)).Vote.Leader);
    }

    [Theory]
    [InlineData("00 00 00 00 00 00 00 01 00 00 00 00")]
    [InlineData("FF FF FF FF FF FE 00 00 00 00 00 00 00 00 00 09")]
    [InlineData("FF FF FF FF FF FF 00 00 00 00 00 00 00 00 00 09 00 00 08 01")]
    [InlineData("FF FF FF FF FF FF 00 00 00 00 00 00 00 00 00 09 00 00 00 00")]
    [InlineData("FF FF FF FF FF FF 00 00 00 00 00 00 00 00 00 09 00 00 00 01 41")]
    [InlineData("FF FF FF FF FF FF 00 00 00 00 00 00 00 00 00 09 00 00 00 03 41 3A 31 7F FF FF FF")]
    [InlineData("FF FF FF FF FF FF 00 00 00 00 00 00 00 00 00 09 00 00 00 03 41 3A 31 FF FF FF FF")]
    [InlineData("FF FF FF FF FF FF 00 00 00 00 00 00 00 00 00 03 00 00 00 03 41 3A 31")]
    public async Task Invalid_greeting_or_message_closes_only_its_connection(string hex)
    {
        await using var server = new ElectingServer(3);
        await server.ListenAsync();
        server.Begin(Configuration((1, 1), (3, server.Port), (9, 1)));
        using Socket outsider = await DialAsync(server.Port);
        await outsider.SendAsync(Convert.FromHexString(hex.Replace(" ", "", StringComparison.Ordinal)));
        await ReadToEndAsync(outsider);

        using Socket peer = await DialAsync(server.Port);
        await peer.SendAsync(Greeting(9, 1));
        Assert.Equal(3, (await ReadNotificationAsync(peer)).Leader);
    }

    [Fact]
    public async Task Election_message_that_is_too_short_to_be_a_notification_is_skipped()
    {
        await using var server = new ElectingServer(1);
        await server.ListenAsync();
        QuorumConfiguration configuration = Configuration((1, server.Port), (3, 1));
        server.Begin(configuration);
        using Socket peer = await DialAsync(server.Port);
        await peer.SendAsync(Greeting(3, 1));
        await peer.SendAsync((byte[])[0, 0, 0, 2, 1, 1, 0, 0, 0, 27, .. new byte[27]]);
        await peer.SendAsync(ElectionConnection.Encode(new(PeerState.Looking, 3, Zxid.Zero, 1, 0, 2, configuration.ToString())));
        Assert.Equal(3, (await server.Outcome.WaitAsync(Hang.Limit)).Vote.Leader);
    }

    [Fact]
    public async Task Connection_with_an_incomplete_greeting_is_closed_after_a_timeout()
    {
        await using var server = new ElectingServer(1);
        await server.ListenAsync();
        server.Begin(Configuration((1, server.Port), (3, 1)));
        using Socket silent = await DialAsync(server.Port);
        await silent.SendAsync(Greeting(3, 1).AsMemory(0, 12));
        Task closed = ReadToEndAsync(silent);
        await server.Time.AdvanceUntilAsync(closed, TimeSpan.FromSeconds(10));
        await closed;
    }

    [Fact]
    public async Task Binding_the_election_port_is_retried_if_the_port_is_in_use()
    {
        Socket holder = Listener();
        int port = PortOf(holder);
        await using var impatient = new ElectingServer(
            1, new ElectionTransportOptions { MyId = 1, BindAttempts = 2, BindPause = TimeSpan.FromMilliseconds(10) });
        IOException error = await Assert.ThrowsAsync<IOException>(() => impatient.ListenAsync(port));
        Assert.Contains("election port", error.Message, StringComparison.Ordinal);

        await using var patient = new ElectingServer(
            1, new ElectionTransportOptions { MyId = 1, BindAttempts = 0, BindPause = TimeSpan.FromMilliseconds(10) });
        Task listening = patient.ListenAsync(port);
        holder.Dispose();
        await listening.WaitAsync(Hang.Limit);
    }

    /// <summary>A reconfiguration may replace a server's wildcard address with its real address and keep the port.</summary>
    [Fact]
    public async Task Election_port_can_be_rebound_from_the_wildcard_address_to_a_specific_address()
    {
        await using var server = new ElectingServer(1, new ElectionTransportOptions { MyId = 1, BindAttempts = 1 });
        foreach (IPAddress every in new[] { IPAddress.Any, WildcardAddress.Address })
        {
            await server.ListenAsync(new IPEndPoint(every, 0));
            await server.ListenAsync(server.Port);
        }
    }

    [Fact]
    public async Task Unsupported_address_family_fails_with_an_IOException()
    {
        await using var server = new ElectingServer(1, new ElectionTransportOptions { MyId = 1, BindAttempts = 1 });
        await Assert.ThrowsAsync<IOException>(() => server.ListenAsync(new UnknownEndPoint()));
    }

    /// <summary>
    /// Without this timeout, a connection could stall for up to two minutes after a partition heals, until TCP retransmits.
    /// </summary>
    [Fact]
    public void Socket_has_a_TCP_user_timeout_equal_to_the_handshake_timeout()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Other systems have no such option.");
        using Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        ElectionTransport.Prepare(socket, new ElectionTransportOptions { MyId = 1, HandshakeTimeout = TimeSpan.FromSeconds(3) });
        byte[] milliseconds = new byte[4];
        Assert.Equal(4, socket.GetRawSocketOption(6, 18, milliseconds));
        Assert.Equal(3000, BitConverter.ToInt32(milliseconds));
    }

    [Fact]
    public async Task Socket_sends_keep_alive_packets_by_default()
    {
        LinuxOnly.Require();
        await using ElectingServer accepting = new(1), dialing = new(2);
        using Socket silent = Listener();
        await accepting.ListenAsync();
        await dialing.ListenAsync();

        // Server 1 cannot ask server 2 to connect back, which would replace the connection.
        accepting.Begin(Configuration((1, accepting.Port), (2, PortOf(silent))));
        dialing.Begin(Configuration((1, accepting.Port), (2, dialing.Port)));

        foreach (ElectingServer server in (ElectingServer[])[accepting, dialing])
        {
            await server.Outcome.WaitAsync(Hang.Limit);
            Socket socket = ((NetworkStream)server.LastSender!.Stream.Inner).Socket;
            Assert.Equal(1, socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive));
            Assert.Equal(5, socket.GetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime));
        }
    }

    [Fact]
    public async Task Idle_connection_is_replaced_when_a_vote_gets_no_answer()
    {
        await using var server = new ElectingServer(3);
        await server.ListenAsync();
        using Socket peer = Listener();
        server.Begin(Configuration((1, PortOf(peer)), (3, server.Port)));
        using Socket forgotten = await peer.AcceptAsync().WaitAsync(Hang.Limit);
        await ReadAsync(forgotten, Greeting(3, server.Port).Length);
        await ReadNotificationAsync(forgotten);

        server.Time.Advance(TimeSpan.FromSeconds(3));
        server.Begin(Configuration((1, PortOf(peer)), (3, server.Port)));
        await Eventually.HoldsAsync(async () => (await ReadNotificationAsync(forgotten)).Round == 2, static () => "No new vote.");
        server.Time.Advance(TimeSpan.FromMilliseconds(500));

        using Socket replacement = await peer.AcceptAsync().WaitAsync(Hang.Limit);
        await ReadAsync(replacement, Greeting(3, server.Port).Length);
        Assert.Equal(2, (await ReadNotificationAsync(replacement)).Round);
    }

    [Fact]
    public async Task Last_good_address_is_dialed_during_a_lookup_and_left_if_the_host_has_moved()
    {
        // Only Linux has more than one IPv4 loopback address by default.
        LinuxOnly.Require();
        IPAddress next = IPAddress.Parse("127.0.0.2");
        using Socket old = Listener();
        using TcpListener moved = new(next, PortOf(old));
        moved.Start();
        using BlockingCollection<IPAddress> answers = [IPAddress.Loopback];
        PeerResolver resolver = new(_ => answers.TryTake(out IPAddress? answer, Hang.Limit) ? [answer] : []);
        resolver.SetHosts(["zk1.test"]);
        await resolver.HostOf("zk1.test").Known.Lookup.WaitAsync(Hang.Limit);

        await using var server = new ElectingServer(3, new() { MyId = 3, Resolver = resolver });
        await server.ListenAsync();
        server.Begin(QuorumConfiguration.Parse($"server.1=zk1.test:2:{PortOf(old)}\nserver.3=127.0.0.1:2:{server.Port}"));
        using Socket first = await old.AcceptAsync().WaitAsync(Hang.Limit);
        byte[] greeting = Greeting(3, server.Port);
        Assert.Equal(greeting, await ReadAsync(first, greeting.Length));

        answers.Add(next);
        answers.CompleteAdding();
        using Socket second = await moved.AcceptSocketAsync().WaitAsync(Hang.Limit);
        Assert.Equal(greeting, await ReadAsync(second, greeting.Length));
        await ReadToEndAsync(first);
    }

    [Fact]
    public async Task Wildcard_that_leads_to_the_servers_own_port_is_reported_with_the_remedy()
    {
        await using var server = new ElectingServer(1);
        await server.ListenAsync();

        server.Begin(QuorumConfiguration.Parse($"server.1=127.0.0.1:2:{server.Port}\nserver.3=0.0.0.0:2:{server.Port}"));

        await Eventually.HoldsAsync(() => Warnings().Length > 0, static () => "No failure was reported.");
        Assert.Contains("List the real address as server.3", Warnings(), StringComparison.Ordinal);

        string Warnings()
        {
            lock (server.Warnings)
                return string.Join('\n', server.Warnings);
        }
    }

    private static QuorumConfiguration Configuration(params (long Id, int Port)[] members) => Servers.ConfigurationOf(members);

    private static Socket Listener()
    {
        Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        socket.Listen();
        return socket;
    }

    private static int PortOf(Socket listener) => ((IPEndPoint)listener.LocalEndPoint!).Port;

    private static async Task<Socket> DialAsync(int port)
    {
        Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, port).WaitAsync(Hang.Limit);
        return socket;
    }

    private static byte[] Greeting(long server, int port)
    {
        ArrayBufferWriter<byte> bytes = new();
        JuteWriter writer = new(bytes);
        new ElectionGreeting(ElectionGreeting.OneAddress, server, [new HostPort("127.0.0.1", port)]).Write(ref writer);
        writer.Flush();
        return bytes.WrittenSpan.ToArray();
    }

    private static async Task<byte[]> ReadAsync(Socket socket, int count)
    {
        byte[] bytes = new byte[count];
        for (int at = 0; at < count;)
        {
            int read = await socket.ReceiveAsync(bytes.AsMemory(at)).AsTask().WaitAsync(Hang.Limit);
            Assert.NotEqual(0, read);
            at += read;
        }

        return bytes;
    }

    private static async Task<ElectionNotification> ReadNotificationAsync(Socket socket)
    {
        byte[] head = await ReadAsync(socket, 4);
        return ElectionNotification.Read(await ReadAsync(socket, System.Buffers.Binary.BinaryPrimitives.ReadInt32BigEndian(head)));
    }

    private static async Task ReadToEndAsync(Socket socket)
    {
        byte[] bytes = new byte[1024];
        try
        {
            while (await socket.ReceiveAsync(bytes).WaitAsync(Hang.Limit) > 0)
            {
            }
        }
        catch (SocketException)
        {
            // Closing a socket with unread data resets the connection.
        }
    }
}
