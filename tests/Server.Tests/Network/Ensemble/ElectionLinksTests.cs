using Coordination.Protocol;
using Coordination.Server.Network.Ensemble;
using static Coordination.Server.Network.Ensemble.ElectionLinkActionKind;

namespace Coordination.Server.Tests.Network.Ensemble;

public sealed class ElectionLinksTests
{
    private static readonly HostPort PeerAddress = new("10.0.0.1", 3888);
    private readonly ElectionLinks _links = new(5);

    public ElectionLinksTests() => _links.SetMembers([1, 2, 5, 8, 9]);

    [Theory]
    [InlineData(2)]
    [InlineData(8)]
    public void Sending_several_election_messages_to_a_server_opens_only_one_connection(long server)
    {
        _links.Send(server, Message(1));
        Assert.Equal([Do(Open, server)], Take());
        _links.Send(server, Message(2));
        Assert.Empty(Take());
    }

    [Fact]
    public void Election_message_addressed_to_the_local_server_is_dropped()
    {
        _links.Send(5, Message(1));
        Assert.Empty(Take());
    }

    [Fact]
    public void Connection_to_a_server_with_a_lower_id_stays_open_and_sends_the_newest_message_once()
    {
        _links.Send(2, Message(1));
        _links.Send(2, Message(2));
        Take();
        _links.Opened(2, 77);
        Assert.Equal([Do(Use, 2, 77), Do(Write, 2, 77)], Take());
        Assert.True(_links.TryTake(2, 77, out ReadOnlyMemory<byte> message));
        Assert.Equal(Message(2).ToArray(), message.ToArray());
        Assert.False(_links.TryTake(2, 77, out _));

        _links.Send(2, Message(3));
        Assert.Equal([Do(Write, 2, 77)], Take());
    }

    [Fact]
    public void Connection_to_a_server_with_a_higher_id_is_closed_so_that_it_connects_back()
    {
        _links.Send(8, Message(1));
        Take();
        _links.Opened(8, 77);
        Assert.Equal([Do(Close, 8, 77)], Take());
        Assert.False(_links.TryTake(8, 77, out _));

        _links.Accepted(78, From(8));
        Assert.Equal([Do(Use, 8, 78), Do(Write, 8, 78)], Take());
        Assert.True(_links.TryTake(8, 78, out _));
    }

    [Fact]
    public void Server_closes_a_connection_from_a_peer_with_a_lower_id_and_connects_back_to_the_address_in_the_greeting()
    {
        _links.Accepted(77, From(2, new HostPort("0.0.0.0", 3888), PeerAddress));
        ElectionLinkAction[] actions = Take();
        Assert.Equal([Close, Open], actions.Select(static action => action.Kind));
        Assert.Equal((2, 77), (actions[0].Server, actions[0].Number));
        Assert.Equal([PeerAddress], actions[1].Addresses!);
    }

    [Fact]
    public void Server_closes_and_reopens_its_existing_connection_to_a_peer_with_a_lower_id_when_that_peer_connects_to_it()
    {
        Connect(2, 77);
        _links.Accepted(78, From(2));
        Assert.Equal([Close, Close, Open], Take().Select(static action => action.Kind));
        _links.Opened(2, 79);
        Assert.Equal(Use, Take()[0].Kind);
    }

    [Fact]
    public void New_connection_from_a_server_with_a_higher_id_replaces_the_previous_connection()
    {
        _links.Accepted(77, From(8));
        Take();
        _links.Accepted(78, From(8));
        Assert.Equal([Do(Close, 8, 77), Do(Use, 8, 78)], Take());

        // Closing the replaced connection does not count as a lost link.
        _links.Lost(8, 77);
        Assert.Empty(Take());
    }

