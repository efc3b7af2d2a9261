using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Creates missing parents, from the deepest existing ancestor downward. Another client may create them concurrently.</summary>
internal sealed class ParentCreator(ZnodeOperations operations)
{
    private static readonly CreateOptions Container = new() { Kind = CreateKind.Container };
    private static readonly CreateOptions Persistent = new();

    // Expected results: the znode exists, its parent must be created first, or the server does not support containers.
    private const ExpectedErrors Expected = ExpectedErrors.Exists | ExpectedErrors.Absent | ExpectedErrors.Unknown;

    /// <summary>
    /// Creates a path and its missing ancestors, as containers or persistent znodes according to the child's create options.
    /// </summary>
    public async ValueTask EnsureAsync(ZnodePath path, CreateOptions options, CancellationToken cancellationToken)
    {
        if (path.IsRoot)
        {
            await ChrootCreator.EnsureAsync(operations, cancellationToken);
            return;
        }

        // Start at the deepest parent, so that no permission on higher ancestors is needed.
        var missing = new Stack<ZnodePath>();
        ZnodePath at = path;
        while (true)
        {
            ErrorCode error = await CreateAsync(at, options, isNearest: at == path, cancellationToken);
            if (error is ErrorCode.Ok or ErrorCode.NodeExists)
                break;
            if (error != ErrorCode.NoNode)
                throw ServerErrors.Of(error, "create", at);

            missing.Push(at);
            if (at.IsRoot)
                throw new ZnodeNotFoundException(at);
            at = at.Parent;
            if (at.IsRoot)
            {
                await ChrootCreator.EnsureAsync(operations, cancellationToken);
                break;
            }
        }

        while (missing.TryPop(out ZnodePath next))
        {
            ErrorCode error = await CreateAsync(next, options, isNearest: next == path, cancellationToken);

            // NoNode means that the server has deleted an empty ancestor meanwhile. The caller then starts over.
            if (error is not (ErrorCode.Ok or ErrorCode.NodeExists or ErrorCode.NoNode))
                throw ServerErrors.Of(error, "create", next);
        }
    }

    private async ValueTask<ErrorCode> CreateAsync(ZnodePath path, CreateOptions options, bool isNearest, CancellationToken cancellationToken)
    {
        if (path.IsRoot)
            return ErrorCode.NodeExists;

        while (true)
        {
            bool persistent = options.HasPersistentParents || operations.Parents.ContainersUnknown;
            try
            {
                CreateOptions kind = persistent ? Persistent : Container;
                Reply<Create2Response> reply = await operations.SendCreate(path, [], kind, isRetry: false, cancellationToken, Expected).Response;
                if (reply.Error == ErrorCode.Ok && !persistent)
                    Track(new(path, reply.Body.Stat.Czxid), options, isNearest);
                if (reply.Error != ErrorCode.Unimplemented || persistent)
                    return reply.Error;
                operations.Parents.ContainersUnknown = true;
            }
            catch (Exception e) when (e is OutcomeUnknownException or OperationCanceledException)
            {
                if (!persistent)
                    operations.Parents.ParentUnanswered(path);

                // After a lost response, repeating the create is safe, because an existing parent counts as success.
                if (e is OperationCanceledException)
                    throw;
            }
        }
    }

    private void Track(OwnedParent container, CreateOptions options, bool isNearest)
    {
        if (options.TemporaryParentsUnder is { } kept)
            operations.Parents.ParentAnswered(container.Path, ErrorCode.Ok, container.Czxid, kept, operations.Loop.Time.Milliseconds);
        else if (options.RefuseValuesInParents || !isNearest)
            operations.Parents.RefuseValues(container);
    }
}
