using System.Net;

namespace Coordination.Client.Tests;

/// <summary>Tests in virtual time that clients leave a failed member in time, and never leave a healthy one.</summary>
public sealed class LeavingTests
{
    private const int Clients = 60;

    // How long a member takes to notice that it has no contact with a quorum: half the heartbeat timeout.
    private const double NoticeSeconds = 0.75;

    private static readonly TimeSpan Target = TimeSpan.FromSeconds(3);

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void Clients_leave_a_silent_member_in_time(bool hasOneAddress, bool isUnreachable)
    {
        VirtualNetwork network = Connect(hasOneAddress);
        VirtualClient[] affected = [.. network.ClientsOf(network.Members[0])];

        (network.Members[0].IsUnreachable, network.Members[0].IsFrozen) = (isUnreachable, !isUnreachable);
        network.Run(8);

        AssertOnlyTheseLeft(network, affected, hasOneAddress ? Target : TimeSpan.FromSeconds(1.7));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Clients_of_a_frozen_leader_leave_it_and_the_others_stay_through_the_election(bool hasOneAddress)
    {
        VirtualNetwork network = Connect(hasOneAddress);
        VirtualClient[] affected = [.. network.ClientsOf(network.Members[0])];

        network.Members[0].IsFrozen = true;
        network.Run(NoticeSeconds);
        Array.ForEach(network.Members, member => member.SetQuorumLostAt(network.Now));
        network.Run(1);
        Array.ForEach(network.Members, static member => member.SetQuorumLostAt(null));
        network.Run(8);

        AssertOnlyTheseLeft(network, affected, Target);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Clients_replace_connections_that_a_firewall_has_forgotten(bool hasOneAddress)
    {
        VirtualNetwork network = Connect(hasOneAddress);

        network.Clients.ForEach(static client => client.StallUntil(TimeSpan.MaxValue));
        network.Run(8);

        AssertOnlyTheseLeft(network, network.Clients, Target);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Clients_leave_a_member_that_has_lost_its_peers(bool hasOneAddress)
    {
        VirtualNetwork network = Connect(hasOneAddress);
        VirtualClient[] affected = [.. network.ClientsOf(network.Members[0])];

        network.Members[0].IsSlow = true;
        network.Run(NoticeSeconds);
        network.Members[0].SetQuorumLostAt(network.Now);
        network.Run(8);

        AssertOnlyTheseLeft(network, affected, Target);
    }

    [Fact]
    public void Clients_of_a_load_balancer_with_two_addresses_leave_a_silent_member_in_time()
    {
        VirtualNetwork network = new(seed: 1, hasOneAddress: true) { Addresses = [IPAddress.Loopback, IPAddress.IPv6Loopback] };
        network.AddClients(Clients);
        network.Run(0.5);
        VirtualClient[] affected = [.. network.ClientsOf(network.Members[0])];

        network.Members[0].IsFrozen = true;
        network.Run(8);

        AssertOnlyTheseLeft(network, affected, Target);
    }

    [Fact]
    public void A_client_leaves_a_silent_member_for_one_that_it_learned_of_after_connecting()
    {
        VirtualNetwork network = new(seed: 1);
        network.AddClients(1);
        network.Clients[0].UseServers(1);
        network.Run(0.5);
        network.Clients[0].UseServers(1, 2, 3);

        network.Members[0].IsFrozen = true;
        network.Run(8);

        AssertOnlyTheseLeft(network, network.Clients, Target);
    }

    [Fact]
    public void Clients_with_one_address_skip_the_silent_member_again_after_a_rejected_attempt()
    {
        VirtualNetwork network = Connect(hasOneAddress: true);
        network.Members[0].IsFrozen = true;
        Array.ForEach(network.Members, static member => member.RejectsSessions = true);
        network.Run(2.1);

        Array.ForEach(network.Members, static member => member.RejectsSessions = false);
        network.Run(3);

        Assert.All(network.Clients, static client => Assert.NotNull(client.Member));
    }

    [Theory]
    [InlineData(100)]
    [InlineData(1000)]
    public void Clients_that_take_turns_beside_a_frozen_member_connect_as_fast_as_without_turns(int count)
    {
        VirtualNetwork network = new(seed: count);
        network.Members[0].IsFrozen = true;
        Array.ForEach(network.Members, member => member.SetQuorumLostAt(network.Now));
        network.AddClients(count);
        network.Run(75);

        Array.ForEach(network.Members, static member => member.SetQuorumLostAt(null));

        // Without turns, the last client needs one handshake timeout at the frozen member and one backoff.
        network.Run(6.7 + 2 + (count * 0.005));
        Assert.All(network.Clients, static client => Assert.NotNull(client.Member));
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void Clients_stay_during_an_election_although_their_member_joins_last(bool hasOneAddress, bool isLong)
    {
        VirtualNetwork network = Connect(hasOneAddress);

        Array.ForEach(network.Members, member => member.SetQuorumLostAt(network.Now));
        network.Run(isLong ? 7 : 0.3);
        Array.ForEach(network.Members[1..], static member => member.SetQuorumLostAt(null));
        network.Run(0.45);
        network.Members[0].SetQuorumLostAt(null);

        AssertAllStay(network, maxProbes: isLong ? 40 : 0);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Clients_stay_after_a_network_break_although_their_connections_recover_last(bool hasOneAddress)
    {
        for (double length = 0.1; length < 4; length += 0.3)
        {
            VirtualNetwork network = Connect(hasOneAddress);
            TimeSpan retransmission = network.Now + TimeSpan.FromSeconds((7 * length / 3) + 0.2);
            network.Clients.ForEach(client => client.StallUntil(retransmission));
            Array.ForEach(network.Members, static member => member.IsUnreachable = true);
            network.Run(length);

            Array.ForEach(network.Members, static member => member.IsUnreachable = false);

            AssertAllStay(network);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Clients_neither_leave_nor_probe_a_slow_or_distant_member(bool hasOneAddress)
    {
        VirtualNetwork network = Connect(hasOneAddress);

        network.Members[0].IsSlow = true;
        network.Members[1].RoundTrip = TimeSpan.FromMilliseconds(700);

        AssertAllStay(network, maxProbes: 0);
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 1)]
    [InlineData(true, 2)]
    public void Clients_stop_probing_a_slow_link_that_keeps_answering(bool hasOneAddress, int roundTripSeconds)
    {
        VirtualNetwork network = Connect(hasOneAddress);
        Array.ForEach(network.Members, member => member.RoundTrip = TimeSpan.FromSeconds(roundTripSeconds));
        network.Run(3 * roundTripSeconds);
        int probes = network.Clients.Sum(static client => client.ProbeCount);

        AssertAllStay(network);

        Assert.Equal(probes, network.Clients.Sum(static client => client.ProbeCount));
    }

    [Fact]
    public void A_client_that_connects_over_a_slow_link_never_probes()
    {
        VirtualNetwork network = new(seed: 1, hasOneAddress: true);
        Array.ForEach(network.Members, static member => member.RoundTrip = TimeSpan.FromSeconds(1));
        network.AddClients(1);
        network.Run(5);

        AssertAllStay(network, maxProbes: 0);
    }

    [Theory]
    [InlineData(true, 1, 0)]
    [InlineData(false, 1, 0)]
    [InlineData(true, 5, 1)]
    [InlineData(false, 5, 1)]
    public void One_slow_answer_or_an_earlier_slow_link_does_not_delay_the_reaction_to_a_silent_member(bool hasOneAddress, int slowAnswers, int quickSeconds)
    {
        VirtualNetwork network = Connect(hasOneAddress);
        VirtualClient[] affected = [.. network.ClientsOf(network.Members[0])];
        network.Members[0].RoundTrip = TimeSpan.FromSeconds(1);
        network.Run(slowAnswers - 0.5);
        network.Members[0].RoundTrip = network.Members[1].RoundTrip;
        network.Run(0.52 + quickSeconds);

        network.Members[0].IsFrozen = true;
        network.Run(8);

        AssertOnlyTheseLeft(network, affected, hasOneAddress ? Target : TimeSpan.FromSeconds(1.7));
    }

    [Theory]
    [InlineData(true, 1.0)]
    [InlineData(true, 1.4)]
    [InlineData(true, 1.7)]
    [InlineData(false, 1.4)]
    public void Clients_leave_a_member_in_time_that_stalls_twice_and_then_falls_silent(bool hasOneAddress, double stallSeconds)
    {
        VirtualNetwork network = Connect(hasOneAddress);
        VirtualClient[] affected = [.. network.ClientsOf(network.Members[0])];
        for (int stall = 0; stall < 2; stall++)
        {
            network.Members[0].IsFrozen = true;
            network.Run(stallSeconds);
            network.Members[0].IsFrozen = false;
            network.Run(0.1);
        }

        Assert.Equal(affected, network.ClientsOf(network.Members[0]));
        network.Members[0].IsFrozen = true;
        network.Run(8);

        AssertOnlyTheseLeft(network, affected, Target);
    }

    [Theory]
    [InlineData(0.8)]
    [InlineData(2.0)]
    public void Clients_on_a_slow_link_stay_after_a_network_break(double roundTripSeconds)
    {
        for (double length = 0.5; length < 4; length++)
        {
            VirtualNetwork network = Connect(hasOneAddress: true);
            Array.ForEach(network.Members, member => member.RoundTrip = TimeSpan.FromSeconds(roundTripSeconds));
            network.Run(3 * roundTripSeconds);
            TimeSpan retransmission = network.Now + TimeSpan.FromSeconds((7 * length / 3) + roundTripSeconds);
            network.Clients.ForEach(client => client.StallUntil(retransmission));
            Array.ForEach(network.Members, static member => member.IsUnreachable = true);
            network.Run(length);

            Array.ForEach(network.Members, static member => member.IsUnreachable = false);

            AssertAllStay(network);
        }
    }

    [Fact]
    public void Clients_on_a_slow_link_leave_a_silent_member_before_their_deadline()
    {
        VirtualNetwork network = Connect();
        VirtualClient[] affected = [.. network.ClientsOf(network.Members[0])];
        Array.ForEach(network.Members, static member => member.RoundTrip = TimeSpan.FromSeconds(0.8));
        network.Run(5);

        network.Members[0].IsFrozen = true;
        network.Run(15);

        Assert.All(affected, static client => Assert.InRange(client.LongestWait, TimeSpan.Zero, TimeSpan.FromSeconds(14)));
    }

    [Fact]
    public void Clients_stay_with_a_member_whose_event_loop_is_busy()
    {
        VirtualNetwork network = Connect();
        network.Members[0].IsBlocked = true;
        network.Run(5);

        network.Members[0].IsBlocked = false;

        AssertAllStay(network, maxProbes: 10);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_pause_of_the_clients_does_not_count_against_their_member(bool hasOneAddress)
    {
        VirtualNetwork network = Connect(hasOneAddress);
        network.Members[0].IsFrozen = true;
        for (int pause = 0; pause < 8; pause++)
        {
            network.Run(0.03);
            network.Skip(3);
        }

        network.Members[0].IsFrozen = false;

        AssertAllStay(network);
    }

    [Theory]
    [InlineData("no other member")]
    [InlineData("no heartbeats")]
    public void Clients_wait_for_a_silent_member_if_they_have(string reason)
    {
        VirtualNetwork network = Connect(heartbeat: reason == "no heartbeats" ? default(MemberHeartbeat) : null);

        Array.ForEach(reason == "no other member" ? network.Members : network.Members[..1], static member => member.IsFrozen = true);

        AssertAllStay(network);
    }

    [Fact]
    public void A_nearby_server_that_rejects_sessions_does_not_keep_clients_from_a_distant_one()
    {
        VirtualNetwork network = new(seed: 1);
        network.Members[0].RoundTrip = TimeSpan.FromMilliseconds(700);
        Array.ForEach(network.Members[1..], static member => member.RejectsSessions = true);
        network.AddClients(RetryTurn.MaxConcurrent);

        network.Run(10);

        Assert.All(network.Clients, client => Assert.Same(network.Members[0], client.Member));
    }

    private static VirtualNetwork Connect(bool hasOneAddress = false, MemberHeartbeat? heartbeat = null)
    {
        VirtualNetwork network = new(seed: 1, hasOneAddress);
        Array.ForEach(network.Members, member => member.Heartbeat = heartbeat ?? member.Heartbeat);
        network.AddClients(Clients);
        network.Run(0.5);
        network.Clients.ForEach(static client => client.ResetWait());
        Assert.All(network.Members, member => Assert.NotEmpty(network.ClientsOf(member)));
        return network;
    }

    private static void AssertOnlyTheseLeft(VirtualNetwork network, IReadOnlyCollection<VirtualClient> affected, TimeSpan limit) =>
        Assert.All(network.Clients, client =>
        {
            Assert.Equal(affected.Contains(client) ? 1 : 0, client.Departures);
            Assert.InRange(client.LongestWait, TimeSpan.Zero, limit);
        });

    private static void AssertAllStay(VirtualNetwork network, int maxProbes = int.MaxValue)
    {
        network.Run(8);
        Assert.All(network.Clients, client =>
        {
            Assert.Equal(0, client.Departures);
            Assert.InRange(client.ProbeCount, 0, maxProbes);
        });
    }
}
