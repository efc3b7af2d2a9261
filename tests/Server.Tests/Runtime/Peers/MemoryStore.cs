using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Peers;
using Coordination.Server.Storage;
using Coordination.Server.Tree;

namespace Coordination.Server.Tests.Runtime.Peers;

/// <summary>An in-memory disk that survives restarts of its member.</summary>
internal sealed class MemoryStore : ILogStore, IMemberStore
{
    private readonly Lock _gate = new();
    private readonly List<(Zxid Zxid, byte[] Entry)> _log = [];
    private byte[]? _snapshot;
    private Zxid _base;

    /// <summary>Whether learners always get a snapshot instead of the log.</summary>
    public bool PrefersSnapshots { get; init; }

    public bool IsSnapshotDue => false;

    public int Accepted { get; private set; }

    public int Current { get; private set; }

    public int Installed { get; private set; }

    /// <summary>How many times the log was read for a learner.</summary>
    public int HistoriesRead { get; private set; }

    public int Truncated { get; private set; }

    /// <summary>Runs before entries become durable. Block in it to simulate a slow disk.</summary>
    public Action? Flushing { get; set; }

    public void AppendAndFlush(LogBatch batch)
    {
        Flushing?.Invoke();
        lock (_gate)
        {
            for (int i = 0; i < batch.Entries.Count; i++)
                _log.Add((batch.Entries[i].Zxid, batch[i].ToArray()));
        }
    }

    public void Roll()
    {
    }

    public void SaveEpochs(int accepted, int current) => (Accepted, Current) = (accepted, current);

    public bool TryTruncate(Zxid last, bool mustRebuild, out RecoveredState? rebuilt)
    {
        rebuilt = null;
        lock (_gate)
        {
            if (last != _base && !_log.Exists(entry => entry.Zxid == last))
                return false;
            _log.RemoveAll(entry => entry.Zxid > last);
            Truncated++;
        }

        if (mustRebuild)
            rebuilt = Recover();
        return true;
    }

    public string? Install(RecoveredState state)
    {
        TreeSnapshot snapshot = state.Tree.BeginSnapshot(
            state.LastZxid,
            Array.ConvertAll(state.Sessions.Ordered(), static session => new PersistedSession(session.Id, session.TimeoutMilliseconds)));
        using FrameBuffer body = new();
        while (snapshot.WriteSlice(body, 1 << 20))
        {
        }

        lock (_gate)
        {
            _snapshot = body.WrittenSpan.ToArray();
            _base = state.LastZxid;
            _log.Clear();
            Installed++;
        }

        return null;
    }

    public void MarkUnusable(string reason) => throw new InvalidOperationException($"No member should diverge here: {reason}");

    public void Record(in CommitRecord record)
    {
    }

    public Zxid? Locate(Zxid after, Zxid upTo)
    {
        lock (_gate)
        {
            if (PrefersSnapshots || after < _base)
                return null;
            int index = _log.FindLastIndex(entry => entry.Zxid <= after);
            return index < 0 ? _base : _log[index].Zxid;
        }
    }

    public void ReadHistory(Zxid after, Zxid upTo, HistoryVisitor visit)
    {
        List<(Zxid Zxid, byte[] Entry)> part;
        lock (_gate)
        {
            HistoriesRead++;
            part = _log.FindAll(entry => entry.Zxid > after && entry.Zxid <= upTo);
        }

        foreach ((Zxid zxid, byte[] entry) in part)
        {
            if (!visit(zxid, entry))
                return;
        }
    }

    /// <summary>Rebuilds the state as a restart would.</summary>
    public RecoveredState Recover()
    {
        lock (_gate)
        {
            RecoveredState state = new();
            if (_snapshot is not null)
            {
                using SnapshotFeed feed = new(1 << 20, static () => { });
                feed.Add(_snapshot, isLast: true);
                state = RecoveredState.Load(feed, _base);
            }

            foreach ((_, byte[] entry) in _log)
                state.Replay(entry);
            return state;
        }
    }
}
