using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Operations;
using Coordination.Server.Sessions;
using Coordination.Server.Tree;

namespace Coordination.Server.Replication;

/// <summary>The state that a server starts from: an optional snapshot plus the log entries after it.</summary>
internal sealed class RecoveredState
{
    private const int PrefetchCount = 32;

    private readonly CommittedState _state;

    public RecoveredState()
        : this(new DataTree(), [], Zxid.Zero)
    {
    }

    /// <summary>Starts with the contents of a snapshot that was taken at <paramref name="zxid"/>.</summary>
    public RecoveredState(DataTree tree, IReadOnlyList<PersistedSession> sessions, Zxid zxid)
    {
        Tree = tree;
        LastZxid = zxid;
        foreach (PersistedSession session in sessions)
            Sessions.Open(session.Id, session.TimeoutMilliseconds);
        Quotas = new QuotaTable(tree);
        _state = new CommittedState(tree, Sessions, Quotas, watches: null);
    }

    public DataTree Tree { get; }

    public SessionTable Sessions { get; } = new();

    public QuotaTable Quotas { get; }

    /// <inheritdoc cref="CommittedState.FormerIdentity"/>
    public IdentityView FormerIdentity
    {
        get => _state.FormerIdentity;
        set => _state.FormerIdentity = value;
    }

    /// <summary>The last transaction that the state contains.</summary>
    public Zxid LastZxid { get; private set; }

    /// <summary>
    /// The highest zxid whose effects the snapshot may contain, or zero if the snapshot does not record it. It can exceed the snapshot's
    /// own zxid, because a fuzzy snapshot is written while transactions are still being applied.
    /// </summary>
    public Zxid Reach { get; init; }

    /// <summary>The tree's digests after every 128th transaction, recorded during replay.</summary>
    public DigestHistory Digests { get; } = new();

    public int Replayed { get; private set; }

    /// <summary>The number of replayed entries that had a digest.</summary>
    public int DigestsChecked { get; private set; }

    /// <summary>
    /// The number of replayed entries whose digest differed from the tree's. An Apache snapshot can contain effects of later transactions,
    /// so some mismatches are expected and only the last digest matters.
    /// </summary>
    public int DigestMismatches { get; private set; }

    /// <summary>The mismatches that health checks and alerts act on. There are none if the tree matched the last digest.</summary>
    public int UnresolvedMismatches => LastDigestMatched ? 0 : DigestMismatches;

    /// <summary>Whether the tree matched the last digest in the replayed log or, if the log had none, the snapshot's digest.</summary>
    public bool LastDigestMatched => MismatchSince is null;

    /// <summary>The zxid since which every digest has differed from the tree's, or null if the last digest matched.</summary>
    public Zxid? MismatchSince { get; set; }

    /// <summary>Reads the snapshot taken at <paramref name="zxid"/>, from the end of its file header to its first checksum.</summary>
    public static RecoveredState Load(ISnapshotInput input, Zxid zxid)
    {
        LoadedTree loaded = TreeSnapshotLoader.Load(input);
        return new RecoveredState(loaded.Tree, loaded.Sessions, zxid);
    }

    /// <summary>Applies a log entry, unless the snapshot already contains it.</summary>
    /// <exception cref="JuteFormatException">The entry is not a transaction.</exception>
    public void Replay(ReadOnlySpan<byte> logEntry) => Replay(TransactionCodec.Read(logEntry));

    /// <summary>Applies transactions in order. In a large tree, this is faster than separate calls, because cache misses overlap.</summary>
    public void Replay(ReadOnlySpan<Transaction> transactions)
    {
        for (int i = 0; i < transactions.Length; i++)
        {
            if (i % PrefetchCount == 0)
                Prefetch(transactions.Slice(i, Math.Min(PrefetchCount, transactions.Length - i)));
            Replay(transactions[i]);
        }
    }

    public void Replay(in Transaction transaction)
    {
        if (transaction.Header.Zxid <= LastZxid)
            return;

        OperationTable.ForTransaction(transaction.Record.Type).Apply(transaction.Header, transaction.Record, _state);
        LastZxid = transaction.Header.Zxid;
        Digests.Applied(LastZxid.Value, Tree.Digest);
        Replayed++;
        if (transaction.Digest is not { } digest)
            return;

        // The log has caught up with a fuzzy snapshot. The digests until now would make equal servers appear to have diverged.
        if (digest == Tree.Digest && MismatchSince is { } since)
            Digests.RemoveSince(since.Value);

        DigestsChecked++;
        MismatchSince = digest == Tree.Digest ? null : MismatchSince ?? LastZxid;
        if (!LastDigestMatched)
            DigestMismatches++;
    }

    private void Prefetch(ReadOnlySpan<Transaction> transactions)
    {
        Span<uint> hashes = stackalloc uint[transactions.Length];
        for (int i = 0; i < transactions.Length; i++)
        {
            hashes[i] = transactions[i].Record switch
            {
                CreateTransaction create => Tree.HashOf(create.Path),
                SetDataTransaction set => Tree.HashOf(set.Path),
                DeleteTransaction delete => Tree.HashOf(delete.Path),
                _ => 0,
            };
        }

        Tree.Prefetch(hashes);
    }
}
