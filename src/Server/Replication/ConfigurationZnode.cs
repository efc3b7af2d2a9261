using System.Buffers.Binary;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Tree;

namespace Coordination.Server.Replication;

/// <summary>
/// Updates <c>/zookeeper/config</c> for configurations that arrive without a reconfig transaction: the first configuration, and those
/// learned from a file or an election.
/// </summary>
internal static class ConfigurationZnode
{
    /// <summary>The position of the transaction type in a log entry.</summary>
    private const int TypeOffset = 28;

    /// <summary>Returns the configuration that a log entry proposes; null if the entry is not a reconfig.</summary>
    public static QuorumConfiguration? FindIn(ReadOnlySpan<byte> entry) =>
        entry.Length >= TypeOffset + sizeof(int) && BinaryPrimitives.ReadInt32BigEndian(entry[TypeOffset..]) == (int)OpCode.Reconfig
            ? ReconfigOperation.Find(TransactionCodec.Read(entry))
            : null;

    /// <summary>
    /// Writes the active configuration to <c>/zookeeper/config</c>, unless that znode holds a newer one. With reconfiguration disabled,
    /// even a newer one is overwritten, because it may have come from another member's snapshot (ZOOKEEPER-2819).
    /// </summary>
    public static void Show(QuorumConfiguration configuration, ReplicaContext context, CommittedState state)
    {
        if (state.Tree.Find(ReconfigOperation.ConfigPath) is not { } znode)
            return;

        // If the member list is stored in the data directory, the members' addresses still come from zoo.cfg. The text can then change
        // without a new version, so an equal version also overwrites the znode.
        bool isNewer = configuration.Version > znode.Stat.Mzxid || znode.Data.Length == 0
            || (context.Ensemble.Options.StoresMembers && configuration.Version == znode.Stat.Mzxid);
        if (context.Ensemble.Options.ReconfigEnabled && !isNewer)
            return;

        Write(configuration, znode, context, state);
    }

    /// <summary>
    /// Writes the active configuration if the znode shows other addresses for the same version, because an operator has edited the stored
    /// list. Clients build the next list from the znode, and would otherwise bring the old addresses back.
    /// </summary>
    public static void ShowEdits(QuorumConfiguration configuration, ReplicaContext context, CommittedState state)
    {
        if (ReconfigOperation.ReadFromTree(state.Tree) is { } shown && shown.Version == configuration.Version && !shown.HasSameMembers(configuration))
            Write(configuration, state.Tree.Find(ReconfigOperation.ConfigPath)!.Value, context, state);
    }

    private static void Write(QuorumConfiguration configuration, Znode znode, ReplicaContext context, CommittedState state)
    {
        byte[] text = Encoding.UTF8.GetBytes(configuration.ToString());
        if (znode.Data.Span.SequenceEqual(text))
            return;

        var version = new Zxid(configuration.Version);
        state.Tree.SetData(ReconfigOperation.ConfigPath, text, ReconfigOperation.ConfigVersion, version, context.Time.WallMilliseconds);
        state.Watches!.DataChanged(ReconfigOperation.ConfigPath, state.GoverningAcl(znode), version.Value);
    }
}
