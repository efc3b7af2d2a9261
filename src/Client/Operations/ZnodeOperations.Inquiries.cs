using Coordination.Protocol;

namespace Coordination.Client;

/// <content>Reads that cover several znodes, or the connection itself.</content>
internal sealed partial class ZnodeOperations
{
    /// <summary>Set once any server rejects multiRead. Others may support it, but that would save only a round trip.</summary>
    private volatile bool _multiReadUnknown;

    /// <summary>Reads several znodes, atomically if the server supports multiRead. An absent znode yields null.</summary>
    public async ValueTask<IReadOnlyList<Znode?>> GetManyAsync(ZnodePath[] asked, CancellationToken cancellationToken)
    {
        if (asked.Length == 0)
            return [];

        if (!_multiReadUnknown)
        {
            MultiRequest request = new([.. asked.Select(path => new MultiOperation(OpCode.GetData, paths.ToServer(path)))]);
            Reply<MultiResponse> reply =
                await SendAsync(Operation.GetMany, asked[0], Requests.MultiRead(request), cancellationToken, Answers.Unknown);
            if (reply.Error == ErrorCode.Ok)
                return [.. reply.Body.Results.Select((result, i) => Read(asked[i], result))];
            if (reply.Error != ErrorCode.Unimplemented)
                throw Refusal.Of(reply.Error, Operation.GetMany, asked[0]);
            _multiReadUnknown = true;
        }

        return await Task.WhenAll(asked.Select(path => TryGetAsync(path, cancellationToken).AsTask()));
    }

    /// <summary>Counts descendants.</summary>
    public async ValueTask<int> CountDescendantsAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        Reply<GetAllChildrenNumberResponse> reply =
            await SendAsync(Operation.CountDescendants, path, Requests.CountDescendants(paths.ToServer(path), path), cancellationToken);
        if (IsMissingChroot(reply.Error, path))
            return 0;
        return reply.Error == ErrorCode.Ok ? reply.Body.Total : throw Refusal.Of(reply.Error, Operation.CountDescendants, path);
    }

    /// <summary>Lists the session's ephemeral znodes.</summary>
    public async ValueTask<IReadOnlyList<ZnodePath>> GetEphemeralsAsync(ZnodePath root, CancellationToken cancellationToken)
    {
        string prefix = paths.ToServer(root);
        Reply<GetEphemeralsResponse> reply =
            await SendAsync(Operation.GetEphemerals, root, Requests.Ephemerals(prefix, root), cancellationToken);
        if (reply.Error != ErrorCode.Ok)
            throw Refusal.Of(reply.Error, Operation.GetEphemerals, root);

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

    /// <summary>Lists the connection's identities.</summary>
    public async ValueTask<IReadOnlyList<ClientInfo>> WhoAmIAsync(CancellationToken cancellationToken)
    {
        Reply<WhoAmIResponse> reply = await SendAsync(Operation.WhoAmI, ZnodePath.Root, Requests.WhoAmI(), cancellationToken);
        return reply.Error == ErrorCode.Ok ? reply.Body.Identities ?? [] : throw Refusal.Of(reply.Error, Operation.WhoAmI, ZnodePath.Root);
    }

    private Znode? Read(ZnodePath path, in MultiResult result) => result switch
    {
        { Type: OpCode.GetData } => new(path, result.Data, result.Stat),
        { Error: ErrorCode.NoNode } => paths.Missing(path),
        _ => throw Refusal.Of(result.Error, "get", path),
    };
}
