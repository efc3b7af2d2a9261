using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Tree;
using Coordination.Simulation.Ensemble;

namespace Coordination.Fuzz.Tests.Serving;

/// <summary>The invariants that hold after any input, once all log entries are persisted.</summary>
internal sealed class FuzzInvariants(FuzzFixture fixture)
{
    private const int PersistedStatSize = 60;

    public void Check()
    {
        CheckConnections();
        CheckSecrets();
        CheckLog();
        CheckTree();
    }

    private void CheckConnections()
    {
        Replica replica = fixture.Replica;
        foreach (FuzzConnection connection in fixture.Open)
        {
            Require(
                connection.Unanswered == 0 || connection.Link.Session is not { IsClosing: false },
                "every request is answered, or its connection ends",
                $"{connection.Unanswered} are unanswered");
        }

        Require(replica.Statistics.Outstanding == 0, "an idle replica has no outstanding requests", $"{replica.Statistics.Outstanding}");
        int watches = fixture.Open.Sum(static connection => connection.Link.DataWatches.Count + connection.Link.ChildWatches.Count);
        Require(replica.Statistics.WatchCount == watches, "watches belong to connections", $"{replica.Statistics.WatchCount}, not {watches}");
        Require(watches <= 60, "watches are bounded", $"{watches}");
        Require(replica.Links.Count == fixture.Open.Count(), "closed connections are removed", $"{replica.Links.Count}");
    }

    private void CheckSecrets()
    {
        foreach (string parent in (ReadOnlySpan<string>)["/secret", "/vault"])
        {
            RequireUntouched(parent, children: 1);
            RequireUntouched($"{parent}/inner", children: 0);
        }
    }

    private void RequireUntouched(string path, int children)
    {
        ZnodeStat? stat = fixture.Replica.State.Tree.Find(path)?.ToWireStat();
        Require(
            stat is { Version: 0, Aversion: 0 } && stat.Value.NumChildren == children && stat.Value.Cversion == children,
            "protected znodes are unchanged",
            $"{path}: {stat}");
    }

    /// <summary>Checks that replaying the log produces the replica's state, and that each transaction's digest matches.</summary>
    private void CheckLog()
    {
        CommittedState state = fixture.Replica.State;
        RecoveredState shadow = fixture.Shadow;
        Require(shadow.LastZxid == fixture.Replica.LastProcessed, "the log holds every transaction", $"{shadow.LastZxid}, not {fixture.Replica.LastProcessed}");
        Require(
            shadow.DigestMismatches == 0, "each transaction produces its predicted digest", $"{shadow.DigestMismatches} digests differ");
        RequireSame(state, shadow, "replaying the log produces the same state");
        Require(shadow.Sessions.Count == state.Sessions.Count, "replaying the log produces the same state", "sessions");
        foreach (long owner in state.Tree.Indexes.SessionsWithEphemerals())
            Require(state.Sessions.TryGet(owner, out _), "every ephemeral has a live session", $"0x{owner:x}");
    }

    /// <summary>
    /// Recomputes the digest, counts and indexes from a snapshot, and compares them with the incrementally maintained ones.
    /// </summary>
    private void CheckTree()
    {
        using var bytes = new FrameBuffer();
        TreeSnapshot snapshot = fixture.Replica.BeginSnapshot();
        while (snapshot.WriteSlice(bytes, 1 << 20))
        {
            // Writes the whole snapshot, slice by slice. The tree does not change meanwhile.
        }

        byte[] written = bytes.WrittenSpan.ToArray();
        RequireSame(
            fixture.Replica.State,
            RecoveredState.Load(new MemorySnapshotInput(written), fixture.Replica.LastProcessed),
            "loading a snapshot produces the same state");
        var children = new Dictionary<string, int>(StringComparer.Ordinal);
        List<string> paths = PathsIn(written);
        foreach (string path in paths.Where(static path => path.Length > 0))
        {
            string parent = path[..path.LastIndexOf('/')];
            children[parent] = children.GetValueOrDefault(parent) + 1;
        }

        foreach (string path in paths)
        {
            int? counted = fixture.Replica.State.Tree.Find(path)?.ToWireStat().NumChildren;
            Require(counted == children.GetValueOrDefault(path), "children are counted", $"{path}: {counted}, not {children.GetValueOrDefault(path)}");
        }

        Require(children.Keys.All(paths.ToHashSet(StringComparer.Ordinal).Contains), "every znode has a parent", "orphans");
    }

    private static void RequireSame(CommittedState state, RecoveredState other, string rule)
    {
        Require(other.Tree.Digest == state.Tree.Digest, rule, "digest");
        Require(other.Tree.Count == state.Tree.Count, rule, $"{other.Tree.Count} znodes, not {state.Tree.Count}");
        Require(other.Tree.ApproximateDataSize == state.Tree.ApproximateDataSize, rule, "size");
        Require(other.Tree.Indexes.EphemeralCount == state.Tree.Indexes.EphemeralCount, rule, "ephemerals");
        Require(other.Tree.Acls.Count == state.Tree.Acls.Count, rule, $"{other.Tree.Acls.Count} ACLs, not {state.Tree.Acls.Count}");
    }

    private static List<string> PathsIn(byte[] snapshot)
    {
        var reader = new JuteReader(snapshot);
        for (int sessions = reader.ReadInt32(); sessions > 0; sessions--)
        {
            reader.ReadInt64();
            reader.ReadInt32();
        }

        for (int lists = reader.ReadInt32(); lists > 0; lists--)
        {
            reader.ReadInt64();
            reader.ReadAcls();
        }

        var paths = new List<string>();
        for (string path = reader.ReadString()!; path != "/"; path = reader.ReadString()!)
        {
            paths.Add(path);
            reader.ReadBufferSpan(out _);
            for (int i = 0; i < (sizeof(long) + PersistedStatSize) / sizeof(int); i++)
                reader.ReadInt32();
        }

        return paths;
    }

    private static void Require(bool holds, string rule, string detail)
    {
        if (!holds)
            throw new FuzzFailure(rule, detail);
    }
}
