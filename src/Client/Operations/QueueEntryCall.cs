using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>A create that also creates its parents and lists its siblings, with a <see cref="QueueEntry"/>. It is never resent.</summary>
/// <param name="kept">The path under which the parents are temporary.</param>
internal sealed class QueueEntryCall(ZnodeOperations operations, CreateRequest create, QueueEntry entry, ZnodePath path, ZnodePath parent, ZnodePath kept)
    : Call<CreateRequest, Create2Response>(OpCode.Create2, DisconnectRule.OutcomeUnknown, create, path)
{
    private bool _isStandard;
    private int _createdParents;

    public Listing? Siblings { get; private set; }

    /// <summary>Whether the create has succeeded without the listing that the caller wants.</summary>
    public bool LacksSiblings => entry.Lists && Siblings is null && Task is { IsCompletedSuccessfully: true, Result.Error: ErrorCode.Ok };

    /// <summary>Returns the call, or null if the create cannot use the extension.</summary>
    public static QueueEntryCall? TryCreate(ZnodeOperations operations, ZnodePath path, byte[] data, CreateOptions options, ZnodePath parent, ZnodePath kept)
    {
        int levels = DepthOf(parent);
        if (options is not { Kind: CreateKind.EphemeralSequential, TimeToLive: null } || levels > QueueEntry.MaxParents)
            return null;

        int temporary = parent.IsAtOrBelow(kept) ? levels - DepthOf(kept) : 0;
        CreateRequest create = new(operations.Paths.ToServer(path), data, operations.Access.For(path, options.Acl), CreateMode.EphemeralSequential);
        QueueEntry entry = new(levels, temporary, operations.Access.ForParents(parent, levels, options.Acl), options.ListSiblings);
        return new(operations, create, entry, path, parent, kept);
    }

    /// <summary>
    /// Drops the record, for a server that does not offer the extension, and returns the creates to send before this one. The call thus
    /// keeps its place in the lock's queue.
    /// </summary>
    public PendingRequest[] FallBack()
    {
        _isStandard = true;
        var creates = new PendingRequest[entry.Parents];
        ZnodePath at = parent;
        for (int level = 0; level < creates.Length; level++, at = at.Parent)
        {
            CreateRequest body = new(operations.Paths.ToServer(at), [], entry.Acls?[level] ?? Body.Acl, CreateMode.Container);
            creates[^(level + 1)] = new CreateParentRequest(operations.Parents, at, kept, body, this, operations.Loop.Time);
        }

        return creates;
    }

    /// <summary>Reports the response to the client's <see cref="TemporaryParents"/>.</summary>
    public void Answered(in Reply<Create2Response> reply, bool refusesValues, long now)
    {
        if (_isStandard)
            operations.Parents.ChildAnswered(parent, reply.Error, now);
        else if (reply.Error == ErrorCode.Ok)
            operations.Parents.Entered(new(parent, _createdParents, reply.Body.Stat.Czxid, kept), refusesValues, now);
    }

    /// <inheritdoc/>
    public override void WriteBody(ref JuteWriter writer)
    {
        base.WriteBody(ref writer);
        if (!_isStandard)
            entry.Write(ref writer);
    }

    /// <inheritdoc/>
    public override void Complete(in ReplyHeader header, ref JuteReader reader, WatchRegistry watches)
    {
        base.Complete(header, ref reader, watches);
        if (header.Error != ErrorCode.Ok || _isStandard || reader.Remaining == 0)
            return;

        _createdParents = Math.Clamp(reader.ReadInt32(), 0, entry.Parents);
        if (reader.ReadBoolean())
            Siblings = Listing.Read(ref reader);
    }

    private static int DepthOf(ZnodePath znode) => znode.IsRoot ? 0 : znode.Value.AsSpan().Count('/');
}
