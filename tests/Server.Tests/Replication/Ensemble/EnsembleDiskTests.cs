using Coordination.Protocol;
using Coordination.Server.Replication;

namespace Coordination.Server.Tests.Replication.Ensemble;

/// <summary>
/// A member with a nearly full disk is suspended (stops replicating and serving) if the other members form a quorum. Otherwise the ensemble
/// refuses writes but keeps sessions working.
/// </summary>
public sealed class EnsembleDiskTests
{
    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 12)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Follower_with_a_full_disk_is_suspended_from_the_ensemble_and_catches_up_when_space_is_freed(int seed)
    {
        ScriptedEnsemble cluster = new(seed);
        ScriptedMember full = cluster.Followers[seed % 2];
        TestClient its = full.Connect();
        TestClient other = cluster.Leader.Connect();
        Fill(full);
        cluster.Until(() => full.Replica!.Status.IsSuspendedForDisk, "the member is suspended");
        Assert.Equal(CloseReason.NotServing, its.Closed);
        Zxid end = full.Replica!.Ensemble!.History.Last;
        for (int i = 0; i < 20; i++)
            other.CreateOrFail($"/n{i}");
        cluster.Pass(5_000);
        Assert.Equal(end, full.Replica!.Ensemble!.History.Last);
        Assert.Null(TryConnect(cluster, full));

        Empty(full);
        cluster.Settle();
        Assert.Equal(ErrorCode.Ok, full.Connect().Exists("/n19").Error);
        Assert.Equal("/again", full.Connect().CreateOrFail("/again"));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Leader_with_a_full_disk_transfers_leadership_and_is_suspended_from_the_ensemble(int seed)
    {
        ScriptedEnsemble cluster = new(seed, historyBytes: 1 << 20);
        ScriptedMember full = cluster.Leader;
        TestClient[] clients = [.. cluster.Followers.Select(static member => member.Connect())];
        int[] sent = [.. clients.Select((client, i) => client.Send(OpCode.Create, new CreateRequest($"/c{i}", [], Acl.Open, CreateMode.Persistent)))];
        Fill(full);
        cluster.Until(() => full.Replica!.Status.IsSuspendedForDisk && cluster.Members.Any(static member => member.IsLeading), "another one leads, and it rests");
        cluster.Pass(1_000);
        for (int i = 0; i < clients.Length; i++)
        {
            Reply reply = clients[i].Next();
            Assert.Equal((sent[i], ErrorCode.Ok), (reply.Header.Xid, reply.Error));
            Assert.Equal($"/after{i}", clients[i].CreateOrFail($"/after{i}"));
        }
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Ensemble_refuses_writes_but_still_opens_sessions_if_most_members_have_a_full_disk(int seed)
    {
        ScriptedEnsemble cluster = new(seed);
        Dictionary<ScriptedMember, TestClient> clients = cluster.Members.ToDictionary(static member => member, static member => member.Connect());
        clients[cluster.Leader].CreateOrFail("/a");
        cluster.Settle();
        ScriptedMember[] full = [.. cluster.Members.OrderBy(member => (member.Sid + seed) % 3).Take(2)];
        ScriptedMember roomy = cluster.Members.Single(member => !full.Contains(member));
        foreach (ScriptedMember member in full)
            member.RunIteration(static replica => replica.SetDiskReserve(true));
        cluster.Pass(3_000);

        // A member may still be suspended, because its disk filled up first and the quorum does not need it.
        ScriptedMember[] serving = [.. cluster.Members.Where(static member => member.Replica!.IsServing)];
        Assert.True(serving.Length >= 2);
        Zxid end = cluster.Leader.Replica!.Ensemble!.History.Last;
        foreach (ScriptedMember member in serving)
        {
            TestClient client = clients[member].Closed == CloseReason.None ? clients[member] : member.Connect();
            end = cluster.Leader.Replica!.Ensemble!.History.Last;
            Assert.Equal(ErrorCode.NotReadOnly, client.Create("/b").Error);
            Assert.Equal(ErrorCode.NotReadOnly, client.Delete("/a").Error);
            Assert.Equal(ErrorCode.Ok, client.Exists("/a").Error);
            Assert.Equal(end, cluster.Leader.Replica!.Ensemble!.History.Last);

            // A multi with only checks, which a lock holder sends to confirm that its session is alive, must still be committed.
            Assert.Equal(ErrorCode.BadVersion, Assert.Single(client.MultiResults(new MultiOperation(OpCode.Check, "/", Version: -2))).Error);
            Assert.NotEqual(end, cluster.Leader.Replica!.Ensemble!.History.Last);
            TestClient passing = member.Connect();
            Assert.Equal(ErrorCode.Ok, passing.Call(OpCode.CloseSession, default(EmptyRecord)).Error);
        }

        Empty(full[0]);
        cluster.Until(
            () => cluster.Members.Count(static member => member.Replica is { IsServing: true, RefusesWrites: false }) >= 2,
            "writes are accepted");
        cluster.Pass(1_000);
        Assert.Equal("/b", roomy.Connect().CreateOrFail("/b"));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Member_suspended_for_a_full_disk_rejoins_when_the_quorum_needs_it(int seed)
    {
        ScriptedEnsemble cluster = new(seed);
        cluster.Leader.Connect().CreateOrFail("/a");
        ScriptedMember full = cluster.Followers[seed % 2];
        Fill(full);
        cluster.Until(() => full.Replica!.Status.IsSuspendedForDisk, "the member is suspended");
        ScriptedMember dead = seed % 3 == 0 ? cluster.Leader : cluster.Followers[0];
        cluster.Crash(dead);
        cluster.Until(() => full.Replica!.IsServing, "the member serves again");

        // The crashed member may come back soon, so for a limited time the member with the full disk logs writes into its reserved disk
        // space.
        cluster.Pass(1_000);
        Assert.Equal("/during", full.Connect().CreateOrFail("/during"));
        cluster.Pass(2_000);
        Assert.Equal(ErrorCode.NotReadOnly, full.Connect().Create("/b").Error);
        Assert.Equal(ErrorCode.Ok, full.Connect().Exists("/a").Error);

        dead.Start();
        cluster.Until(() => full.Replica!.Status.IsSuspendedForDisk, "the member is suspended again");
        cluster.Pass(1_000);
        Assert.Equal("/b", dead.Connect().CreateOrFail("/b"));
    }

    /// <summary>The leader's election port is briefly unreachable, and the suspended member assumes that the leader has failed.</summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    public void Member_with_a_full_disk_that_reconnects_is_suspended_again_without_receiving_entries(int seed)
    {
        ScriptedEnsemble cluster = new(seed, historyBytes: seed % 2 == 0 ? 4000 : 1 << 20);
        ScriptedMember full = cluster.Followers[seed % 2];
        TestClient other = cluster.Leader.Connect();
        Fill(full);
        cluster.Until(() => full.Replica!.Status.IsSuspendedForDisk, "the member is suspended");
        Zxid end = full.Replica!.Ensemble!.History.Last;
        for (int i = 0; i < 50; i++)
            other.CreateOrFail($"/n{i}");
        full.RunIteration(replica => replica.Ensemble!.SetReachable(cluster.Leader.Sid, false));
        Assert.False(full.Replica!.Status.IsSuspendedForDisk);
        cluster.Until(() => full.Replica!.Status.IsSuspendedForDisk, "the member is suspended again");
        Assert.Equal(end, full.Replica!.Ensemble!.History.Last);
        Assert.Equal("/after", other.CreateOrFail("/after"));
        Empty(full);
        cluster.Settle();
        Assert.Equal(ErrorCode.Ok, full.Connect().Exists("/n49").Error);
    }

    /// <summary>With one of three members suspended, the leader has only one follower.</summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    public void Brief_link_loss_causes_no_election_while_another_member_is_suspended_for_a_full_disk(int seed)
    {
        ScriptedEnsemble cluster = new(seed);
        ScriptedMember full = cluster.Followers[seed % 2];
        Fill(full);
        cluster.Until(() => full.Replica!.Status.IsSuspendedForDisk, "the member is suspended");
        ScriptedMember leader = cluster.Leader;
        ScriptedMember other = cluster.Followers.Single();
        int epoch = leader.Replica!.Status.Epoch;
        cluster.Cut(leader, other);
        cluster.Heal();
        cluster.Until(() => !other.Replica!.IsServing, "the link is lost");
        cluster.Until(() => other.Replica!.IsServing, "the member follows again");
        cluster.Pass(2_000);
        Assert.Equal((true, true, epoch), (leader.IsLeading, full.Replica!.Status.IsSuspendedForDisk, leader.Replica!.Status.Epoch));
    }

    /// <summary>The trees must stay equal throughout, and all members must serve at the end.</summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    public void Ensemble_serves_after_disks_fill_and_empty_at_random(int seed)
    {
        ScriptedEnsemble cluster = new(seed, voters: seed % 2 == 0 ? 3 : 5, observers: seed % 3);
        Random random = new(seed);
        ScriptedMember[] members = [.. cluster.Members];
        int written = 0;
        for (int round = 0; round < 25; round++)
        {
            ScriptedMember member = members[random.Next(members.Length)];
            bool isFull = random.Next(2) == 0;
            member.RunIteration(replica => replica.SetDiskReserve(isFull));
            for (int steps = random.Next(200); steps > 0; steps--)
                cluster.Step();
            if (TryConnect(cluster, members[random.Next(members.Length)]) is not { } client)
                continue;

            client.Send(OpCode.Create, new CreateRequest($"/r{round}", [], Acl.Open, CreateMode.Persistent));
            cluster.Until(() => client.Waiting > 0 || client.Closed != CloseReason.None, "an answer");
            written += client.Waiting > 0 && client.Next().Error == ErrorCode.Ok ? 1 : 0;
        }

        foreach (ScriptedMember member in members)
            Empty(member);
        cluster.Settle();
        Assert.Equal("/end", members[^1].Connect().CreateOrFail("/end"));
        Assert.True(written > 0);
    }

    /// <summary>Opens a session, or returns null if the server rejects the connection.</summary>
    private static TestClient? TryConnect(ScriptedEnsemble cluster, ScriptedMember member)
    {
        TestClient client = member.Accept();
        client.SendConnect(new ConnectRequest(0, 0, 30_000, 0, new byte[16], false));
        cluster.Until(() => client.Waiting > 0 || client.Closed != CloseReason.None, "an answer to the handshake");
        if (client.Waiting == 0)
            return null;

        client.Handshake = client.ReadConnectResponse();
        return client;
    }

    private static void Fill(ScriptedMember member) => member.RunIteration(static replica => replica.SetDiskReserve(true));

    private static void Empty(ScriptedMember member) => member.RunIteration(static replica => replica.SetDiskReserve(false));
}
