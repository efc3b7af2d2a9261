using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Sessions;
using Coordination.Server.Tree;
using Coordination.Server.Watches;

namespace Coordination.Server.Operations;

/// <summary>Whether the server supports an operation as a client request.</summary>
internal enum SupportLevel
{
    /// <summary>The server executes the request.</summary>
    Served,

    /// <summary>The protocol defines the request, but this server rejects it. The connection stays open.</summary>
    Refused,

    /// <summary>The operation is not a valid request. The server rejects it and closes the connection.</summary>
    Unknown,
}

/// <summary>The state that committed transactions modify and that reads query.</summary>
internal sealed class CommittedState(DataTree tree, SessionTable sessions, QuotaTable quotas, WatchTable? watches)
{
    public DataTree Tree { get; } = tree;

    public SessionTable Sessions { get; } = sessions;

    /// <summary>The quota usage. Every operation that creates, deletes or sets a znode must update it.</summary>
    public QuotaTable Quotas { get; } = quotas;

    /// <summary>The watches, or null during log replay, when no client is connected.</summary>
    public WatchTable? Watches { get; } = watches;

    /// <summary>
    /// The ensemble identity (see <see cref="IdentityZnode"/>) that <c>/zookeeper</c> held before a client last overwrote it. Apache
    /// ZooKeeper and this server's releases up to 0.1.1 allow such a write.
    /// </summary>
    public IdentityView FormerIdentity { get; set; }

    /// <summary>Null unless this is a standalone server that started without data.</summary>
    public EmptyStart? EmptyStart { get; set; }

    /// <summary>The result of each operation in the most recently applied multi.</summary>
    public List<MultiResult> MultiResults { get; } = [];

    public AccessRules Access { get; init; } = AccessRules.Default;

    /// <summary>Returns the ACL that decides who may read a znode and receive its watch events.</summary>
    public Acl[] GoverningAcl(Znode znode) => Access.InheritsAcls ? Tree.InheritedAcl(znode) : Tree.Acls.Get(znode.AclId);
}

/// <summary>The result of applying a transaction, from which the reply is built.</summary>
/// <param name="Path">The path, for creates.</param>
/// <param name="Stat">The stat right after the change.</param>
internal readonly record struct OperationResult(ErrorCode Error, string? Path = null, ZnodeStat Stat = default);

internal abstract class Operation(OpCode code, SupportLevel supportLevel = SupportLevel.Served)
{
    /// <summary>The opcode, which is also the type of the operation's transactions.</summary>
    public OpCode Code { get; } = code;

    public SupportLevel SupportLevel { get; } = supportLevel;
}

/// <summary>An operation that changes state. It is validated once and then applied on every replica.</summary>
internal abstract class WriteOperation(OpCode code, SupportLevel supportLevel = SupportLevel.Served) : Operation(code, supportLevel)
{
    /// <summary>Whether a request that cannot be decoded still consumes a zxid.</summary>
    public virtual bool ConsumesZxidWhenMalformed => false;

    /// <summary>Validates a request against the pending state, records its changes there, and returns the record to log.</summary>
    /// <param name="request">The request body.</param>
    /// <param name="pending">The tree with all proposed changes applied.</param>
    /// <returns>The change, or an <see cref="ErrorTransaction"/>.</returns>
    /// <exception cref="JuteFormatException">The request cannot be decoded. The pending state is unchanged.</exception>
    public abstract TransactionRecord Prepare(ref JuteReader request, PendingChanges pending, ICaller caller);

    /// <summary>Applies a committed transaction and fires its watches. Must tolerate a transaction that was already applied.</summary>
    public abstract OperationResult Apply(in TransactionHeader header, TransactionRecord record, CommittedState state);

    /// <summary>Writes the reply body of a successful request.</summary>
    public virtual void WriteReply(in OperationResult result, CommittedState state, ref JuteWriter reply)
    {
    }
}

/// <summary>An operation that is served immediately from committed state.</summary>
internal abstract class ReadOperation(OpCode code) : Operation(code)
{
    /// <summary>Whether the operation can send watch events to the caller. The events must precede the reply.</summary>
    public virtual bool SendsEvents => false;

    /// <summary>Executes the request and writes the reply.</summary>
    /// <param name="request">The request body.</param>
    /// <param name="reply">Receives the reply body, which is discarded if the result is an error.</param>
    /// <exception cref="JuteFormatException">The request cannot be decoded. The state is unchanged.</exception>
    public abstract ErrorCode Execute(ref JuteReader request, CommittedState state, ICaller caller, ref JuteWriter reply);
}