    [Fact]
    public void New_connection_resends_the_last_message_unless_there_is_a_newer_one()
    {
        Connect(2, 77, Message(1));
        _links.Lost(2, 77);
        _links.Opened(2, 78);
        Assert.True(_links.TryTake(2, 78, out ReadOnlyMemory<byte> message));
        Assert.Equal(Message(1).ToArray(), message.ToArray());

        _links.Lost(2, 78);
        _links.Send(2, Message(2));
        _links.Opened(2, 79);
        Assert.True(_links.TryTake(2, 79, out message));
        Assert.Equal(Message(2).ToArray(), message.ToArray());
        Assert.False(_links.TryTake(2, 79, out _));
    }

    [Fact]
    public void Incoming_connection_that_claims_the_local_server_id_is_closed()
    {
        _links.Accepted(77, From(5));
        Assert.Equal([Do(Close, 5, 77)], Take());
    }

    [Fact]
    public void Peer_is_marked_unreachable_after_a_failed_connect_and_reachable_when_it_connects_to_this_server()
    {
        _links.Send(2, Message(1));
        Take();
        _links.OpenFailed(2);
        Assert.Equal([Do(Unreachable, 2), Do(Reconnect, 2, 5000)], Take());
        _links.Send(2, Message(1));
        _links.OpenFailed(2);
        Assert.Equal([Do(Open, 2)], Take());
        _links.Accepted(77, From(2));
        Assert.Equal([Reachable, Close, Open], Take().Select(static action => action.Kind));
    }

    [Fact]
    public void Connected_server_stays_reachable_when_an_outgoing_connect_fails()
    {
        _links.Send(8, Message(1));
        _links.Accepted(77, From(8));
        Take();
        _links.OpenFailed(8);
        Assert.Empty(Take());
    }

    [Fact]
    public void Address_that_a_peer_announces_during_a_connect_attempt_is_used_for_the_next_attempt()
    {
        _links.Send(2, Message(1));
        Take();
        _links.Accepted(77, From(2, PeerAddress));
        Assert.Equal([Do(Close, 2, 77)], Take());
        _links.OpenFailed(2);
        ElectionLinkAction action = Assert.Single(Take());
        Assert.Equal(Open, action.Kind);
        Assert.Equal([PeerAddress], action.Addresses!);
        _links.OpenFailed(2);
        Assert.Equal([Do(Unreachable, 2), Do(Reconnect, 2, 5000)], Take());
    }

    [Theory]
    [InlineData(2)]
    [InlineData(8)]
    public void Connecting_to_an_unreachable_server_is_retried_even_if_no_new_message_is_queued(long server)
    {
        _links.Send(server, Message(1));
        _links.OpenFailed(server);
        Take();

        // Further messages do not schedule a second retry timer.
        _links.Send(server, Message(2));
        _links.OpenFailed(server);
        Assert.Equal([Do(Open, server)], Take());
        for (int i = 0; i < 3; i++)
        {
            _links.Reconnect(server);
            Assert.Equal([Do(Open, server)], Take());
            _links.OpenFailed(server);
            Assert.Equal([Do(Reconnect, server, 5000)], Take());
        }

        _links.Reconnect(server);
        _links.Accepted(77, From(server));
        Take();
        _links.Opened(server, 78);
        Assert.Equal(server == 2 ? [Do(Use, 2, 78), Do(Write, 2, 78)] : [Do(Close, 8, 78)], Take());
    }

    [Fact]
    public void Disconnected_server_that_cannot_be_reached_is_retried_later()
    {
        Connect(2, 77, Message(1));
        _links.Lost(2, 77);
        Take();
        _links.OpenFailed(2);
        Assert.Equal([Do(Unreachable, 2), Do(Reconnect, 2, 5000)], Take());
    }

