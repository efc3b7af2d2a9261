using System.Text;
using Coordination.Protocol;
using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>
/// Changes the members of an ensemble. The checks run in Apache's order. The transaction sets <c>/zookeeper/config</c> to the new
/// configuration, whose version is the transaction's zxid. A standalone server has no members, so it returns ReconfigDisabled, or
/// Unimplemented if reconfiguration is enabled.
/// </summary>
internal sealed class ReconfigOperation() : WriteOperation(OpCode.Reconfig)
{
    public const string ConfigPath = "/zookeeper/config";

    /// <summary>
    /// The data version of <c>/zookeeper/config</c> after every reconfiguration. In a request, -1 means "any version", so a client cannot
    /// make a write conditional on this version.
    /// </summary>
    public const int ConfigVersion = -1;

    private const long AnyVersion = -1;

    /// <inheritdoc/>
    public override TransactionRecord Prepare(ref JuteReader request, PendingChanges pending, ICaller caller)
    {
        ReconfigRequest reconfig = request.Read<ReconfigRequest>();
        if (!pending.Rules.ReconfigEnabled)
            return new ErrorTransaction(ErrorCode.ReconfigDisabled);
        if (pending.Ensemble is not { } ensemble)
            return new ErrorTransaction(ErrorCode.Unimplemented);
        if (ensemble.IsChanging)
            return new ErrorTransaction(ErrorCode.ReconfigInProgress);
        if (reconfig.ExpectedConfigId != AnyVersion && reconfig.ExpectedConfigId != ensemble.Committed.Version)
            return new ErrorTransaction(ErrorCode.BadVersion);
        if (Apply(ensemble.Committed, reconfig, pending) is not { } next)
            return new ErrorTransaction(ErrorCode.BadArguments);
        if (!ensemble.HasQuorumOf(next))
            return new ErrorTransaction(ErrorCode.NewConfigNoQuorum);

        ZnodeView znode = pending.Find(ConfigPath);
        if (!znode.Exists)
            return new ErrorTransaction(ErrorCode.NoNode);
        if (!pending.Allows(ConfigPath, znode, Permissions.Write, caller))
            return new ErrorTransaction(ErrorCode.NoAuth);
        if (!ensemble.CanAllRead(next))
            return new ErrorTransaction(ErrorCode.BadArguments);

        byte[] text = Encoding.UTF8.GetBytes(next.ToString());
        if (pending.Budget.TakeChange(ConfigPath, text) is not ErrorCode.Ok and var tooLong)
            return new ErrorTransaction(tooLong);

        pending.SetData(znode, text, ConfigVersion);
        return new SetDataTransaction(OpCode.Reconfig, ConfigPath, text, ConfigVersion);
    }

    /// <inheritdoc/>
    public override OperationResult Apply(in TransactionHeader header, TransactionRecord record, CommittedState state) =>
        OperationTable.ForTransaction(OpCode.SetData).Apply(header, record, state);

    /// <inheritdoc/>
    public override void WriteReply(in OperationResult result, CommittedState state, ref JuteWriter reply)
    {
        if (state.Tree.Find(ConfigPath) is { } znode)
            znode.Data.Write(ref reply);
        else
            reply.WriteBuffer(null);
        result.Stat.Write(ref reply);
    }

    /// <summary>Returns the configuration that a reconfig transaction proposes, or null for any other transaction.</summary>
    public static QuorumConfiguration? Find(in Transaction transaction)
    {
        if (transaction.Record is not SetDataTransaction { Type: OpCode.Reconfig, Data: { } text })
            return null;

        return QuorumConfiguration.Parse(Encoding.UTF8.GetString(text));
    }

    /// <summary>Returns the configuration stored in a tree, or null if it is missing or invalid.</summary>
    public static QuorumConfiguration? ReadFromTree(DataTree tree)
    {
        try
        {
            return tree.Find(ConfigPath) is { Data.Length: > 0 } znode ? QuorumConfiguration.Parse(Encoding.UTF8.GetString(znode.Data.Span)) : null;
        }
        catch (QuorumConfigurationException)
        {
            // A client with write permission can store arbitrary data in the znode.
            return null;
        }
    }

    private static QuorumConfiguration? Apply(QuorumConfiguration current, in ReconfigRequest request, PendingChanges pending)
    {
        try
        {
            QuorumConfiguration next = QuorumReconfiguration.Apply(current, request, pending.Zxid.Value);

            // Check that the text to be logged can be parsed back, which can fail because the parser interprets escape sequences. If
            // unparsable text were logged, no member could follow this leader.
            _ = QuorumConfiguration.Parse(next.ToString());
            int voters = next.Members.Count(static member => member.IsParticipant);
            return voters < pending.Rules.MinVoters || voters > pending.Rules.MaxVoters ? null : next;
        }
        catch (QuorumConfigurationException)
        {
            return null;
        }
    }
}
