using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Consensus.Roles;
using Coordination.Server.Diagnostics;
using Coordination.Server.Tests.Consensus.Cluster;
using Coordination.Server.Threading;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Consensus;

/// <summary>A slow member uses a bounded amount of memory, both on the leader and in its own process.</summary>
public sealed class ReplicationLagTests
{
    private const int Backlog = 8000;
    private const int Lag = Backlog / 4;
    private const int EntryBytes = 40;

    [Fact]
    public void Leader_drops_the_follower_that_lags_and_keeps_committing()
    {
        (CoreScript leader, ScriptLink fast, ScriptLink slow) = Leader();
        for (int i = 0; i < 100 && !slow.IsClosed; i++)
            Commit(leader, fast);

        Assert.Equal(LinkCloseReason.TooSlow, slow.Link.Close);
        Assert.InRange(slow.Link.Output.Length, Lag, Lag + 100);
        Assert.Equal(Commit(leader, fast), leader.Core.LastCommitted);
    }

    [Fact]
    public void Dropping_a_follower_that_lags_logs_a_warning()
    {
        (CoreScript leader, ScriptLink fast, ScriptLink slow) = Leader();
        slow.Link.Unsent = 2 * Lag;
        Commit(leader, fast);

        FakeLogger logger = new();
        new ServerLog(logger, new MonotonicClock(new FakeTimeProvider(), true)).Trace(leader.Notes);
        FakeLogRecord warning = Assert.Single(logger.Collector.GetSnapshot(), static record => record.Level == LogLevel.Warning);
        Assert.Equal(726, warning.Id.Id);
        Assert.StartsWith("Disconnected server 2, which is too slow: it lags by", warning.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Uncommitted_proposals_do_not_count_as_follower_lag()
    {
        (CoreScript leader, ScriptLink first, ScriptLink second) = Leader();
        while (first.Link.Output.Length < Lag * 5 / 4)
            leader.Propose();

        Assert.Equal((false, false), (first.IsClosed, second.IsClosed));
    }

    [Fact]
    public void Leader_keeps_a_lagging_follower_that_the_quorum_needs()
    {
        (CoreScript leader, ScriptLink gone, ScriptLink slow) = Leader();
        leader.RunIteration(core => core.Lost(gone.Link));
        slow.Link.Unsent = 2 * Lag;
        Zxid zxid = leader.Propose();

        Assert.False(slow.IsClosed);
        slow.Receive($"Ack {zxid}");
        Assert.Equal(zxid, leader.Core.LastCommitted);
    }

    [Fact]
    public void Follower_pauses_reading_from_the_leader_only_if_too_many_committed_entries_are_not_yet_durable()
    {
        (CoreScript follower, ScriptLink leader) = Follower();
        leader.Receive("Diff 0x0", "NewLeader 0x100000000", "UpToDate -1");
        follower.HoldsDisk = true;
        Zxid[] zxids = [.. Enumerable.Range(1, (Lag / EntryBytes) + 1).Select(static i => Zxid.Create(1, (uint)i))];
        leader.Receive([.. zxids.Select(static zxid => CoreScript.Packet("Proposal", zxid))]);
        leader.Receive([.. zxids[..^1].Select(static zxid => $"Commit {zxid}")]);
        Assert.False(follower.Core.IsDiskBehind(leader.Link));

        leader.Receive($"Commit {zxids[^1]}");
        Assert.True(follower.Core.IsDiskBehind(leader.Link));
        follower.Release();
        Assert.False(follower.Core.IsDiskBehind(leader.Link));
    }

    [Fact]
    public void Follower_requests_a_snapshot_when_the_missed_transactions_exceed_its_memory_limit()
    {
        (CoreScript follower, ScriptLink leader) = Follower();
        leader.Receive("Diff 0x0");
        for (uint i = 1; i <= (Backlog / EntryBytes) + 1; i++)
        {
            Assert.False(leader.IsClosed);
            leader.Receive(CoreScript.Packet("Proposal", Zxid.Create(1, i)), $"Commit {Zxid.Create(1, i)}");
        }

        Assert.Equal((true, 1), (leader.IsClosed, follower.Core.Guard.SnapshotWantedIn));
    }

    [Theory]
    [InlineData(1, 20)]
    [InlineData(2, 0)]
    public void Follower_applies_missed_transactions_on_arrival_only_if_it_returns_to_the_same_leader(int leaderEpoch, int applied)
    {
        CoreScript follower = new(sid: 1, accepted: 1, current: 1, options: Limited);
        follower.RunIteration(static core => core.BecomeAppointed(2, "test", isGraceful: false));
        ScriptLink leader = follower.ConnectToLeader();
        leader.Receive($"LeaderInfo {Zxid.Create(leaderEpoch, 0)} 00010000");
        leader.Receive("Diff 0x0");
        for (uint i = 1; i <= 20; i++)
            leader.Receive(CoreScript.Packet("Proposal", Zxid.Create(1, i)), $"Commit {Zxid.Create(1, i)}");

        Assert.Equal((false, applied), (leader.IsClosed, follower.Delivered.Count));
    }

    [Fact]
    public void Returning_follower_does_not_apply_the_empty_entry_of_a_leader_that_may_have_no_quorum()
    {
        CoreScript follower = new(sid: 1, accepted: 1, current: 1, options: Limited);
        follower.RunIteration(static core => core.BecomeAppointed(2, "test", isGraceful: false));
        ScriptLink leader = follower.ConnectToLeader();
        leader.Receive($"LeaderInfo {Zxid.Create(1, 0)} 00010000");
        leader.Receive("Diff 0x0");
        leader.Receive(CoreScript.Packet("Proposal", Zxid.Create(1, 1)), $"Commit {Zxid.Create(1, 1)}");
        Assert.Equal((false, 0), (leader.IsClosed, follower.Delivered.Count));
    }

    [Theory]
    [InlineData("Diff 0x0")]
    [InlineData("Snapshot 0x0")]
    public void Follower_applies_later_commits_while_it_waits_for_UPTODATE(string method)
    {
        (CoreScript follower, ScriptLink leader) = Follower();
        leader.Receive(method);
        follower.RunIteration(core => core.SnapshotLoaded(leader.Link));
        leader.Receive("NewLeader 0x100000000");
        leader.TakeSent();

        // One proposal is always uncommitted, as under pipelined writes.
        Zxid[] zxids = [.. Enumerable.Range(1, 3 * PendingEntries.MaxTakenBytes / EntryBytes).Select(static i => Zxid.Create(1, (uint)i))];
        leader.Receive(CoreScript.Packet("Proposal", zxids[0]));
        for (int i = 1; i < zxids.Length; i++)
            leader.Receive(CoreScript.Packet("Proposal", zxids[i]), $"Commit {zxids[i - 1]}");
        Assert.Equal(zxids[..^1], follower.Delivered.Select(static entry => entry.Zxid));
        Assert.InRange(leader.Link.Pending!.Bytes, EntryBytes, PendingEntries.MaxTakenBytes + (2 * EntryBytes));
        Assert.Equal(zxids[..^1].Select(static zxid => $"Ack {zxid}"), leader.TakeSent());
        Assert.False(follower.Core.Status.IsEstablished);

        leader.Receive("UpToDate -1");
        Assert.Equal(["Ack 0x100000000", $"Ack {zxids[^1]}"], leader.TakeSent());
    }

    [Fact]
    public void History_entries_stay_intact_when_the_history_shrinks_its_buffer_after_a_write_burst()
    {
        History history = new(Zxid.Zero, maxBytes: 70_000);
        for (uint i = 1; i <= 2000; i++)
        {
            Zxid zxid = Zxid.Create(1, i);
            history.Append(zxid, Enumerable.Repeat((byte)i, 1000).ToArray());
            if (i < 500)
                continue;

            history.Persist(zxid);
            history.Commit(zxid);
            while (history.TryDeliver(out Zxid delivered, out ReadOnlySpan<byte> entry))
                Assert.Equal(1000, entry.Count((byte)delivered.Counter));
            Assert.Equal(history.Bytes, history.BytesAfter(history.Base));
            Assert.Equal((byte)(history.Base.Counter + 1), history.At(history.FindAfter(history.Base))[0]);
        }
    }

    private static ZabOptions Limited(ZabOptions options) => options with { MaxBacklogBytes = Backlog };

    private static Zxid Commit(CoreScript leader, ScriptLink follower)
    {
        Zxid zxid = leader.Propose();
        follower.TakeSent();
        follower.Receive($"Ack {zxid}");
        return zxid;
    }

    private static (CoreScript Leader, ScriptLink First, ScriptLink Second) Leader()
    {
        CoreScript script = new(sid: 3, voters: 3, options: Limited);
        script.Vote(from: 1, leader: 3);
        script.Vote(from: 2, leader: 3);
        ScriptLink[] links = [script.AcceptLearner(isCoordination: true, sid: 1, accepted: 0), script.AcceptLearner(isCoordination: true, sid: 2, accepted: 0)];
        Array.ForEach(links, static link => link.Receive("AckEpoch 0x0 00000000"));
        Array.ForEach(links, static link => link.Receive("Ack 0x100000000"));
        Array.ForEach(links, static link => link.TakeSent());
        return (script, links[0], links[1]);
    }

    private static (CoreScript Follower, ScriptLink Leader) Follower()
    {
        CoreScript script = new(sid: 1, options: Limited);
        script.Vote(from: 2, leader: 2);
        ScriptLink link = script.ConnectToLeader();
        link.Receive("LeaderInfo 0x100000000 00010000");
        return (script, link);
    }
}
