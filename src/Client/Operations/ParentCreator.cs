using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Creates missing parents from the deepest existing ancestor down, ignoring those that appear meanwhile.</summary>
/// <param name="operations">The operations.</param>
internal sealed class ParentCreator(ZnodeOperations operations)
{
    private static readonly CreateOptions Container = new() { Kind = CreateKind.Container };
    private static readonly CreateOptions Persistent = new();

    // It is there, its parent is to be made first, or containers are not known.
    private const Answers Expected = Answers.Exists | Answers.Absent | Answers.Unknown;

    /// <summary>Makes sure that a path exists.</summary>
    /// <param name="path">The last one to create.</param>
    /// <param name="options">The options of the child's create, which say what kind of parents it gets.</param>
    /// <param name="cancellationToken">Ends the attempt.</param>
    /// <returns>A task.</returns>
    public async ValueTask EnsureAsync(ZnodePath path, CreateOptions options, CancellationToken cancellationToken)
    {
        if (path.IsRoot)
        {
            await ChrootCreator.EnsureAsync(operations, cancellationToken);
            return;
        }

        // From the leaf upwards, so that no permission on the upper ancestors is needed.
        var missing = new Stack<ZnodePath>();
        ZnodePath at = path;
        while (true)
        {
            ErrorCode error = await CreateAsync(at, options, cancellationToken);
            if (error is ErrorCode.Ok or ErrorCode.NodeExists)
                break;
            if (error != ErrorCode.NoNode)
                throw Refusal.Of(error, "create", at);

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
            ErrorCode error = await CreateAsync(next, options, cancellationToken);

            // A container above may have been reaped meanwhile; the caller starts over then.
            if (error is not (ErrorCode.Ok or ErrorCode.NodeExists or ErrorCode.NoNode))
                throw Refusal.Of(error, "create", next);
        }
    }

    private async ValueTask<ErrorCode> CreateAsync(ZnodePath path, CreateOptions options, CancellationToken cancellationToken)
    {
        if (path.IsRoot)
            return ErrorCode.NodeExists;

        while (true)
        {
            try
            {
                bool persistent = options.PersistentParents || operations.Parents.ContainersUnknown;
                CreateOptions kind = persistent ? Persistent : Container;
                Reply<Create2Response> reply =
                    (await operations.CreateOnceAsync(path, [], kind, isRetry: false, cancellationToken, Expected)).Reply;
                if (reply.Error == ErrorCode.Ok && !persistent && options.TemporaryParentsUnder is { } kept)
                    operations.Parents.ParentAnswered(path, reply.Error, reply.Body.Stat.Czxid, kept, operations.Loop.Time.Milliseconds);
                if (reply.Error != ErrorCode.Unimplemented || persistent)
                    return reply.Error;
                operations.Parents.ContainersUnknown = true;
            }
            catch (OutcomeUnknownException)
            {
                // Creating it once more is harmless: it is there, or it is made.
            }
        }
    }
}
