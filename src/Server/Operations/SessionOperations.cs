using Coordination.Protocol;

namespace Coordination.Server.Operations;

/// <summary>Creates a session. Only a handshake triggers it: clients cannot send it as a request.</summary>
internal sealed class CreateSessionOperation() : WriteOperation(OpCode.CreateSession, SupportLevel.Unknown)
{
    /// <inheritdoc/>
    public override TransactionRecord Prepare(ref JuteReader request, PendingChanges pending, ICaller caller) =>
        new CreateSessionTransaction(request.ReadInt32());

    /// <inheritdoc/>
    public override OperationResult Apply(in TransactionHeader header, TransactionRecord record, CommittedState state)
    {
        state.Sessions.Open(header.SessionId, ((CreateSessionTransaction)record).TimeoutMilliseconds);
        return new OperationResult(ErrorCode.Ok);
    }
}

/// <summary>Closes a session, whether on request or on expiry, and deletes its ephemerals under the same zxid.</summary>
internal sealed class CloseSessionOperation() : WriteOperation(OpCode.CloseSession)
{
    /// <summary>A path and its <see cref="PendingZnode"/>.</summary>
    private const int BytesPerEphemeral = 256;

    /// <summary>Estimates the memory that the leader needs for a session's close until it is applied.</summary>
    public static long CostOf(long session, CommittedState state) => (long)state.Tree.Indexes.EphemeralsOf(session).Count * BytesPerEphemeral;

    /// <inheritdoc/>
    public override TransactionRecord Prepare(ref JuteReader request, PendingChanges pending, ICaller caller) =>
        Prepare(caller.SessionId, pending);

    /// <summary>Records the pending deletion of a session's ephemerals, and returns the closeSession record.</summary>
    public static TransactionRecord Prepare(long session, PendingChanges pending)
    {
        string[] paths = pending.EphemeralsOf(session);
        foreach (string path in paths)
            pending.Delete(path);

        // List only the paths that fit in the log entry. A partial list is safe, because Apply also deletes unlisted ephemerals.
        int listed = 0;
        while (listed < paths.Length && pending.Budget.TakePath(paths[listed]))
            listed++;
        return new CloseSessionTransaction(paths[..listed]);
    }

    /// <inheritdoc/>
    public override OperationResult Apply(in TransactionHeader header, TransactionRecord record, CommittedState state)
    {
        state.Sessions.Close(header.SessionId);
        foreach (string path in ((CloseSessionTransaction)record).Paths ?? [])
            DeleteOperation.Remove(path, header.Zxid, state);

        // Delete any remaining ephemerals: old servers log no paths, and a list can be incomplete.
        while (state.Tree.Indexes.EphemeralsOf(header.SessionId).First is { } place)
            DeleteOperation.Remove(place.Path, header.Zxid, state);
        return new OperationResult(ErrorCode.Ok);
    }
}

/// <summary>Applies a failed request, which consumes a zxid and changes nothing.</summary>
internal sealed class ErrorOperation() : WriteOperation(OpCode.Error, SupportLevel.Unknown)
{
    /// <inheritdoc/>
    public override TransactionRecord Prepare(ref JuteReader request, PendingChanges pending, ICaller caller) =>
        new ErrorTransaction((ErrorCode)request.ReadInt32());

    /// <inheritdoc/>
    public override OperationResult Apply(in TransactionHeader header, TransactionRecord record, CommittedState state) =>
        new(((ErrorTransaction)record).Code);
}
