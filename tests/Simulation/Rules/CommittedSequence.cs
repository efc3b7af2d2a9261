using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Rules;

/// <summary>A log entry that is known to be committed.</summary>
/// <param name="Zxid">The zxid of the transaction.</param>
/// <param name="Hash">The hash of the entry's bytes.</param>
/// <param name="Digest">The tree's digest after the entry; null if unknown.</param>
internal readonly record struct CommittedEntry(Zxid Zxid, ulong Hash, ulong? Digest);

/// <summary>
/// The committed history. Every server's tree must match a prefix of it. An entry is added when it first appears in a serving server's tree
/// or in a new leader's history, and must then be durable on a quorum.
/// </summary>
internal sealed class CommittedSequence(SimulatedCluster cluster)
{
    private readonly List<CommittedEntry> _entries = [];

    // The last proposal of a leader with a diverged tree. A later leader can commit it after that tree is gone.
    private Zxid _lastDivergedProposal;

    public IReadOnlyList<CommittedEntry> Entries => _entries;

    public Zxid Last => _entries.Count > 0 ? _entries[^1].Zxid : Zxid.Zero;

    /// <summary>Checks a serving server's tree against the committed history, and adds any newly committed entries.</summary>
    public void Served(SimulatedServer server)
    {
        Zxid last = server.Replica!.LastProcessed;
        ServerRecord record = server.Record;
        if (server is { IsLeading: true, Condition.HasDiverged: true })
            _lastDivergedProposal = server.Shadow.Last;
        if (record.Applied < 0)
            BeginsToServe(server);
        if (record.Applied < _entries.Count && (record.Applied == 0 || _entries[record.Applied - 1].Zxid < last)
            || (_entries.Count == record.Applied && last > Last))
        {
            Advance(server, last);
        }

        CheckDigest(server, last);
    }

    public bool Contains(ShadowEntry entry)
    {
        int count = CountUpTo(entry.Zxid);
        return count > 0 && _entries[count - 1].Zxid == entry.Zxid && _entries[count - 1].Hash == entry.Hash;
    }

    /// <summary>The number of entries up to and including a zxid.</summary>
    public int CountUpTo(Zxid zxid)
    {
        int low = 0;
        int high = _entries.Count;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            if (_entries[middle].Zxid <= zxid)
                low = middle + 1;
            else
                high = middle;
        }

        return low;
    }

    /// <summary>
    /// Checks that a new leader has every entry committed in earlier epochs. The other entries of its history now count as committed too,
    /// even if the leader never serves clients.
    /// </summary>
    public void Established(SimulatedServer leader, int epoch)
    {
        CheckLeader(leader, epoch);
        ShadowLog shadow = leader.Shadow;
        CheckBase(leader);
        for (int i = shadow.CountUpTo(Last); i < shadow.Entries.Count && shadow.Entries[i].Zxid.Epoch < epoch; i++)
            Append(leader, shadow.Entries[i], epoch);
    }

    private void CheckLeader(SimulatedServer leader, int epoch)
    {
        for (int i = _entries.Count - 1; i >= 0 && _entries[i].Zxid > leader.Shadow.Base; i--)
        {
            CommittedEntry entry = _entries[i];
            if (entry.Zxid.Epoch < epoch && !leader.Shadow.IsDurable(entry.Zxid, entry.Hash))
                throw new ViolationException("Z6", $"{leader} leads epoch {epoch} without the committed entry {entry.Zxid}");
        }
    }

    private void BeginsToServe(SimulatedServer server)
    {
        CheckBase(server);
        server.Record.Applied = CountUpTo(server.Shadow.Base);
    }

    private void CheckBase(SimulatedServer server)
    {
        if (server.Shadow.Base > Last)
            throw new ViolationException("Z7", $"{server} has a snapshot at {server.Shadow.Base}, but the last commit is {Last}");
    }

    private void Advance(SimulatedServer server, Zxid last)
    {
        ShadowLog shadow = server.Shadow;
        int applied = server.Record.Applied;
        int cursor = shadow.CountUpTo(applied == 0 ? Zxid.Zero : _entries[applied - 1].Zxid);
        while (cursor < shadow.Entries.Count && shadow.Entries[cursor].Zxid <= last)
        {
            ShadowEntry entry = shadow.Entries[cursor++];
            if (applied == _entries.Count)
                Append(server, entry, server.Replica!.Status.Epoch);
            else if (_entries[applied].Zxid != entry.Zxid || _entries[applied].Hash != entry.Hash)
                throw new ViolationException("Z7", $"{server} serves {entry.Zxid} where {_entries[applied].Zxid} was served");
            applied++;
        }

        if ((applied == 0 ? Zxid.Zero : _entries[applied - 1].Zxid) != last)
            throw new ViolationException("Z7", $"{server} serves {last}, which is not in its log and no other server has served");
        server.Record.Applied = applied;
    }

    private void Append(SimulatedServer server, ShadowEntry entry, int epoch)
    {
        if (!cluster.Rules.Members.IsCommittable(server, entry, epoch))
            throw new ViolationException("Z5", $"{server} commits {entry.Zxid}, which is not durable on a quorum: {cluster.Describe()}");

        byte[] bytes = cluster.Rules.Proposals.Take(entry.Zxid);
        Transaction transaction = TransactionCodec.Read(bytes);

        // The digest is unknown if any tree has diverged, because a leader with such a tree logs wrong digests.
        bool isDigestKnown = entry.Zxid > _lastDivergedProposal && !Array.Exists(cluster.Servers, static other => other.Condition.HasDiverged);
        _entries.Add(new CommittedEntry(entry.Zxid, entry.Hash, isDigestKnown ? transaction.Digest : null));
        cluster.Commits++;
        cluster.Rules.Recovery.Committed(entry.Zxid);
        if (cluster.Plan.Script is null)
            cluster.Model.Apply(transaction);
        cluster.Model.Tree.Quotas?.Follow(entry.Zxid.Value);
        cluster.Rules.Members.Committed(entry.Zxid);
    }

    private void CheckDigest(SimulatedServer server, Zxid last)
    {
        int applied = server.Record.Applied;
        if (applied == 0 || _entries[applied - 1].Zxid != last || _entries[applied - 1].Digest is not { } digest)
            return;
        if (!server.Condition.HasDiverged && digest != server.Replica!.State.Tree.Digest)
            throw new ViolationException("Z11", $"{server}: after {last} the tree has digest {server.Replica.State.Tree.Digest:x}, not {digest:x}");
    }
}
