using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;

namespace Coordination.Server.Tests.Replication.Ensemble;

/// <summary>Tests clients that time out while resuming a session and retry on the same server.</summary>
public sealed class ResumeRetryTests
{
    /// <summary>If each attempt needed its own commit, a client could never reconnect while commits take longer than its timeout.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Retried_session_resume_completes_as_soon_as_the_first_attempt_commits(bool toLeader)
    {
        ScriptedEnsemble cluster = new();
        ScriptedMember leader = cluster.Leader;
        ScriptedMember slow = cluster.Followers[1];
        ScriptedMember home = toLeader ? leader : cluster.Followers[0];
        TestClient old = slow.Connect();
        TestClient other = slow.Connect();
        cluster.Settle();
        leader.IsDiskHeld = slow.IsDiskHeld = true;
        BeginResume(old, home);
        cluster.Drain();
        BeginResume(other, home);
        cluster.Drain();
        TestClient back = BeginResume(old, home);
        cluster.Drain();
        Assert.Equal(0, back.Waiting);

        // The first pending entry is now durable on two of three members, and the later entries on only one.
        leader.Server.DiskJobs.CompleteOldest();
        cluster.Drain();
        Assert.Equal(1, back.Waiting);
        Assert.Equal(old.SessionId, back.ReadConnectResponse().SessionId);

        leader.IsDiskHeld = slow.IsDiskHeld = false;
        Assert.Equal("/a", back.CreateOrFail("/a"));
        cluster.Settle();
        Assert.Single(leader.Log, entry => IsMoveOf(old, TransactionCodec.Read(entry.Bytes).Header));
    }

    [Fact]
    public void Session_resume_on_a_follower_waits_for_the_sessions_writes_but_not_for_the_leaders_disk()
    {
        ScriptedEnsemble cluster = new();
        ScriptedMember home = cluster.Followers[0];
        ScriptedMember other = cluster.Followers[1];
        TestClient old = other.Connect();
        cluster.Settle();
        cluster.Leader.IsDiskHeld = true;
        TestClient first = BeginResume(old, home);
        cluster.Drain();
        Assert.Equal(1, first.Waiting);
        Assert.Equal(old.SessionId, first.ReadConnectResponse().SessionId);

        other.IsDiskHeld = true;
        first.Send(OpCode.Create, new CreateRequest("/a", [], Acl.Open, CreateMode.Persistent));
        TestClient second = BeginResume(old, home);
        cluster.Drain();
        Assert.Equal(0, second.Waiting);

        other.IsDiskHeld = false;
        cluster.Drain();
        Assert.Equal(1, second.Waiting);
    }

    /// <summary>The response to the first attempt is in flight when the client retries, and the second attempt is applied last.</summary>
    [Fact]
    public void Retrying_a_session_resume_on_the_same_server_does_not_disconnect_the_client()
    {
        ScriptedEnsemble cluster = new();
        ScriptedMember leader = cluster.Leader;
        ScriptedMember home = cluster.Followers[0];
        ScriptedMember other = cluster.Followers[1];
        TestClient old = other.Connect();
        cluster.Settle();
        Zxid before = leader.Replica!.LastProcessed;
        BeginResume(old, home);
        cluster.Until(() => leader.Replica.LastProcessed > before, "the first response is in flight");
        leader.IsDiskHeld = other.IsDiskHeld = true;
        TestClient back = BeginResume(old, home);
        cluster.Drain();

        leader.IsDiskHeld = other.IsDiskHeld = false;
        AssertResumed(cluster, old, back);
    }

    [Fact]
    public void Session_resume_succeeds_even_if_the_client_tried_another_server_between_two_attempts()
    {
        ScriptedEnsemble cluster = new();
        ScriptedMember leader = cluster.Leader;
        ScriptedMember home = cluster.Followers[0];
        ScriptedMember other = cluster.Followers[1];
        TestClient old = other.Connect();
        cluster.Settle();
        leader.IsDiskHeld = other.IsDiskHeld = true;
        BeginResume(old, home);
        cluster.Drain();
        BeginResume(old, other);
        cluster.Drain();
        TestClient back = BeginResume(old, home);
        cluster.Drain();

        // Only the first of the three attempts is committed.
        leader.Server.DiskJobs.CompleteOldest();
        cluster.Drain();
        Assert.Equal(0, back.Waiting);

        leader.IsDiskHeld = other.IsDiskHeld = false;
        AssertResumed(cluster, old, back);
    }

    /// <summary>The leader has approved the first resume attempt, but the server has not applied enough to complete that handshake.</summary>
    [Fact]
    public void Later_of_two_resume_attempts_gets_the_session_even_if_the_epoch_changes_meanwhile()
    {
        ScriptedEnsemble cluster = new();
        ScriptedMember leader = cluster.Leader;
        ScriptedMember home = cluster.Followers[0];
        TestClient old = cluster.Followers[1].Connect();
        cluster.Settle();
        home.HoldApplying();
        TestClient given = BeginResume(old, home);
        cluster.Drain();
        TestClient back = BeginResume(old, home);

        // The same leader starts a new epoch without having received the second revalidation.
        leader.RunIteration(replica => Assert.True(replica.Ensemble!.TransferLeadershipTo(leader.Sid)));
        cluster.Until(() => !home.Replica!.IsServing, "the follower stops serving");
        home.ResumeApplying();
        Assert.Equal(old.SessionId, back.ReadConnectResponse().SessionId);
        Assert.Equal(CloseReason.SessionMovedHere, given.Closed);
        Assert.Equal("/b", back.CreateOrFail("/b"));
    }

    /// <summary>Asserts that the last connection gets the session and keeps it.</summary>
    private static void AssertResumed(ScriptedEnsemble cluster, TestClient old, TestClient back)
    {
        Assert.Equal(old.SessionId, back.ReadConnectResponse().SessionId);
        cluster.Settle();
        Assert.Equal("/b", back.CreateOrFail("/b"));
    }

    private static bool IsMoveOf(TestClient client, in TransactionHeader header) =>
        header.SessionId == client.SessionId && header.Cxid == WellKnownXid.Notification;

    /// <summary>Sends a handshake that resumes a session, without waiting for the response.</summary>
    private static TestClient BeginResume(TestClient earlier, ScriptedMember member)
    {
        TestClient client = member.Accept();
        client.SendConnect(new ConnectRequest(0, 0, 30_000, earlier.SessionId, earlier.Handshake.Password, false));
        return client;
    }
}
