using System.Text;
using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Clients;
using Coordination.Server.Sessions;

namespace Coordination.Server.Tests.Runtime.Clients;

public sealed class ConnectionBudgetTests
{
    [Fact]
    public void Silent_connections_are_evicted_for_sessions_until_the_memory_is_full()
    {
        using TrafficDriver server = new(new TrafficLimits { MaxClientBytes = 32 * ConnectionBudget.PlainBytes });
        for (int round = 0; round < 2; round++)
        {
            for (int i = 0; i < 100; i++)
                server.Dial();
            Assert.Equal(28, Enumerable.Range(0, 40).Count(_ => TryOpenSession(server)));
            Assert.InRange(server.Traffic.Clients.Count, 28, 32);
            server.Traffic.DisconnectSessions();
        }
    }

    [Fact]
    public void Hosts_with_many_connections_leave_memory_for_other_hosts()
    {
        using TrafficDriver server = new(new TrafficLimits { MaxClientBytes = 64 * ConnectionBudget.PlainBytes });
        Assert.Equal(59, Enumerable.Range(0, 100).Count(i => TryOpenSession(server, host: (byte)(1 + (i % 2)))));
        Assert.Equal(2, Enumerable.Range(0, 100).Count(_ => TryOpenSession(server, host: 3)));

        // A host is judged by its open connections only.
        server.Traffic.DisconnectSessions();
        Assert.Equal(57, Enumerable.Range(0, 100).Count(_ => TryOpenSession(server, host: 3)));
        Assert.True(TryOpenSession(server, host: 1));
    }

    [Theory]
    [InlineData(192)]
    [InlineData(768)]
    [InlineData(6144)]
    public void Unread_responses_lose_their_share_only_when_clients_fill_the_rest(long heapMiB)
    {
        MemoryBudget budget = new(heapMiB << 20, MaxRequest: 1 << 20);
        Assert.True(budget.UnreadBytesBeside(budget.TreeBytes / 2, clientBytes: 0) >= budget.UnreadBytes);
        Assert.InRange(budget.UnreadBytesBeside(budget.TreeBytes, budget.ClientBytes), 2 * budget.MaxRequest, budget.UnreadBytes / 2);
    }

    [Fact]
    public void Sessions_without_a_connection_count_toward_the_limit()
    {
        using TrafficDriver server = new(new TrafficLimits(), new ReplicaOptions { SessionIdSeedMilliseconds = 1, MaxTreeBytes = 1 << 20 });
        for (int id = 1; id < ConnectionBudget.MinSessions; id++)
            server.Replica.State.Sessions.Open(RestoreHold.SessionId + id, 10_000);

        Assert.Equal((true, false), (TryOpenSession(server), TryOpenSession(server)));
        Assert.Contains(server.Log, static line => line.StartsWith("945", StringComparison.Ordinal));
    }

    [Fact]
    public void Large_identities_are_limited_in_total_without_affecting_ordinary_ones()
    {
        ReplicaDriver server = new(new ReplicaOptions { SessionIdSeedMilliseconds = 1, MaxIdentityBytes = 100_000 });
        TestClient first = Authenticate(40_000);
        Assert.Equal(CloseReason.AuthenticationFailed, Authenticate(40_000).Closed);
        Assert.Equal((CloseReason.None, CloseReason.None), (first.Closed, Authenticate(100).Closed));
        first.Disconnect();
        Assert.Equal(CloseReason.None, Authenticate(40_000).Closed);

        TestClient Authenticate(int length)
        {
            TestClient client = server.Connect();
            client.Send(OpCode.Auth, new AuthPacket(0, "digest", Encoding.UTF8.GetBytes($"{new string('u', length)}:password")));
            return client;
        }
    }

    private static bool TryOpenSession(TrafficDriver server, byte host = 1)
    {
        ScriptedConnection connection = server.Dial(host);
        connection.Arrive(TrafficDriver.Handshake(10_000));
        server.RunAll();
        return !connection.IsClosed;
    }
}
