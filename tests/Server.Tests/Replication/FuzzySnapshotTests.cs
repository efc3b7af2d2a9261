using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Tests.Tree;
using Coordination.Server.Tree;

namespace Coordination.Server.Tests.Replication;

/// <summary>Apache writes a snapshot while it applies transactions, so the tree is ahead of the first entries that are replayed.</summary>
public sealed class FuzzySnapshotTests
{
    private readonly ReplicaDriver _leader = new();
    private readonly RecoveredState _state;

    public FuzzySnapshotTests()
    {
        TestClient client = _leader.Connect();
        WriteUpTo(130);
        _state = SnapshotBytes.Load(SnapshotBytes.Of(_leader.Replica.BeginSnapshot()), new Zxid(125));
        WriteUpTo(260);

        void WriteUpTo(int zxid)
        {
            while (_leader.Log.Count < zxid)
                client.CreateOrFail($"/{_leader.Log.Count}");
        }
    }

    [Fact]
    public void No_digest_is_listed_for_a_zxid_at_which_the_tree_already_had_later_changes()
    {
        ReplayLog();

        DigestEntry[] expected = _leader.Replica.Digests.Newest();
        Assert.Equal([128, 256], expected.Select(static entry => entry.Zxid));
        Assert.Equal([expected[1]], _state.Digests.Newest());
    }

    [Fact]
    public void Mismatches_are_resolved_when_the_log_catches_up_with_the_tree()
    {
        ReplayLog();

        Assert.Equal((4, 0), (_state.DigestMismatches, _state.UnresolvedMismatches));
    }

    [Fact]
    public void Mismatches_of_a_damaged_tree_stay_unresolved()
    {
        _state.Tree.Overwrite(_state.Tree.Find("/1")!.Value, [9]);
        ReplayLog();

        Assert.Equal(135, _state.UnresolvedMismatches);
        Assert.Equal([128, 256], _state.Digests.Newest().Except(_leader.Replica.Digests.Newest()).Select(static entry => entry.Zxid));
    }

    private void ReplayLog()
    {
        foreach (byte[] entry in _leader.Log)
            _state.Replay(entry);
    }
}
