using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;

namespace Coordination.Server.Tests.Replication.Ensemble;

/// <summary>Sessions local to one member, as with Apache's <c>localSessionsEnabled</c> and <c>localSessionsUpgradingEnabled</c>.</summary>
public sealed class LocalSessionTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Local_session_opens_and_closes_without_a_transaction(long sid)
    {
        ScriptedEnsemble cluster = NewEnsemble();
        ScriptedMember member = cluster[sid];
        Zxid before = member.Replica!.LastProcessed;
        TestClient client = member.Connect();
        Assert.Equal(before, member.Replica.LastProcessed);
        Assert.Equal(sid, client.SessionId >> 56);
        Assert.Single(member.Replica.LocalSessions);

        Assert.Equal("/a", client.CreateOrFail("/a"));
        Assert.Equal(ErrorCode.Ok, client.SetData("/a", [1]).Error);
        Assert.Equal(ErrorCode.Ok, client.Call(OpCode.Sync, new SyncRequest("/")).Error);
        Reply end = client.Call(OpCode.CloseSession, default(EmptyRecord));
        Assert.Equal(ErrorCode.Ok, end.Error);
        Assert.Equal(member.Replica.LastSeen.Value, end.Zxid);
        Assert.Equal(2, (int)(member.Replica.LastProcessed.Value & int.MaxValue));
        Assert.Equal(CloseReason.SessionClosed, client.Closed);
        cluster.Settle();
        Assert.All(cluster.Members, static m => Assert.Equal((0, 0), (m.Replica!.State.Sessions.Count, m.Replica.LocalSessions.Count)));
        Assert.DoesNotContain(Log(cluster), static t => t.Record is CreateSessionTransaction or CloseSessionTransaction);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void First_ephemeral_upgrades_a_local_session_to_a_global_one(long sid)
    {
        ScriptedEnsemble cluster = NewEnsemble();
        TestClient client = cluster[sid].Connect();
        Assert.Equal("/e", client.CreateOrFail("/e", CreateMode.Ephemeral));
        Assert.Equal(client.SessionId, client.Stat("/e").EphemeralOwner);
        Assert.Equal("/f0000000001", client.CreateOrFail("/f", CreateMode.EphemeralSequential));
        cluster.Settle();
        Assert.Single(Log(cluster), t => t.Record is CreateSessionTransaction && t.Header.SessionId == client.SessionId);
        Assert.All(cluster.Members, static m => Assert.Equal((1, 0), (m.Replica!.State.Sessions.Count, m.Replica.LocalSessions.Count)));

        // The session can now move, and closing it takes effect on all members.
        TestClient moved = cluster[sid % 4 + 1].Reattach(client);
        Assert.Equal(client.SessionId, moved.SessionId);
        Assert.Equal(ErrorCode.Ok, moved.Call(OpCode.CloseSession, default(EmptyRecord)).Error);
        cluster.Settle();
        Assert.All(cluster.Members, static m => Assert.Null(m.Replica!.State.Tree.Find("/e")));
    }

    [Fact]
    public void Ephemeral_in_a_multi_upgrades_the_session_and_later_requests_keep_their_order()
    {
        ScriptedEnsemble cluster = NewEnsemble();
        TestClient client = cluster.Followers[0].Connect();
        int multi = client.Send(OpCode.Multi, new MultiRequest([Create("/p", CreateMode.Persistent), Create("/p/x", CreateMode.Persistent), Create("/e", CreateMode.Ephemeral)]));
        int read = client.Send(OpCode.Exists, new ExistsRequest("/e", false));
        int close = client.Send(OpCode.CloseSession, default(EmptyRecord));
        Assert.Equal(multi, client.Next().Header.Xid);
        Reply seen = client.Next();
        Assert.Equal((read, client.SessionId), (seen.Header.Xid, seen.Read<ExistsResponse>().Stat.EphemeralOwner));
        Assert.Equal(close, client.Next().Header.Xid);
        cluster.Settle();
        Assert.Single(Log(cluster), static t => t.Record is CreateSessionTransaction);
        Assert.Single(Log(cluster), static t => t.Record is CloseSessionTransaction);
        Assert.All(cluster.Members, static m => Assert.Null(m.Replica!.State.Tree.Find("/e")));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Local_session_cannot_create_ephemerals_if_upgrading_to_a_global_session_is_disabled(bool atLeader)
    {
        ScriptedEnsemble cluster = NewEnsemble(upgrades: false);
        TestClient client = (atLeader ? cluster.Leader : cluster.Followers[0]).Connect();
        Assert.Equal(ErrorCode.EphemeralOnLocalSession, client.Create("/e", mode: CreateMode.Ephemeral).Error);
        Assert.Equal(ErrorCode.EphemeralOnLocalSession, client.Create2("/e", mode: CreateMode.EphemeralSequential).Error);

        // As in Apache, the leader treats a learner's local session as expired. For a multi, the client receives that error unchanged.
        IReadOnlyList<MultiResult> results = client.MultiResults(Create("/p", CreateMode.Persistent), Create("/e", CreateMode.Ephemeral));
        Assert.Equal(
            [ErrorCode.Ok, atLeader ? ErrorCode.EphemeralOnLocalSession : ErrorCode.SessionExpired], results.Select(static result => result.Error));
        Assert.Equal("/p", client.CreateOrFail("/p"));
        Assert.DoesNotContain(Log(cluster), static t => t.Record is CreateSessionTransaction);
        cluster.Settle();
    }

    [Fact]
    public void Local_session_can_be_resumed_only_on_its_own_server()
    {
        ScriptedEnsemble cluster = NewEnsemble();
        TestClient client = cluster.Followers[0].Connect();
        client.CreateOrFail("/a");
        cluster.Settle();
        foreach (ScriptedMember other in new[] { cluster.Leader, cluster.Followers[1], cluster[4] })
        {
            TestClient outsider = other.Reattach(client);
            Assert.Equal((0L, CloseReason.HandshakeRefused), (outsider.SessionId, outsider.Closed));
        }

        TestClient again = cluster.Followers[0].Reattach(client);
        Assert.Equal(client.SessionId, again.SessionId);
        Assert.Equal(CloseReason.SessionMovedHere, client.Closed);
        Assert.Equal("/b", again.CreateOrFail("/b"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Resumed_local_session_sees_the_writes_of_its_previous_connection(bool atLeader)
    {
        ScriptedEnsemble cluster = NewEnsemble();
        ScriptedMember member = atLeader ? cluster.Leader : cluster.Followers[0];
        TestClient client = member.Connect();
        client.Send(OpCode.Create, new CreateRequest("/late", [], Acl.Open, CreateMode.Persistent));
        TestClient again = member.Reattach(client);
        Assert.Equal(client.SessionId, again.SessionId);
        Assert.Equal(ErrorCode.Ok, again.Exists("/late").Error);

        again.Send(OpCode.Create, new CreateRequest("/mine", [], Acl.Open, CreateMode.Ephemeral));
        TestClient upgraded = member.Reattach(again);
        Assert.Equal(client.SessionId, upgraded.SessionId);
        Assert.Equal(client.SessionId, upgraded.Stat("/mine").EphemeralOwner);
        cluster.Settle();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Silent_local_session_expires_on_its_server_without_a_transaction(long sid)
    {
        ScriptedEnsemble cluster = NewEnsemble();
        Zxid before = cluster.Leader.Replica!.LastProcessed;
        TestClient silent = cluster[sid].Connect(timeout: 1000);
        TestClient active = cluster[sid].Connect(timeout: 1000);
        for (int i = 0; i < 10; i++)
        {
            cluster.Pass(400);
            active.Send(OpCode.Ping, default(EmptyRecord));
            Assert.Equal(WellKnownXid.Ping, active.Next().Header.Xid);
        }

        Assert.Equal(CloseReason.SessionExpired, silent.Closed);
        Assert.Equal(0, cluster[sid].Reattach(silent).SessionId);
        Assert.Equal(ErrorCode.Ok, active.Exists("/").Error);
        Assert.Single(cluster[sid].Replica!.LocalSessions);
        Assert.Equal(before, cluster.Leader.Replica.LastProcessed);
    }

    [Fact]
    public void Session_upgraded_from_local_to_global_is_expired_by_the_leader()
    {
        ScriptedEnsemble cluster = NewEnsemble();
        TestClient client = cluster.Followers[0].Connect(timeout: 1000);
        client.CreateOrFail("/e", CreateMode.Ephemeral);
        for (int i = 0; i < 10; i++)
        {
            cluster.Pass(400);
            client.Send(OpCode.Ping, default(EmptyRecord));
            Assert.Equal(WellKnownXid.Ping, client.Next().Header.Xid);
        }

        cluster.Pass(2500);
        Assert.Equal(CloseReason.SessionExpired, client.Closed);
        Assert.Single(Log(cluster), static t => t.Record is CloseSessionTransaction);
        Assert.All(cluster.Members, static m => Assert.Null(m.Replica!.State.Tree.Find("/e")));
    }

    [Fact]
    public void Local_session_and_its_connection_survive_a_failover()
    {
        ScriptedEnsemble cluster = NewEnsemble();
        ScriptedMember follower = cluster.Followers[0];
        TestClient client = follower.Connect();
        client.CreateOrFail("/a");
        cluster.Settle();
        cluster.Crash(cluster.Leader);
        cluster.Until(() => cluster.Members.Any(static m => m.IsLeading) && follower.Replica!.IsServing, "another member leads");
        Assert.Equal(CloseReason.None, client.Closed);
        Assert.Equal("/b", client.CreateOrFail("/b"));
        Assert.Equal("/e", client.CreateOrFail("/e", CreateMode.Ephemeral));
        Assert.Equal(client.SessionId, client.Stat("/e").EphemeralOwner);
    }

    [Fact]
    public void Local_session_stays_local_if_the_leader_dies_before_upgrading_it_to_a_global_session()
    {
        ScriptedEnsemble cluster = NewEnsemble();
        ScriptedMember follower = cluster.Followers[0];
        TestClient client = follower.Connect();
        ScriptedMember leader = cluster.Leader;
        cluster.Cut(leader, follower);
        cluster.Crash(leader);
        client.Send(OpCode.Create, new CreateRequest("/e", [], Acl.Open, CreateMode.Ephemeral));
        cluster.Heal();
        cluster.Until(() => cluster.Members.Any(static m => m.IsLeading) && follower.Replica!.IsServing, "another member leads");
        Assert.Equal(CloseReason.OutcomeUnknown, client.Closed);
        Assert.Single(follower.Replica!.LocalSessions);

        TestClient again = follower.Reattach(client);
        Assert.Equal(client.SessionId, again.SessionId);
        Assert.Equal(ErrorCode.NoNode, again.Exists("/e").Error);
        Assert.Equal("/e", again.CreateOrFail("/e", CreateMode.Ephemeral));
        Assert.Empty(follower.Replica.LocalSessions);
        Assert.Equal(client.SessionId, again.Stat("/e").EphemeralOwner);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Session_whose_upgrade_is_hidden_by_a_snapshot_resumes_only_if_it_has_not_ended(bool hasEnded)
    {
        ScriptedEnsemble cluster = NewEnsemble();
        ScriptedMember away = cluster.Followers[0];
        (TestClient client, TestClient bystander) = (away.Connect(), away.Connect());
        client.Send(OpCode.Create, new CreateRequest("/e", [], Acl.Open, CreateMode.Ephemeral));
        cluster.Until(IsGlobal, "the leader has upgraded the session");
        cluster.Isolate(away);
        cluster.Until(() => !away.Replica!.IsServing, "the member has noticed");
        cluster.Until(() => IsGlobal() != hasEnded, "the session has expired, if it should");
        TestClient writer = cluster.Leader.Connect();
        for (int i = 0; i < 5; i++)
            Assert.Equal(ErrorCode.Ok, writer.SetData("/", new byte[2000]).Error);

        cluster.Heal();
        cluster.Settle();

        Assert.Equal(bystander.SessionId, Assert.Single(away.Replica!.LocalSessions).Id);
        Assert.Equal(hasEnded ? 0 : client.SessionId, away.Reattach(client).SessionId);

        bool IsGlobal() => cluster.Leader.Replica!.State.Sessions.TryGet(client.SessionId, out _);
    }

    [Fact]
    public void Leader_keeps_no_state_for_local_sessions_of_followers()
    {
        ScriptedEnsemble cluster = NewEnsemble(upgrades: false);
        for (int i = 0; i < 20; i++)
        {
            TestClient client = cluster.Followers[0].Connect();
            client.CreateOrFail($"/{i}");
            Assert.Equal(ErrorCode.Ok, client.Call(OpCode.CloseSession, default(EmptyRecord)).Error);
        }

        cluster.Settle();
        Assert.Equal(0, cluster.Leader.Replica!.KnownCallers);
    }

    private static ScriptedEnsemble NewEnsemble(bool upgrades = true) =>
        new(observers: 1, options: options => options with { LocalSessions = true, UpgradesLocalSessions = upgrades });

    private static List<Transaction> Log(ScriptedEnsemble cluster) => [.. cluster.Leader.Log.Select(static entry => TransactionCodec.Read(entry.Bytes))];

    private static MultiOperation Create(string path, CreateMode mode) => new(OpCode.Create, path, [], [.. Acl.Open], mode);
}
