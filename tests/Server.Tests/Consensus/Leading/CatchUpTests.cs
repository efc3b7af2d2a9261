using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Tests.Consensus.Cluster;

namespace Coordination.Server.Tests.Consensus.Leading;

public sealed class CatchUpTests
{
    [Theory]
    [InlineData(true, false, false)]
    [InlineData(true, false, true)]
    [InlineData(true, true, false)]
    [InlineData(false, false, false)]
    public void Learner_catches_up_if_it_receives_entries_faster_than_clients_write_them(
        bool isCoordination, bool isObserver, bool needsSnapshot)
    {
        CoreScript leader = new(sid: 3, voters: 3, observers: 1, options: static options => options with { MaxHistoryBytes = 400 });
        leader.Vote(from: 1, leader: 3);
        leader.Vote(from: 2, leader: 3);
        ScriptLink follower = leader.AcceptLearner(isCoordination: true, sid: 1, accepted: 0);
        follower.Receive("AckEpoch 0x0 00000000", "Ack 0x100000000");
        Write(50);

        ScriptLink late = leader.AcceptLearner(isCoordination, sid: isObserver ? 4 : 2, accepted: 1, isObserver);
        Zxid sent = Zxid.Create(1, 5);
        late.Receive($"AckEpoch {(needsSnapshot ? Zxid.Zero : sent)} FFFFFFFF");
        leader.RunIteration(core =>
        {
            if (needsSnapshot)
                core.SnapshotSent(late.Link, sent);
            else
                core.HistoryLocated(late.Link, sent);
        });

        // The writers add one entry for every two that the learner receives.
        for (int round = 0; round < 10 && !late.Link.Learner!.IsLive; round++)
        {
            TransferCommand command = leader.Transfers[^1];
            Assert.Equal((TransferKind.SendHistory, sent), (command.Kind, command.After));
            Assert.True(command.UpTo <= leader.Core.LastCommitted);
            Write((command.UpTo.Counter - sent.Counter + 1) / 2);
            sent = command.UpTo;
            leader.RunIteration(core => core.HistorySent(late.Link, command.UpTo));
        }

        string[] packets = late.TakeSent();
        Assert.Equal("NewLeader 0x100000000 config", packets[^1]);
        Assert.Equal(
            Enumerable.Range((int)sent.Counter + 1, (int)(leader.Core.LastCommitted.Counter - sent.Counter))
                .Select(static counter => $"Commit {Zxid.Create(1, (uint)counter)}"),
            packets.Where(static packet => packet.StartsWith("Commit ", StringComparison.Ordinal)));

        void Write(long count)
        {
            for (int i = 0; i < count; i++)
                follower.Receive($"Ack {leader.Propose()}");
        }
    }
}
