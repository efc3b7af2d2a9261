using System.Diagnostics.CodeAnalysis;
using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Sessions;
using Coordination.Server.Tree;
using Coordination.Server.Watches;

namespace Coordination.Server.Replication;

/// <summary>The tree, sessions and watches, and the zxid up to which transactions have been applied to them.</summary>
internal sealed class AppliedState
{
    private readonly ReplicaOptions _options;
    private Zxid _epochStart;

    public AppliedState(ReplicaOptions options, RecoveredState recovered)
    {
        _options = options;
        Replace(recovered);
    }

    /// <summary>The committed state. Code outside the replica may read it only between event loop iterations.</summary>
    public CommittedState State { get; private set; }

    /// <summary>The last transaction applied to the tree.</summary>
    public Zxid LastProcessed { get; private set; }

    /// <summary>
    /// The zxid that responses report. A client that has seen a higher zxid may not connect. The value is never below the current epoch's
    /// first zxid (counter 0), because an Apache leader reports that zxid to its clients until the epoch's first write. Reporting it is
    /// safe, because a serving member has all transactions of earlier epochs.
    /// </summary>
    public Zxid LastSeen => LastProcessed > _epochStart ? LastProcessed : _epochStart;

    /// <summary>The tree's digests after every 128th transaction, for comparison with other servers.</summary>
    public DigestHistory Digests { get; private set; }

    /// <summary>Replaces everything with recovered state. All watches are lost.</summary>
    [MemberNotNull(nameof(State), nameof(Digests))]
    public void Replace(RecoveredState recovered)
    {
        State = new CommittedState(recovered.Tree, recovered.Sessions, recovered.Quotas, new WatchTable { Limits = _options.Watches })
        {
            FormerIdentity = recovered.FormerIdentity,
            Access = _options.Access,
        };
        Digests = recovered.Digests;
        LastProcessed = recovered.LastZxid;
    }

    public void BeginEpoch(int epoch) => _epochStart = Zxid.Create(epoch, 0);

    /// <summary>Applies a committed transaction, which also fires its watches.</summary>
    public OperationResult Apply(in Transaction transaction)
    {
        WriteOperation operation = OperationTable.ForTransaction(transaction.Record.Type);
        OperationResult result = operation.Apply(transaction.Header, transaction.Record, State);
        LastProcessed = transaction.Header.Zxid;
        if (_options.WriteDigests)
            Digests.Applied(LastProcessed.Value, State.Tree.Digest);
        return result;
    }

    /// <summary>Finds a global session that is not closing.</summary>
    public bool TryGetLiveSession(long id, [NotNullWhen(true)] out Session? session) =>
        State.Sessions.TryGet(id, out session) && !session.IsClosing;

    /// <summary>Begins a snapshot as of <see cref="LastProcessed"/>. It can be written in slices while the tree changes.</summary>
    public TreeSnapshot BeginSnapshot() => State.Tree.BeginSnapshot(
        LastProcessed,
        Array.ConvertAll(State.Sessions.Ordered(), static session => new PersistedSession(session.Id, session.TimeoutMilliseconds)));
}