    [Fact]
    public void Lost_connection_is_reopened_at_once_if_the_peer_has_a_lower_id_and_after_a_delay_if_it_has_a_higher_id()
    {
        Connect(2, 77);
        _links.Lost(2, 77);
        Assert.Equal([Do(Open, 2)], Take());

        _links.Accepted(78, From(8));
        Take();
        _links.Lost(8, 78);
        Assert.Equal([Do(Reconnect, 8, 20)], Take());
        _links.Reconnect(8);
        Assert.Equal([Do(Open, 8)], Take());

        _links.Accepted(79, From(8));
        Take();
        _links.Reconnect(8);
        Assert.Empty(Take());
    }

    [Fact]
    public void Reconnects_back_off_until_the_peer_sends_a_message()
    {
        List<long> pauses = [];
        for (int i = 0; i < 12; i++)
        {
            Connect(2, 100 + i);
            _links.Lost(2, 100 + i);
            ElectionLinkAction action = Assert.Single(Take());
            pauses.Add(action.Kind == Reconnect ? action.Number : 0);
        }

        Assert.Equal([0, 40, 80, 160, 320, 640, 1280, 2560, 5000, 5000, 5000, 5000], pauses);
        Connect(2, 200);
        _links.Received(2);
        _links.Lost(2, 200);
        Assert.Equal(Open, Take()[0].Kind);
    }

    [Fact]
    public void Requests_to_connect_back_slow_down_while_connections_are_brief()
    {
        List<long> pauses = [];
        for (int i = 1; i <= 5; i++)
        {
            _links.Accepted(i, From(8));
            _links.Received(8);
            Take();
            _links.Lost(8, i, wasBrief: i < 5);
            pauses.Add(Assert.Single(Take()).Number);
        }

        Assert.Equal([20, 40, 80, 160, 20], pauses);
    }

    [Fact]
    public void Election_connections_from_non_members_are_accepted_up_to_a_limit()
    {
        for (int i = 0; i < ElectionLinks.MaxUnknownPeers; i++)
        {
            _links.Accepted(1000 + i, From(100 + i));
            Assert.Equal([Do(Use, 100 + i, 1000 + i)], Take());
        }

        _links.Accepted(5000, From(5000));
        Assert.Equal([Do(Close, 5000, 5000)], Take());
        _links.Accepted(5001, From(9));
        Assert.Equal([Do(Use, 9, 5001)], Take());

        _links.Lost(100, 1000);
        _links.Accepted(5002, From(5000));
        Assert.Equal([Do(Use, 5000, 5002)], Take());
    }

    [Fact]
    public void Non_member_that_cannot_be_dialed_back_does_not_count_toward_the_limit_on_non_member_connections()
    {
        for (int i = 0; i < 1000; i++)
        {
            _links.Accepted(i, From(-1000 - i, PeerAddress));
            Assert.Equal([Close, Open], Take().Select(static action => action.Kind));
            _links.OpenFailed(-1000 - i);
            Take();
        }
    }

    [Fact]
    public void Observers_that_connect_without_a_server_id_are_assigned_distinct_ids()
    {
        _links.Accepted(1, From(ElectionGreeting.AnonymousObserver, PeerAddress));
        _links.Accepted(2, From(ElectionGreeting.AnonymousObserver, PeerAddress));
        Assert.Equal([-1, -1, -2, -2], Take().Select(static action => action.Server));
    }

    private static ReadOnlyMemory<byte> Message(byte content) => new(Enumerable.Repeat(content, 1).ToArray());

    private static ElectionGreeting From(long server, params HostPort[] addresses) => new(ElectionGreeting.OneAddress, server, addresses);

    private static ElectionLinkAction Do(ElectionLinkActionKind kind, long server, long number = 0) => new(kind, server, number);

    private ElectionLinkAction[] Take()
    {
        ElectionLinkAction[] actions = [.. _links.Actions];
        _links.Actions.Clear();
        return actions;
    }

    private void Connect(long server, long connection, ReadOnlyMemory<byte> message = default)
    {
        _links.Send(server, message.IsEmpty ? Message(9) : message);
        _links.Opened(server, connection);
        _links.TryTake(server, connection, out _);
        Take();
    }
}
