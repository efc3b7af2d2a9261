using Coordination.Protocol;

namespace Coordination.Server.Operations;

/// <summary>
/// Handles a create2 with a <see cref="QueueEntry"/>. Its transaction is a plain create, or a multi that creates the missing parents first,
/// so every server can apply it. Under a leader that ignores the record, the response is built from a plain create in the same way.
/// </summary>
internal sealed class QueueEntryOperation(bool lists) : CreateOperation(OpCode.Create2)
{
    private static readonly QueueEntryOperation WithListing = new(lists: true);
    private static readonly QueueEntryOperation WithoutListing = new(lists: false);

    public bool Lists => lists;

    /// <summary>Returns the operation for a whole request: this one if the request has the record, and otherwise that of its opcode.</summary>
    public static WriteOperation Choose(WriteOperation byCode, ReadOnlySpan<byte> request) =>
        byCode.Code == OpCode.Create2 && QueueEntry.Peek(request) is { } wanted ? (wanted ? WithListing : WithoutListing) : byCode;

    /// <summary>Returns the create of the ephemeral znode, given the whole transaction.</summary>
    public static TransactionRecord ChildOf(TransactionRecord record) => record is MultiTransaction multi ? multi.Records[^1] : record;

    /// <summary>Returns a create for each parent that a request names, from the top. The SDK sends no entry that is too long for this.</summary>
    public static Stack<CreateRequest> ParentsOf(JuteReader request)
    {
        Stack<CreateRequest> parents = new();
        try
        {
            (CreateRequest at, QueueEntry entry) = (request.Read<CreateRequest>(), request.Read<QueueEntry>());
            while (parents.Count < Math.Min(entry.Parents, QueueEntry.MaxParents) && at.Path.LastIndexOf('/') is > 0 and < 4096 and int end)
                parents.Push(at = new(at.Path[..end], [], at.Acl, CreateMode.Container));
        }
        catch (JuteFormatException)
        {
            // The leader rejects the entry itself.
        }

        return parents;
    }

    /// <inheritdoc/>
    public override TransactionRecord Prepare(ref JuteReader request, PendingChanges pending, ICaller caller)
    {
        CreateRequest create = request.Read<CreateRequest>();
        QueueEntry entry = create.Mode == CreateMode.EphemeralSequential ? request.Read<QueueEntry>() : default;
        MultiOperation child = new(OpCode.Create, create.Path, create.Data, create.Acl, create.Mode);
        (int missing, int most) = (0, Math.Min(entry.Parents, QueueEntry.MaxParents));
        for (int end = create.Path.LastIndexOf('/'); missing < most && end > 0 && !pending.Find(create.Path.AsSpan(0, end)).Exists; missing++)
            end = create.Path.LastIndexOf('/', end - 1);
        if (missing == 0)
            return Prepare(Code, child, pending, caller);

        // The child has the type Create, because Apache ZooKeeper 3.8.0 logs no create2 in a multi.
        var creates = new MultiOperation[missing + 1];
        creates[missing] = child;
        string path = create.Path;
        for (int level = 0; level < missing; level++)
        {
            path = path[..path.LastIndexOf('/')];
            creates[missing - 1 - level] = new(OpCode.CreateContainer, path, [], create.Acl, CreateMode.Container);
        }

        // As with separate creates, a parent's failure shows as NoNode. The client then creates that parent, and learns the reason.
        MultiTransaction multi = MultiWriteOperation.Prepare(creates, pending, caller);
        if (multi.Records[^1] is ErrorTransaction error)
            return error.Code == ErrorCode.RuntimeInconsistency ? new ErrorTransaction(ErrorCode.NoNode) : error;

        for (int level = 0; level < Math.Min(missing, entry.Temporary); level++)
            pending.Quotas.IdleParents.Track(creates[missing - 1 - level].Path);
        return multi;
    }

    /// <inheritdoc/>
    public override void WriteReply(in OperationResult result, CommittedState state, ref JuteWriter reply)
    {
        // Only the result of a multi has no path.
        bool isMulti = result.Path is null;
        base.WriteReply(isMulti ? new(ErrorCode.Ok, state.MultiResults[^1].Path, state.MultiResults[^1].Stat) : result, state, ref reply);
        reply.WriteInt32(isMulti ? state.MultiResults.Count - 1 : 0);
    }
}
