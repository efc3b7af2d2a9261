namespace Coordination.Client.Tests;

/// <summary>Tests in virtual time that TLS clients resume their sessions beside a hung member, and wait for one that is only slow.</summary>
public sealed class HungMemberTests
{
    // The time from a client's last response to the deadline of a default session.
    private const double DeadlineSeconds = 15;

    [Theory]
    [InlineData(0.9, 0)]
    [InlineData(0.9, 0.4)]
    [InlineData(2, 1.2)]
    [InlineData(5, 0.4)]
    public void Clients_of_all_members_resume_before_their_deadline_when_a_hung_leader_is_replaced(double secondsLeft, double electionSeconds)
    {
        VirtualNetwork network = Disconnect(secondsLeft);
        network.Members[0].IsBlocked = true;
        Array.ForEach(network.Members, member => member.SetQuorumLostAt(network.Now));
        network.Run(electionSeconds);

        Array.ForEach(network.Members, static member => member.SetQuorumLostAt(null));
        network.Run(secondsLeft - electionSeconds);

        Assert.All(network.Clients, static client => Assert.NotNull(client.Member));
    }

    [Fact]
    public void Clients_leave_the_hung_leader_again_when_its_followers_drop_their_handshakes()
    {
        VirtualNetwork network = Disconnect(secondsLeft: 5);
        network.Members[0].IsBlocked = true;
        Array.ForEach(network.Members, static member => member.IsSlow = true);
        network.Run(4);
        Array.ForEach(network.Members, member => member.SetQuorumLostAt(network.Now));
        network.Run(0.3);

        Array.ForEach(network.Members, static member => member.SetQuorumLostAt(null));
        Array.ForEach(network.Members, static member => member.IsSlow = false);
        network.Run(0.7);

        Assert.All(network.Clients, static client => Assert.NotNull(client.Member));
    }

    [Theory]
    [InlineData(11, 5)]
    [InlineData(5, 2)]
    public void Clients_that_have_time_wait_for_a_busy_event_loop_although_other_members_serve(double secondsLeft, double busySeconds)
    {
        VirtualNetwork network = Disconnect(secondsLeft);
        network.Members[0].IsBlocked = true;
        network.Run(busySeconds);

        AssertFirstAttemptsSucceed(network);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(200)]
    public void Clients_near_their_deadline_wait_for_an_overloaded_member_that_answers_probes(int roundTripMilliseconds)
    {
        VirtualNetwork network = Disconnect(secondsLeft: 1.4);
        (network.Members[0].IsSlow, network.Members[0].RoundTrip) = (true, TimeSpan.FromMilliseconds(roundTripMilliseconds));
        network.Run(1.3);

        AssertFirstAttemptsSucceed(network);
    }

    [Fact]
    public void Clients_wait_while_no_other_member_serves()
    {
        VirtualNetwork network = Disconnect(secondsLeft: 3);
        network.Members[0].IsBlocked = true;
        network.Run(0.2);
        Array.ForEach(network.Members, member => member.SetQuorumLostAt(network.Now));
        network.Run(2.5);
        Array.ForEach(network.Members, static member => member.SetQuorumLostAt(null));

        AssertFirstAttemptsSucceed(network);
    }

    [Fact]
    public void A_pause_of_the_clients_does_not_count_against_a_busy_member()
    {
        VirtualNetwork network = Disconnect(secondsLeft: 5);
        network.Members[0].IsBlocked = true;
        network.Run(1.5);
        network.Skip(2);
        network.Run(0.1);

        AssertFirstAttemptsSucceed(network);
    }

    [Fact]
    public void Clients_wait_for_a_slow_older_member_beside_current_ones()
    {
        VirtualNetwork network = Disconnect(secondsLeft: 3);
        (network.Members[0].IsSlow, network.Members[0].Heartbeat) = (true, default);
        network.Run(2.5);

        AssertFirstAttemptsSucceed(network);
    }

    [Fact]
    public void Apache_servers_get_no_probe()
    {
        VirtualNetwork network = Disconnect(secondsLeft: 3, default(MemberHeartbeat));
        network.Members[0].IsBlocked = true;
        network.Run(2.5);

        AssertFirstAttemptsSucceed(network);
        Assert.Equal(0, network.Clients.Max(static client => client.ProbeCount));
    }

    /// <summary>Returns clients of all members that have just lost their connections, with this much time until their deadline.</summary>
    private static VirtualNetwork Disconnect(double secondsLeft, MemberHeartbeat? heartbeat = null)
    {
        VirtualNetwork network = new(seed: 1);
        Array.ForEach(network.Members, member => member.Heartbeat = heartbeat ?? member.Heartbeat);
        network.AddClients(30);
        network.Run(0.5);
        Assert.All(network.Members, member => Assert.NotEmpty(network.ClientsOf(member)));
        network.Skip(DeadlineSeconds - secondsLeft);
        network.Clients.ForEach(static client => client.Drop());
        return network;
    }

    private static void AssertFirstAttemptsSucceed(VirtualNetwork network)
    {
        (network.Members[0].IsBlocked, network.Members[0].IsSlow) = (false, false);
        network.Run(0.1);
        Assert.NotEmpty(network.ClientsOf(network.Members[0]));
        Assert.All(network.Clients, static client =>
        {
            Assert.NotNull(client.Member);
            Assert.Equal(0, client.FailedAttempts);
        });
    }
}
