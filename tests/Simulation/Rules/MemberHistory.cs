using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Operations;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Rules;

/// <summary>
/// The history of the membership. A reconfiguration needs a quorum of both the old and the new members. Later entries need a quorum of the
/// new members.
/// </summary>
internal sealed class MemberHistory(SimulatedCluster cluster)
{
    // Every proposed reconfiguration, committed or not.
    private readonly SortedList<long, MemberList> _proposed = [];
    private readonly List<MemberList> _committed = [MemberList.Of(cluster.Configuration)];

    /// <summary>The members as of the last committed transaction.</summary>
    public MemberList Present => _committed[^1];

    /// <summary>The members as of a transaction.</summary>
    public MemberList At(long zxid) => _committed.FindLast(list => list.Since.Value <= zxid)!;

    /// <summary>Records a proposal if it is a reconfiguration.</summary>
    public void Proposed(Zxid zxid, ReadOnlySpan<byte> entry)
    {
        if (Read(TransactionCodec.Read(entry)) is { } next)
            _proposed.Add(zxid.Value, next);
    }

    /// <summary>The member list that an entry sets; null if the entry is not a reconfiguration.</summary>
    public MemberList? ChangeAt(Zxid zxid) => _proposed.GetValueOrDefault(zxid.Value);

    public void Committed(Zxid zxid)
    {
        if (ChangeAt(zxid) is { } next)
            _committed.Add(next);
    }

    /// <summary>Whether a log entry is durable on every required quorum. Only servers in <paramref name="epoch"/> or later count.</summary>
    public bool IsCommittable(SimulatedServer server, ShadowEntry entry, int epoch)
    {
        MemberList before = Before(server, entry.Zxid);
        if (ChangeAt(entry.Zxid) is { } next && !IsOnQuorum(next, entry, epoch))
            return false;

        // For an entry older than the last committed reconfiguration, a quorum of the current members is enough too.
        return IsOnQuorum(before, entry, epoch) || (before.Since < Present.Since && IsOnQuorum(Present, entry, epoch));
    }

    /// <summary>Whether an entry is durable on a quorum of the members. Only servers in the given epoch or later count.</summary>
    public bool IsOnQuorum(MemberList members, ShadowEntry entry, int epoch)
    {
        VoterSet holders = default;
        foreach (long sid in members.Voters)
        {
            SimulatedServer server = cluster.Server(sid);
            if (!server.Condition.IsForeign && server.Record.CurrentEpoch >= epoch && server.Shadow.IsDurable(entry.Zxid, entry.Hash))
                holders = holders.Union(members.Quorum.Only(sid));
        }

        return members.Quorum.IsHeldBy(holders);
    }

    private MemberList Before(SimulatedServer server, Zxid zxid)
    {
        for (int i = _proposed.Count - 1; i >= 0; i--)
        {
            MemberList change = _proposed.Values[i];
            if (change.Since < zxid && (server.Shadow.Knows(change.Since) || _committed.Contains(change)))
                return change;
        }

        return _committed[0];
    }

    private static MemberList? Read(in Transaction transaction) =>
        transaction.Record is SetDataTransaction { Type: OpCode.Reconfig, Data: { } text }
            ? MemberList.Of(QuorumConfiguration.Parse(System.Text.Encoding.UTF8.GetString(text)))
            : null;
}
