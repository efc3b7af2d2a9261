using Coordination.Protocol;

namespace Coordination.Server.Tests.Replication.Ensemble;

/// <summary>The writes that a session queues behind a sync share their fsyncs.</summary>
public sealed class WritesAfterSyncTests
{
    private const int Writes = 40;

    [Theory]
    [InlineData(true, Writes)]
    [InlineData(false, Writes)]
    [InlineData(true, 1)]
    [InlineData(false, 1)]
    public void Writes_behind_syncs_share_fsyncs_and_keep_their_order(bool isOnLeader, int writesPerSync)
    {
        ScriptedEnsemble cluster = new(seed: 1, historyBytes: 1 << 20);
        ScriptedMember leader = cluster.Leader;
        TestClient client = (isOnLeader ? leader : cluster.Followers[0]).Connect();
        client.CreateOrFail("/a");
        cluster.Settle();

        // With the disks held, only writes that wait for no fsync are proposed.
        int before = cluster.Entries.Count;
        HoldDisks(cluster, true);
        for (int i = 0; i < Writes; i++)
        {
            if (i % writesPerSync == 0)
                client.Send(OpCode.Sync, new SyncRequest("/a"));
            client.Send(OpCode.SetData, new SetDataRequest("/a", [1], i));
            client.Send(OpCode.Exists, new ExistsRequest("/a", false));
        }

        cluster.Pass(100);
        Assert.Equal(Writes, cluster.Entries.Count - before);
        Assert.Equal(1, client.Waiting);

        HoldDisks(cluster, false);
        for (int i = 0; i < Writes; i++)
        {
            if (i % writesPerSync == 0)
                Assert.Equal("/a", client.Next().Read<SyncResponse>().Path);
            Assert.Equal(i + 1, client.Next().Read<SetDataResponse>().Stat.Version);
            Assert.Equal(i + 1, client.Next().Read<ExistsResponse>().Stat.Version);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_malformed_request_behind_a_sync_is_answered_in_its_place(bool isOnLeader)
    {
        ScriptedEnsemble cluster = new(seed: 2);
        TestClient client = (isOnLeader ? cluster.Leader : cluster.Followers[0]).Connect();
        client.CreateOrFail("/a");

        (int, ErrorCode)[] expected =
        [
            (client.Send(OpCode.Sync, new SyncRequest("/")), ErrorCode.Ok),
            (client.Send(OpCode.SetData, new SetDataRequest("/a", [1], 0)), ErrorCode.Ok),
            (client.Send(OpCode.Sync, default(EmptyRecord)), ErrorCode.MarshallingError),
            (client.Send(OpCode.SetData, default(EmptyRecord)), ErrorCode.MarshallingError),
            (client.Send(OpCode.Sync, new SyncRequest("/")), ErrorCode.Ok),
            (client.Send(OpCode.Sync, new SyncRequest("/")), ErrorCode.Ok),
            (client.Send(OpCode.SetData, new SetDataRequest("/a", [2], 1)), ErrorCode.Ok),
            (client.Send(OpCode.CloseSession, default(EmptyRecord)), ErrorCode.Ok),
        ];

        Reply[] replies = [.. expected.Select(_ => client.Next())];
        Assert.Equal(expected, replies.Select(static reply => (reply.Header.Xid, reply.Error)));
    }

    private static void HoldDisks(ScriptedEnsemble cluster, bool isHeld)
    {
        foreach (ScriptedMember member in cluster.Members)
            member.IsDiskHeld = isHeld;
    }
}
