using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>A create that also creates its parents and lists its siblings, with a <see cref="QueueEntry"/>. It is never resent.</summary>
/// <param name="kept">The path under which the parents are temporary.</param>
internal sealed class QueueEntryCall(ZnodeOperations operations, CreateRequest create, QueueEntry entry, ZnodePath path, ZnodePath parent, ZnodePath kept)
    : Call<CreateRequest, Create2Response>(OpCode.Create2, DisconnectRule.OutcomeUnknown, create, path)
{
    public EnteredQueue? Entered { get; private set; }

    public Listing? Siblings { get; private set; }

    public bool LacksSiblings => entry.Lists && Entered is not null && Siblings is null;

    /// <summary>Returns the call, or null if the create cannot use the extension.</summary>
    public static QueueEntryCall? TryCreate(ZnodeOperations operations, ZnodePath path, byte[] data, CreateOptions options, ZnodePath parent, ZnodePath kept)
    {
        int levels = DepthOf(parent);
        if (options is not { Kind: CreateKind.EphemeralSequential, TimeToLive: null } || levels > QueueEntry.MaxParents
            || operations.Access.SharedWithParents(path, options.Acl) is not { } acl)
        {
            return null;
        }

        QueueEntry entry = new(levels, parent.IsAtOrBelow(kept) ? levels - DepthOf(kept) : 0, options.ListSiblings);
        return new(operations, new(operations.Paths.ToServer(path), data, acl, CreateMode.EphemeralSequential), entry, path, parent, kept);
    }

    /// <summary>Returns the creates to send first to a server that may ignore the record. The call thus keeps its place in the lock's queue.</summary>
    public PendingRequest[] ParentCreates() => operations.GroupOf(this, list: null, parent, kept, Body.Acl)?[..^1] ?? [];

    /// <inheritdoc/>
    public override void WriteBody(ref JuteWriter writer)
    {
        base.WriteBody(ref writer);
        entry.Write(ref writer);
    }

    /// <inheritdoc/>
    public override void Complete(in ReplyHeader header, ref JuteReader reader, WatchRegistry watches)
    {
        base.Complete(header, ref reader, watches);
        if (header.Error != ErrorCode.Ok)
            return;

        // A server without the extension sends the plain response.
        Entered = new(parent, reader.Remaining > 0 ? Math.Min(reader.ReadInt32(), entry.Parents) : 0, header.Zxid, kept);
        Siblings = reader.Remaining > 0 ? Listing.Read(ref reader) : null;
    }

    private static int DepthOf(ZnodePath znode) => znode.IsRoot ? 0 : znode.Value.AsSpan().Count('/');
}
