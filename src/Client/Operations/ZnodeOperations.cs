using System.Diagnostics;
using System.Net;
using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Translates paths, sends requests and maps error codes for all operations. Runs outside the caller's context.</summary>
internal sealed class ZnodeOperations(SessionLoop loop, PathMap paths, AclSelector access, ClientMetrics metrics, bool traces)
{
    // The longest parent path whose creates are sent together with the child's create. Those parent creates bypass the request size check,
    // so the parents of a longer path are created one request at a time.
    private const int MaxPipelinedPath = 1024;

    private static readonly ActivitySource Activities = new(CoordinationDiagnostics.ActivitySourceName);

    /// <summary>
    /// Whether any server has rejected multiRead as unimplemented. If so, the client reads znodes separately from then on, on every server.
    /// </summary>
    private volatile bool _multiReadUnknown;

    public TemporaryParents Parents { get; } = new();

    public SessionLoop Loop => loop;

    public PathMap Paths => paths;

    public AclSelector Access => access;

    /// <summary>
    /// Whether to create a missing parent: the caller requested it, or the parent is the chroot, which is invisible to the caller.
    /// </summary>
    public bool CreatesParentOf(ZnodePath path, CreateOptions options) =>
        options.CreateParents || options.PersistentParents || options.TemporaryParentsUnder is not null || paths.IsChildOfChroot(path);

    /// <summary>Sends one create attempt. The options can add creates of temporary parents before it, and a sibling listing after it.</summary>
    public SentCreate SendCreate(
        ZnodePath path, byte[] data, CreateOptions options, bool isRetry, CancellationToken cancellationToken, ExpectedErrors expected = ExpectedErrors.None)
    {
        if (CreatesParentOf(path, options))
            expected |= ExpectedErrors.Absent;
        ZnodePath? kept = options.PersistentParents || path.IsRoot ? default(ZnodePath?) : options.TemporaryParentsUnder;
        ZnodePath parent = options.ListSiblings || kept is not null ? path.Parent : default;
        if (kept is { } under && !isRetry && loop.IsOfferedEntries && parent.Value.Length <= MaxPipelinedPath
            && QueueEntryCall.TryCreate(this, path, data, options, parent, under) is { } entry)
        {
            entry.CancelWith(cancellationToken);
            return new(MeasureAsync("create", path, entry, entry.Task, expected), List: null, parent, this, options.RefuseValuesInParents, entry);
        }

        SiblingsCall? list = options.ListSiblings ? new(paths.ToServer(parent), parent) : null;
        AwaitedRequest<Reply<Create2Response>> create =
            Requests.Create(paths.ToServer(path), data, options, access.For(path, options.Acl), path, list);

        // A retry omits the parent creates, so that an error identifies the operation that the server does not support.
        PendingRequest[]? group = GroupOf(create, list, parent, isRetry ? default(ZnodePath?) : kept);
        create.CancelWith(cancellationToken);
        list?.CancelWith(cancellationToken);
        return new(MeasureAsync("create", path, create, create.Task, expected, group), list, parent, kept is null ? null : this, options.RefuseValuesInParents);
    }

    public ValueTask<Znode?> TryGetAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        if (IsObserved || paths.IsChroot(path))
            return TryGetWithReplyAsync(path, cancellationToken);

