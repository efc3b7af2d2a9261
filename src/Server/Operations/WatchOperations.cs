using Coordination.Protocol;
using Coordination.Server.Tree;
using Coordination.Server.Watches;

namespace Coordination.Server.Operations;

/// <summary>
/// Adds a persistent or recursive watch. The znode need not exist. As in Apache, adding the watch needs no permission, but each event
/// needs READ.
/// </summary>
internal sealed class AddWatchOperation() : ReadOperation(OpCode.AddWatch)
{
    /// <inheritdoc/>
    public override ErrorCode Execute(ref JuteReader request, CommittedState state, ICaller caller, ref JuteWriter reply)
    {
        AddWatchRequest add = request.Read<AddWatchRequest>();
        bool? added = add.Mode switch
        {
            AddWatchMode.Persistent => state.Watches!.AddPersistent(caller.Watcher, add.Path),
            AddWatchMode.PersistentRecursive => state.Watches!.AddRecursive(caller.Watcher, add.Path),
            _ => null,
        };
        if (added is not true)
            return added is null ? ErrorCode.MarshallingError : ErrorCode.BadArguments;

        new ErrorResponse(ErrorCode.Ok).Write(ref reply);
        return ErrorCode.Ok;
    }
}

internal sealed class CheckWatchesOperation() : ReadOperation(OpCode.CheckWatches)
{
    /// <inheritdoc/>
    public override ErrorCode Execute(ref JuteReader request, CommittedState state, ICaller caller, ref JuteWriter reply)
    {
        CheckWatchesRequest check = request.Read<CheckWatchesRequest>();
        return ToError(state.Watches!.Contains(caller.Watcher, check.Path, check.Type));
    }

    /// <summary>Converts the result of a watch lookup to an error code. Null means that the watch type is invalid.</summary>
    public static ErrorCode ToError(bool? found) => found switch
    {
        true => ErrorCode.Ok,
        false => ErrorCode.NoWatcher,
        null => ErrorCode.MarshallingError,
    };
}

internal sealed class RemoveWatchesOperation() : ReadOperation(OpCode.RemoveWatches)
{
    /// <inheritdoc/>
    public override ErrorCode Execute(ref JuteReader request, CommittedState state, ICaller caller, ref JuteWriter reply)
    {
        RemoveWatchesRequest remove = request.Read<RemoveWatchesRequest>();
        return CheckWatchesOperation.ToError(state.Watches!.Remove(caller.Watcher, remove.Path, remove.Type));
    }
}

/// <summary>
/// Registers a client's watches again after a reconnect. If a watch's znode changed after the client's last seen zxid, the watch instead
/// fires before the reply. If the client may no longer read that znode, the watch is dropped without an event. Persistent watches are
/// always registered, and do not receive missed events.
/// </summary>
internal sealed class SetWatchesOperation(OpCode code) : ReadOperation(code)
{
    private const long NoZxid = -1;

    /// <inheritdoc/>
    public override bool SendsEvents => true;

    /// <inheritdoc/>
    public override ErrorCode Execute(ref JuteReader request, CommittedState state, ICaller caller, ref JuteWriter reply)
    {
        SetWatches2 set = Read(ref request);

        // Check the limit for all watches up front, so that no watch has been registered if the request fails with BadArguments.
        long wanted = Cost(set.Data) + Cost(set.Exist) + Cost(set.Child) + (2 * Cost(set.Persistent)) + Cost(set.PersistentRecursive);
        if (!state.Watches!.TryAdmit(caller.Watcher, wanted))
            return ErrorCode.BadArguments;

        bool complete = ForEach(set.Data, path => SetData(path, set.RelativeZxid, state, caller))
            && ForEach(set.Exist, path => SetExist(path, state, caller))
            && ForEach(set.Child, path => SetChild(path, set.RelativeZxid, state, caller))
            && ForEach(set.Persistent, path => state.Watches!.AddAdmitted(caller.Watcher, path, WatcherType.Persistent))
            && ForEach(set.PersistentRecursive, path => state.Watches!.AddAdmitted(caller.Watcher, path, WatcherType.PersistentRecursive));
        return complete ? ErrorCode.Ok : ErrorCode.MarshallingError;
    }

    private static int Count(IReadOnlyList<string>? paths) => paths?.Count ?? 0;

    private static long Cost(IReadOnlyList<string>? paths)
    {
        long cost = 0;
        for (int i = 0; i < Count(paths); i++)
            cost += WatchLimits.CostOf(paths![i]);
        return cost;
    }

    /// <summary>Visits each path. Returns false for a null list; as in Apache, the caller then skips the remaining lists.</summary>
    private static bool ForEach(IReadOnlyList<string>? paths, Action<string> leave)
    {
        for (int i = 0; i < Count(paths); i++)
            leave(paths![i]);
        return paths is not null;
    }

    private SetWatches2 Read(ref JuteReader request)
    {
        if (Code == OpCode.SetWatches2)
            return request.Read<SetWatches2>();

        SetWatches set = request.Read<SetWatches>();
        return new SetWatches2(set.RelativeZxid, set.Data, set.Exist, set.Child, [], []);
    }

    private static void SetData(string path, long seen, CommittedState state, ICaller caller)
    {
        if (state.Tree.Find(path) is not { } znode)
            caller.Watcher.Notify(WatchEventType.NodeDeleted, path, NoZxid);
        else if (znode.Stat.Mzxid > seen)
            Report(WatchEventType.NodeDataChanged, path, znode, state, caller);
        else
            state.Watches!.AddAdmitted(caller.Watcher, path, WatcherType.Data);
    }

    private static void SetExist(string path, CommittedState state, ICaller caller)
    {
        if (state.Tree.Find(path) is { } znode)
            Report(WatchEventType.NodeCreated, path, znode, state, caller);
        else
            state.Watches!.AddAdmitted(caller.Watcher, path, WatcherType.Data);
    }

    private static void SetChild(string path, long seen, CommittedState state, ICaller caller)
    {
        if (state.Tree.Find(path) is not { } znode)
            caller.Watcher.Notify(WatchEventType.NodeDeleted, path, NoZxid);
        else if (znode.Stat.Pzxid > seen)
            Report(WatchEventType.NodeChildrenChanged, path, znode, state, caller);
        else
            state.Watches!.AddAdmitted(caller.Watcher, path, WatcherType.Children);
    }

    private static void Report(WatchEventType type, string path, Znode znode, CommittedState state, ICaller caller)
    {
        if (caller.Watcher.MayRead(state.GoverningAcl(znode)))
            caller.Watcher.Notify(type, path, NoZxid);
    }
}
