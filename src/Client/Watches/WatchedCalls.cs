using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// A read that sets a one-shot watch unless the path has a recursive watch. This is decided when the request is written, because a
/// recursive watch may be sent while the request is queued.
/// </summary>
/// <param name="make">Builds the request, with or without the watch.</param>
internal sealed class WatchedCall<TRequest, TResponse>(
    SessionLoop loop, OpCode type, WatchKind kind, string serverPath, Func<string, bool, TRequest> make, ZnodePath path)
    : Call<TRequest, TResponse>(type, DisconnectRule.Resend, make(serverPath, true), path)
    where TRequest : IJuteRecord<TRequest>
    where TResponse : IJuteRecord<TResponse>
{
    private bool _watched;

    /// <summary>Receives a successful response under the I/O lock, before any later event is dispatched.</summary>
    public Action<TResponse>? Found { get; init; }

    /// <inheritdoc/>
    public override void BeforeSend(WatchRegistry watches)
    {
        _watched = watches.MayArm(serverPath);
        Body = make(serverPath, _watched);
    }

    /// <inheritdoc/>
    protected override void OnResponse(ErrorCode error, TResponse response, WatchRegistry watches)
    {
        if (error == ErrorCode.Ok)
            Found?.Invoke(response);

        // An exists request sets a watch even if the znode is absent. Every other failed read sets no watch.
        bool absent = error == ErrorCode.NoNode;
        if (!_watched || (error != ErrorCode.Ok && !(absent && Type == OpCode.Exists)))
            return;
        if (watches.Armed(kind, serverPath, absent))
            loop.Send(InternalRequests.RemoveWatches(serverPath, kind == WatchKind.Data ? WatcherType.Data : WatcherType.Children));
    }
}

internal sealed class AddRecursiveWatchCall(string serverPath, ZnodePath path) : Call<AddWatchRequest, EmptyRecord>(
    OpCode.AddWatch, DisconnectRule.Resend, new(serverPath, AddWatchMode.PersistentRecursive), path)
{
    private bool _isFirst;

    /// <inheritdoc/>
    public override void BeforeSend(WatchRegistry watches) => _isFirst = watches.RecursiveSent(serverPath);

    /// <inheritdoc/>
    protected override void OnResponse(ErrorCode error, EmptyRecord response, WatchRegistry watches)
    {
        if (error == ErrorCode.Ok)
            watches.RecursiveAccepted(serverPath);
        else if (_isFirst)
            watches.RecursiveRefused(serverPath);
    }
}

/// <summary>Performs reads that set watches, and registers their listeners.</summary>
internal sealed class WatchedReads(ZnodeOperations operations)
{
    public ZnodeOperations Operations => operations;

    public SessionLoop Loop => operations.Loop;

    public CopyValidator Validator { get; } = new(operations);

    /// <summary>Reads a znode, or returns null if it is absent. Sets a data watch in both cases.</summary>
    public async ValueTask<Znode?> GetAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        while (true)
        {
            if (await GetPresentAsync(path, cancellationToken) is { } znode)
                return znode;

            string serverPath = operations.Paths.ToServer(path);
            var exists = new WatchedCall<ExistsRequest, ExistsResponse>(
                Loop, OpCode.Exists, WatchKind.Data, serverPath, static (at, watch) => new(at, watch), path);
            Reply<ExistsResponse> reply = await operations.SendAsync("exists", path, exists, cancellationToken, ExpectedErrors.Absent);
            if (reply.Error == ErrorCode.NoNode)
                return operations.Paths.Missing(path);
            if (reply.Error != ErrorCode.Ok)
                throw ServerErrors.Of(reply.Error, "exists", path);
        }
    }

    /// <summary>Reads a znode, and sets a data watch only if it exists.</summary>
    /// <returns>The znode, or null.</returns>
    public async ValueTask<Znode?> GetPresentAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        Reply<GetDataResponse> reply = await SendGetAsync(path, found: null, cancellationToken);
        return IsPresent(reply.Error, path) ? new(path, reply.Body.Data, reply.Body.Stat) : null;
    }

    /// <summary>Sends the read of <see cref="GetPresentAsync"/>. Pass its error code to <see cref="IsPresent"/>.</summary>
    /// <param name="found">Receives the response under the I/O lock if the znode exists.</param>
    public Task<Reply<GetDataResponse>> SendGetAsync(ZnodePath path, Action<GetDataResponse>? found, CancellationToken cancellationToken)
    {
        string serverPath = operations.Paths.ToServer(path);
        var get = new WatchedCall<GetDataRequest, GetDataResponse>(
            Loop, OpCode.GetData, WatchKind.Data, serverPath, static (at, watch) => new(at, watch), path)
        {
            Found = found,
        };
        return operations.SendAsync("get", path, get, cancellationToken, ExpectedErrors.Absent);
    }

    public static bool IsPresent(ErrorCode error, ZnodePath path) => error switch
    {
        ErrorCode.Ok => true,
        ErrorCode.NoNode => false,
        _ => throw ServerErrors.Of(error, "get", path),
    };

    /// <summary>Lists children and sets a child watch. Returns null and sets no watch if the parent is absent.</summary>
    public async ValueTask<ZnodeChildren?> GetChildrenAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        string serverPath = operations.Paths.ToServer(path);
        var call = new WatchedCall<GetChildren2Request, Listing>(
            Loop, OpCode.GetChildren2, WatchKind.Children, serverPath, static (at, watch) => new(at, watch), path);
        Reply<Listing> reply = await operations.SendAsync("children", path, call, cancellationToken, ExpectedErrors.Absent);
        return reply.Error switch
        {
            ErrorCode.Ok => reply.Body.ToChildren(path),
            ErrorCode.NoNode => null,
            _ => throw ServerErrors.Of(reply.Error, "children", path),
        };
    }

    /// <summary>Asks for <see cref="SiblingEvents"/> on this connection and all later ones.</summary>
    public void AskForSiblings()
    {
        if (Loop.Watches.WantsSiblings)
            return;

        Loop.Post(() =>
        {
            if (!Loop.Watches.WantsSiblings)
                Loop.Send(InternalRequests.AskForSiblings());
            Loop.Watches.WantsSiblings = true;
        });
    }

    /// <summary>Registers a listener. This does not set a watch on the server.</summary>
    public void Add(WatchKind kind, ZnodePath path, IWatchListener listener) =>
        Loop.Post(() => Loop.Watches.Add(kind, operations.Paths.ToServer(path), listener));

    /// <summary>Removes a listener, and also removes the watch from the server if no other listener uses it.</summary>
    public void Remove(WatchKind kind, ZnodePath path, IWatchListener listener) => Loop.Post(() =>
    {
        string serverPath = operations.Paths.ToServer(path);
        if (!Loop.Watches.Remove(kind, serverPath, listener))
            return;

        // Remove a recursive watch with WatcherType.Any, because servers before 3.9 do not support WatcherType.PersistentRecursive. This
        // also removes the path's one-shot watches, but their listeners read again, which sets new ones.
        Loop.Send(InternalRequests.RemoveWatches(serverPath, kind switch
        {
            WatchKind.Data => WatcherType.Data,
            WatchKind.Children => WatcherType.Children,
            _ => WatcherType.Any,
        }));
    });
}