        var call = new GetCall(paths.ToServer(path), path);
        call.CancelWith(cancellationToken);
        loop.Send(call);
        return new(call.Task);
    }

    private async ValueTask<Znode?> TryGetWithReplyAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        Reply<GetDataResponse> reply =
            await SendAsync("get", path, Requests.Get(paths.ToServer(path), path), cancellationToken, ExpectedErrors.Absent);
        return reply.Error switch
        {
            ErrorCode.Ok => new Znode(path, reply.Body.Data, reply.Body.Stat),
            ErrorCode.NoNode => paths.Missing(path),
            _ => throw ServerErrors.Of(reply.Error, "get", path),
        };
    }

    public async ValueTask<ZnodeStat?> ExistsAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        Reply<ExistsResponse> reply =
            await SendAsync("exists", path, Requests.Exists(paths.ToServer(path), path), cancellationToken, ExpectedErrors.Absent);
        return reply.Error switch
        {
            ErrorCode.Ok => reply.Body.Stat,
            ErrorCode.NoNode => paths.Missing(path)?.Stat,
            _ => throw ServerErrors.Of(reply.Error, "exists", path),
        };
    }

    public async ValueTask<ZnodeChildren> GetChildrenAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        Reply<Listing> reply =
            await SendAsync("children", path, Requests.Children(paths.ToServer(path), path), cancellationToken);
        if (IsMissingChroot(reply.Error, path))
            return new(path, [], default);
        if (reply.Error != ErrorCode.Ok)
            throw ServerErrors.Of(reply.Error, "children", path);

        return reply.Body.ToChildren(path);
    }

    public async ValueTask<ZnodeStat> SetAsync(ZnodePath path, byte[] data, int? expectedVersion, CancellationToken cancellationToken)
    {
        await ParentValues.CheckAsync(this, path, data, cancellationToken);
        Reply<SetDataResponse> reply =
            await SendAsync("set", path, Requests.Set(paths.ToServer(path), data, expectedVersion, path), cancellationToken);
        ThrowIfAmbiguous(reply, "set", path);
        if (await CreatedChrootAsync(reply.Error, path, cancellationToken))
            return await SetAsync(path, data, expectedVersion, cancellationToken);
        return reply.Error == ErrorCode.Ok ? reply.Body.Stat : throw ServerErrors.Of(reply.Error, "set", path);
    }

    public async ValueTask<ZnodeStat?> TrySetAsync(ZnodePath path, byte[] data, int expectedVersion, CancellationToken cancellationToken)
    {
        await ParentValues.CheckAsync(this, path, data, cancellationToken);
        Call<SetDataRequest, SetDataResponse> call = Requests.Set(paths.ToServer(path), data, expectedVersion, path);
        Reply<SetDataResponse> reply = await SendAsync("set", path, call, cancellationToken, ExpectedErrors.OtherVersion);
        ThrowIfAmbiguous(reply, "set", path);
        if (await CreatedChrootAsync(reply.Error, path, cancellationToken))
            return await TrySetAsync(path, data, expectedVersion, cancellationToken);
        return reply.Error switch
        {
            ErrorCode.Ok => reply.Body.Stat,
            ErrorCode.BadVersion => null,
            _ => throw ServerErrors.Of(reply.Error, "set", path),
        };
    }

    /// <summary>Deletes a znode. Returns false if it does not exist.</summary>
    /// <param name="once">Prevents a resend, for a caller that retries by its own rules.</param>
    public async ValueTask<bool> DeleteAsync(ZnodePath path, int? expectedVersion, CancellationToken cancellationToken, bool once = false)
    {
        Reply<EmptyRecord> reply = await SendDeleteAsync(path, expectedVersion, once, cancellationToken);
        bool wasDeleted = WasDeleted(reply, path);
        return await CreatedChrootAsync(reply.Error, path, cancellationToken) ? await DeleteAsync(path, expectedVersion, cancellationToken, once) : wasDeleted;
    }

    public Task<Reply<EmptyRecord>> SendDeleteAsync(ZnodePath path, int? expectedVersion, bool once, CancellationToken cancellationToken) =>
        SendAsync("delete", path, Requests.Delete(paths.ToServer(path), expectedVersion, path, once), cancellationToken, ExpectedErrors.Absent);

    /// <summary>Returns false if the znode did not exist, and throws for any other error.</summary>
    public bool WasDeleted(in Reply<EmptyRecord> reply, ZnodePath path)
    {
        ThrowIfAmbiguous(reply, "delete", path);
        return reply.Error is ErrorCode.Ok or ErrorCode.NoNode ? reply.Error == ErrorCode.Ok : throw ServerErrors.Of(reply.Error, "delete", path);
    }

    public async ValueTask<ZnodeAcl> GetAclAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        Reply<GetAclResponse> reply = await SendAsync("get acl", path, Requests.GetAcl(paths.ToServer(path), path), cancellationToken);
        if (IsMissingChroot(reply.Error, path))
            return new(path, access.For(path, wanted: null), default);
        return reply.Error == ErrorCode.Ok ? new(path, reply.Body.Acl ?? [], reply.Body.Stat) : throw ServerErrors.Of(reply.Error, "get acl", path);
    }

    public async ValueTask<ZnodeStat> SetAclAsync(ZnodePath path, IReadOnlyList<Acl> acl, int? expectedVersion, CancellationToken cancellationToken)
    {
        Reply<SetAclResponse> reply =
            await SendAsync("set acl", path, Requests.SetAcl(paths.ToServer(path), [.. acl], expectedVersion, path), cancellationToken);
        ThrowIfAmbiguous(reply, "set acl", path);
        if (await CreatedChrootAsync(reply.Error, path, cancellationToken))
            return await SetAclAsync(path, acl, expectedVersion, cancellationToken);
        return reply.Error == ErrorCode.Ok ? reply.Body.Stat : throw ServerErrors.Of(reply.Error, "set acl", path);
    }

    public async ValueTask SyncAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        Reply<SyncResponse> reply = await SendAsync("sync", path, Requests.Sync(paths.ToServer(path), path), cancellationToken);
        if (reply.Error != ErrorCode.Ok)
            throw ServerErrors.Of(reply.Error, "sync", path);
    }

    /// <summary>Changes the ensemble's members and returns the text of the new configuration.</summary>
    public async ValueTask<byte[]?> ReconfigureAsync(ReconfigRequest request, ZnodePath path, CancellationToken cancellationToken)
    {
        Reply<GetDataResponse> reply = await SendAsync(Operation.Reconfigure, path, Requests.Reconfigure(request, path), cancellationToken);
        ThrowIfAmbiguous(reply, "reconfigure", path);
        return reply.Error == ErrorCode.Ok ? reply.Body.Data : throw ServerErrors.Of(reply.Error, Operation.Reconfigure, path);
    }

    public async ValueTask<MultiResponse> MultiAsync(MultiRequest request, CancellationToken cancellationToken)
    {
        await ParentValues.CheckAsync(this, request, cancellationToken);
        Reply<MultiResponse> reply = await SendAsync("transaction", ZnodePath.Root, new TransactionCall(request), cancellationToken);
        return reply.Error == ErrorCode.Ok ? reply.Body : throw ServerErrors.Of(reply.Error, "transaction", ZnodePath.Root);
    }

    public Task<Reply<TResponse>> SendAsync<TRequest, TResponse>(
        string operation, ZnodePath path, Call<TRequest, TResponse> call, CancellationToken cancellationToken, ExpectedErrors expected = ExpectedErrors.None)
        where TRequest : IJuteRecord<TRequest>
        where TResponse : IJuteRecord<TResponse>
    {
        call.CancelWith(cancellationToken);
        return MeasureAsync(operation, path, call, call.Task, paths.IsChroot(path) ? expected | ExpectedErrors.Absent : expected);
    }

    public static IReadOnlyList<string> SortedNames(IReadOnlyList<string>? names)
    {
        if (names is null or { Count: 0 })
            return [];

        string[] sorted = [.. names];
        Array.Sort(sorted, StringComparer.Ordinal);
        return sorted;
    }

    /// <summary>
    /// Returns the requests to send together: parent creates, the create and the listing. Returns null for a create alone.
    /// </summary>
    public PendingRequest[]? GroupOf(PendingRequest create, SiblingsCall? list, ZnodePath parent, ZnodePath? kept, IReadOnlyList<Acl>? parentAcl = null)
    {
        int levels = kept is null || Parents.ContainersUnknown || parent.Value.Length > MaxPipelinedPath
            ? 0
            : Parents.CountUncertain(parent, loop.Time.Milliseconds);
        if (levels == 0 && list is null)
            return null;

        var group = new PendingRequest[levels + (list is null ? 1 : 2)];
        group[^1] = list ?? create;
        group[levels] = create;
        for (int i = levels - 1; i >= 0; i--)
        {
            var body = new CreateRequest(paths.ToServer(parent), [], access.For(parent, parentAcl), CreateMode.Container);
            group[i] = new CreateParentRequest(Parents, parent, kept!.Value, body, create, loop.Time);
            parent = i > 0 ? parent.Parent : parent;
        }

        return group;
    }

    private bool IsMissingChroot(ErrorCode error, ZnodePath path) => error == ErrorCode.NoNode && paths.IsChroot(path);

    /// <summary>
    /// Creates the chroot if a write to the root failed because the chroot is missing. The caller then repeats the write.
    /// </summary>
    private async ValueTask<bool> CreatedChrootAsync(ErrorCode error, ZnodePath path, CancellationToken cancellationToken)
    {
        if (!IsMissingChroot(error, path))
            return false;

        await ChrootCreator.EnsureAsync(this, cancellationToken);
        return true;
    }

    // A resent reconfiguration may be rejected although its first attempt succeeded. Other writes are checked before they are resent,
    // but follow the same rule, so that a rejection after a lost connection always tells the caller to read the current state.
    private void ThrowIfAmbiguous<T>(in Reply<T> reply, string operation, ZnodePath path)
    {
        if (reply.TimesSent > 1 && (reply.Error is ErrorCode.BadVersion or ErrorCode.NoNode or ErrorCode.ThrottledOp or ErrorCode.NotReadOnly
            or ErrorCode.ReconfigInProgress))
        {
            metrics.OutcomeUnknown();
            throw new OutcomeUnknownException(
                $"The connection was lost during the '{operation}' operation on {path}, and the resent request failed with {reply.Error}. "
                + "The first attempt may have been applied. Read the current state before you retry.",
                path);
        }
    }

    /// <summary>Reads several znodes, atomically if the server supports multiRead. An absent znode yields null.</summary>
    public async ValueTask<IReadOnlyList<Znode?>> GetManyAsync(ZnodePath[] asked, CancellationToken cancellationToken)
    {
        if (asked.Length == 0)
            return [];

        if (!_multiReadUnknown)
        {
            MultiRequest request = new([.. asked.Select(path => new MultiOperation(OpCode.GetData, paths.ToServer(path)))]);
            Reply<MultiResponse> reply =
                await SendAsync(Operation.GetMany, asked[0], Requests.MultiRead(request), cancellationToken, ExpectedErrors.Unknown);
            if (reply.Error == ErrorCode.Ok)
                return [.. reply.Body.Results.Select((result, i) => Read(asked[i], result))];
            if (reply.Error != ErrorCode.Unimplemented)
                throw ServerErrors.Of(reply.Error, Operation.GetMany, asked[0]);
            _multiReadUnknown = true;
        }

        return await Task.WhenAll(asked.Select(path => TryGetAsync(path, cancellationToken).AsTask()));
    }

    public async ValueTask<int> CountDescendantsAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        Reply<GetAllChildrenNumberResponse> reply =
            await SendAsync(Operation.CountDescendants, path, Requests.CountDescendants(paths.ToServer(path), path), cancellationToken);
        if (IsMissingChroot(reply.Error, path))
            return 0;
        return reply.Error == ErrorCode.Ok ? reply.Body.Total : throw ServerErrors.Of(reply.Error, Operation.CountDescendants, path);
    }

    public async ValueTask<IReadOnlyList<ZnodePath>> GetEphemeralsAsync(ZnodePath root, CancellationToken cancellationToken)
    {
        string prefix = paths.ToServer(root);
        Reply<GetEphemeralsResponse> reply =
            await SendAsync(Operation.GetEphemerals, root, Requests.Ephemerals(prefix, root), cancellationToken);
        if (reply.Error != ErrorCode.Ok)
            throw ServerErrors.Of(reply.Error, Operation.GetEphemerals, root);

        // The server matches by string prefix, so a request for /app also returns paths under /apple.
        string below = prefix.Length == 1 ? prefix : prefix + "/";
        return
        [
            .. (reply.Body.Paths ?? [])
                .Where(path => path == prefix || path.StartsWith(below, StringComparison.Ordinal))
                .Order(StringComparer.Ordinal)
                .Select(paths.FromServer),
        ];
    }

    public async ValueTask<IReadOnlyList<ClientInfo>> WhoAmIAsync(CancellationToken cancellationToken)
    {
        Reply<WhoAmIResponse> reply = await SendAsync(Operation.WhoAmI, ZnodePath.Root, Requests.WhoAmI(), cancellationToken);
        return reply.Error == ErrorCode.Ok ? reply.Body.Identities ?? [] : throw ServerErrors.Of(reply.Error, Operation.WhoAmI, ZnodePath.Root);
    }

    private Znode? Read(ZnodePath path, in MultiResult result) => result switch
    {
        { Type: OpCode.GetData } => new(path, result.Data, result.Stat),
        { Error: ErrorCode.NoNode } => paths.Missing(path),
        _ => throw ServerErrors.Of(result.Error, "get", path),
    };

    /// <summary>Whether the calls are background work, whose spans can join a running trace but never start one.</summary>
    private bool IsBackground { get; init; }

    private bool StartsSpan => traces && (IsBackground ? CoordinationDiagnostics.HasRunningParent : CoordinationDiagnostics.CanStartSpan);

    private bool IsObserved => metrics.MeasuresDuration || (traces && Activities.HasListeners());

    /// <summary>Returns a copy for background work, which starts no root spans.</summary>
    public ZnodeOperations InBackground() => new(loop, paths, access, metrics, traces) { IsBackground = true };

    private void Send(PendingRequest request, PendingRequest[]? group)
    {
        if (group is null)
            loop.Send(request);
        else
            loop.Send(group);
    }

    private Task<Reply<T>> MeasureAsync<T>(
        string operation, ZnodePath path, PendingRequest request, Task<Reply<T>> response, ExpectedErrors expected, PendingRequest[]? group = null)
    {
        if (!IsObserved)
        {
            Send(request, group);
            return response;
        }

        return ObserveAsync(operation, path, request, response, expected, group);
    }

    private async Task<Reply<T>> ObserveAsync<T>(
        string operation, ZnodePath path, PendingRequest request, Task<Reply<T>> response, ExpectedErrors expected, PendingRequest[]? group)
    {
        Activity? activity = StartsSpan ? Start(operation) : null;
        activity?.SetTag("coordination.path", path.Value);
        long start = Stopwatch.GetTimestamp();
        string? error = null;
        try
        {
            Send(request, group);
            Reply<T> reply = await response;
            if (reply.Error == ErrorCode.Ok)
                return reply;

            // A resent write may have failed because its first attempt succeeded, so its error is not an expected result.
            if (expected.Include(reply.Error) && !(request.NeedsQuorum && reply.TimesSent > 1))
                activity?.SetTag("coordination.result", reply.Error.ToString());
            else
                error = reply.Error.ToString();
            return reply;
        }
        catch (Exception e)
        {
            error = e.GetType().FullName;
            activity?.SetStatus(ActivityStatusCode.Error, e.Message);
            throw;
        }
        finally
        {
            metrics.Operation(operation, Stopwatch.GetElapsedTime(start), error);
            if (activity is not null)
                End(activity, error);
        }
    }

    // Catch exceptions from activity listeners, which run synchronously, so that they cannot prevent the call.
    private static Activity? Start(string operation)
    {
        try
        {
            return Activities.StartActivity("coordination." + operation, ActivityKind.Client);
        }
        catch (Exception)
        {
            return null;
        }
    }

    private void End(Activity activity, string? error)
    {
        Describe(activity, error);
        try
        {
            activity.Dispose();
        }
        catch (Exception)
        {
            // A listener's exception must not replace the call's result.
        }
    }

    // The server is recorded at the end of the span, because the client does not know earlier which one will respond.
    private void Describe(Activity activity, string? error)
    {
        SessionInfo session = loop.Publisher.Session;
        if (session.Server is IPEndPoint server)
            activity.SetTag("server.address", session.Host ?? server.Address.ToString()).SetTag("server.port", server.Port);
        if (error is null)
            return;

        activity.SetTag("error.type", error);
        if (activity.Status != ActivityStatusCode.Error)
            activity.SetStatus(ActivityStatusCode.Error);
    }
}
