using System.Text;
using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Operations;
using Coordination.Server.Replication;

namespace Coordination.Server.Tests.Replication.Ensemble;

public sealed class EnsembleReconfigurationTests
{
    private const string ConfigPath = "/zookeeper/config";

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 10)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Added_server_counts_toward_the_quorum(int seed)
    {
        ScriptedEnsemble cluster = new(seed, spares: 1);
        TestClient client = cluster.Followers[0].Connect();
        Reply reply = client.Call(OpCode.Reconfig, Join(4));
        QuorumConfiguration next = Shown(reply);
        Assert.Equal(reply.Zxid, next.Version);
        Assert.Equal([1L, 2, 3, 4], next.Members.Select(static member => member.Id));
        GetDataResponse response = reply.Read<GetDataResponse>();
        Assert.Equal((reply.Zxid, -1), (response.Stat.Mzxid, response.Stat.Version));
        cluster.Settle();
        foreach (ScriptedMember member in cluster.Members)
        {
            Assert.Equal(next.Version, member.Replica!.Ensemble!.Membership.Committed.Version);
            Assert.Null(member.Replica.Ensemble.Membership.Proposed);
            Assert.Equal(next.Version, Shown(member.Connect().Call(OpCode.GetData, new GetDataRequest(ConfigPath, false))).Version);
            cluster.Until(() => !member.IsDiskBusy, "the disk is quiet");
            (QuorumConfiguration? committed, QuorumConfiguration? proposed) = member.Server.ReadConfigurations();
            Assert.Equal((next.Version, null), (committed!.Version, proposed));
        }

        // The quorum is now three of four, including the new member.
        cluster.Crash(cluster.Followers.First(static member => member.Sid != 4));
        Assert.Equal("/a", client.Closed == CloseReason.None ? client.CreateOrFail("/a") : cluster.Followers[0].Connect().CreateOrFail("/a"));
        cluster.Crash(cluster.Followers.First(static member => member.Sid != 4));
        cluster.Until(() => !cluster.Members.Any(static member => member.IsLeading), "two of four voters cannot lead");
    }

    /// <summary>
    /// The exception type matters: this one only closes the connection to the leader, whereas a failed invariant would stop the server now
    /// and at every later start.
    /// </summary>
    [Fact]
    public void Log_entry_with_an_invalid_member_list_causes_a_QuorumConfigurationException()
    {
        byte[] text = Encoding.UTF8.GetBytes("server.1=a:1:2\nserver.2=b:1:2:observer\ngroup.1=1:2");
        using var entry = new FrameBuffer();
        var writer = new JuteWriter(entry);
        var record = new SetDataTransaction(OpCode.Reconfig, ConfigPath, text, -1);
        TransactionCodec.Write(new Transaction(new TransactionHeader(1, 1, new Zxid(1), 0), record, null), ref writer);
        writer.Flush();
        IPeerEvents replica = new ScriptedEnsemble().Leader.Replica!;
        Assert.Throws<QuorumConfigurationException>(() => replica.FindConfiguration(entry.WrittenSpan));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Removed_leader_transfers_leadership_and_no_write_fails(int seed)
    {
        ScriptedEnsemble cluster = new(seed, spares: 0);
        ScriptedMember old = cluster.Leader;
        TestClient[] clients = [.. cluster.Members.Select(static member => member.Connect())];
        Reply reply = clients[0].Call(OpCode.Reconfig, Leave(old.Sid));
        Assert.Equal(ErrorCode.Ok, reply.Error);
        cluster.Until(() => cluster.Members.Any(member => member.IsLeading && member != old), "another member leads");
        foreach (TestClient client in clients)
            Assert.Equal($"/w{client.SessionId:x}", client.CreateOrFail($"/w{client.SessionId:x}"));
        cluster.Settle();
        Assert.Equal(PeerState.Following, old.Replica!.Status.State);

        // The removed server has no vote: the other two work without it, and it cannot form a quorum with just one of them.
        cluster.Crash(old);
        Assert.Equal("/without", cluster.Leader.Connect().CreateOrFail("/without"));
        old.Start();
        cluster.Settle();
        cluster.Crash(cluster.Followers.Single(member => member != old));
        cluster.Until(() => !cluster.Members.Any(static member => member.IsLeading), "one of two voters cannot lead");
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Voter_can_become_an_observer_and_an_observer_a_voter(int seed)
    {
        ScriptedEnsemble cluster = new(seed, voters: 3, observers: 1, spares: 0);
        ScriptedMember voter = cluster.Followers[0];
        TestClient client = cluster.Leader.Connect();
        string joining = $"server.{voter.Sid}={ScriptedEnsemble.MemberOf(voter.Sid, votes: false)}";
        Assert.Equal(ErrorCode.BadArguments, client.Error(OpCode.Reconfig, new ReconfigRequest("server.7=nonsense", null, null, -1)));
        Assert.Equal(ErrorCode.Ok, client.Call(OpCode.Reconfig, new ReconfigRequest(joining, null, null, -1)).Error);
        cluster.Until(() => voter.Replica is { IsServing: true, Status.State: PeerState.Observing }, "the voter observes");
        Assert.Equal(ErrorCode.Ok, client.Call(OpCode.Reconfig, Join(4)).Error);
        cluster.Until(() => cluster[4].Replica is { IsServing: true, Status.State: PeerState.Following }, "the observer votes");
        cluster.Settle();
        Assert.Equal("/a", voter.Connect().CreateOrFail("/a"));
        cluster.Crash(voter);
        cluster.Crash(cluster.Leader);
        cluster.Until(() => cluster.Members.Any(static member => member.IsLeading), "two voters of three are enough");
    }

    [Fact]
    public void Invalid_reconfiguration_is_refused_with_Apaches_error_code()
    {
        ScriptedEnsemble cluster = new(spares: 1);
        TestClient client = cluster.Leader.Connect();
        long version = Shown(client.Call(OpCode.GetData, new GetDataRequest(ConfigPath, false))).Version;
        Assert.Equal(Zxid.Create(1, 0).Value, version);
        Assert.Equal(ErrorCode.BadVersion, client.Error(OpCode.Reconfig, Join(4) with { ExpectedConfigId = version + 1 }));
        Assert.Equal(ErrorCode.BadArguments, client.Error(OpCode.Reconfig, new ReconfigRequest(null, "1,2", null, -1)));
        cluster.Crash(cluster[4]);
        cluster.Pass(10_000);
        string alone = $"server.4={ScriptedEnsemble.MemberOf(4)},server.1={ScriptedEnsemble.MemberOf(1)}";
        Assert.Equal(ErrorCode.NewConfigNoQuorum, client.Error(OpCode.Reconfig, new ReconfigRequest(null, null, alone, -1)));
        Assert.Equal(ErrorCode.Ok, client.Call(OpCode.Reconfig, Join(4) with { ExpectedConfigId = version }).Error);
    }

    /// <summary>
    /// In the request, <c>\u003a</c> is literal text. Parsing the member list from the log would unescape that text to a colon, which makes
    /// the list invalid.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Reconfig_is_refused_if_its_member_list_could_not_be_parsed_back_from_the_log(bool throughFollower)
    {
        ScriptedEnsemble cluster = new(spares: 1);
        TestClient client = (throughFollower ? cluster.Followers[0] : cluster.Leader).Connect();
        Assert.Equal(ErrorCode.BadArguments, client.Error(OpCode.Reconfig, new ReconfigRequest(@"server.4=a\u003a5:1:2;3", null, null, -1)));
        Assert.Equal(ErrorCode.Ok, client.Call(OpCode.Reconfig, Join(4)).Error);
    }

    /// <summary>Incremental reconfigurations could otherwise grow the member list beyond the size that a member can read.</summary>
    [Fact]
    public void Member_list_larger_than_the_buffer_limit_is_refused()
    {
        ScriptedEnsemble cluster = new(spares: 0, options: static options => options with { MaxBufferBytes = 4096 });
        TestClient client = cluster.Leader.Connect();
        ErrorCode last = ErrorCode.Ok;
        int joined = 0;
        for (; last == ErrorCode.Ok && joined < 10; joined++)
        {
            string host = new((char)('a' + joined), 500);
            last = client.Call(OpCode.Reconfig, new ReconfigRequest($"server.{10 + joined}={host}:1:2:observer;{host}:3", null, null, -1)).Error;
            cluster.Settle();
        }

        Assert.Equal(ErrorCode.BadArguments, last);
        Assert.InRange(joined, 3, 9);
        Assert.InRange(client.Call(OpCode.GetData, new GetDataRequest(ConfigPath, false)).Read<GetDataResponse>().Data!.Length, 2000, 4096);
    }

    [Fact]
    public void Second_reconfiguration_is_refused_while_the_first_is_in_progress()
    {
        ScriptedEnsemble cluster = new(spares: 1);
        TestClient client = cluster.Leader.Connect();
        ScriptedMember[] followers = [.. cluster.Members.Where(member => member != cluster.Leader)];
        foreach (ScriptedMember follower in followers)
            follower.IsDiskHeld = true;
        int first = client.Send(OpCode.Reconfig, Join(4));
        int second = client.Send(OpCode.Reconfig, Leave(4));
        cluster.Drain();
        Assert.Equal(0, client.Waiting);
        foreach (ScriptedMember follower in followers)
            follower.IsDiskHeld = false;
        Reply done = client.Next();
        Reply refused = client.Next();
        Assert.Equal((first, ErrorCode.Ok), (done.Header.Xid, done.Error));
        Assert.Equal((second, ErrorCode.ReconfigInProgress), (refused.Header.Xid, refused.Error));
    }

    [Fact]
    public void Watch_on_the_config_znode_of_a_follower_fires_once_after_a_reconfiguration()
    {
        ScriptedEnsemble cluster = new(spares: 1);
        TestClient watcher = cluster.Followers[0].Connect();
        watcher.Call(OpCode.GetData, new GetDataRequest(ConfigPath, true));
        TestClient client = cluster.Leader.Connect();
        Assert.Equal(ErrorCode.Ok, client.Call(OpCode.Reconfig, Join(4)).Error);
        cluster.Settle();
        Assert.Equal([(WatchEventType.NodeDataChanged, ConfigPath)], watcher.Events());
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Reconfiguration_interrupted_by_a_leader_crash_is_completed_or_discarded_everywhere(int seed)
    {
        ScriptedEnsemble cluster = new(seed, spares: 2);
        Random random = new(seed);
        ScriptedMember leader = cluster.Leader;
        TestClient client = leader.Connect();
        client.Send(OpCode.Reconfig, new ReconfigRequest(null, null, Members(1, 2, 4, 5), -1));
        for (int steps = random.Next(40); steps > 0; steps--)
            cluster.Step();
        if (client.Waiting == 0)
            cluster.Crash(leader);
        cluster.Until(() => cluster.Members.Any(static member => member.IsLeading), "a member leads");
        foreach (ScriptedMember member in cluster.Members.Where(static member => member.Replica is null))
            member.Start();
        cluster.Settle();
        Assert.Single(cluster.Members.Select(static member => member.Replica!.Ensemble!.Membership.Committed.Version).Distinct());
        Assert.All(cluster.Members, static member => Assert.Null(member.Replica!.Ensemble!.Membership.Proposed));
    }

    internal static ReconfigRequest Join(long sid) => new($"server.{sid}={ScriptedEnsemble.MemberOf(sid)}", null, null, -1);

    internal static ReconfigRequest Leave(long sid) => new(null, $"{sid}", null, -1);

    internal static string Members(params long[] sids) => string.Join(',', sids.Select(static sid => $"server.{sid}={ScriptedEnsemble.MemberOf(sid)}"));

    private static QuorumConfiguration Shown(Reply reply) =>
        QuorumConfiguration.Parse(Encoding.UTF8.GetString(reply.Read<GetDataResponse>().Data!));
}
