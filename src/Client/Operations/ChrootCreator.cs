using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// Creates a missing chroot and its ancestors as persistent znodes. If the chroot were a container, the server could delete it, which would
/// reset its data, ACL and sequence counter.
/// </summary>
internal static class ChrootCreator
{
    private static readonly CreateOptions Persistent = new();

    public static ValueTask EnsureAsync(ZnodeOperations operations, CancellationToken cancellationToken) =>
        EnsureAsync(operations, [], Persistent, cancellationToken);

    /// <summary>Creates the chroot if it is missing, with the given data and the ACL from the options.</summary>
    public static async ValueTask EnsureAsync(ZnodeOperations operations, byte[] data, CreateOptions options, CancellationToken cancellationToken)
    {
        string chroot = operations.Paths.Chroot;
        var error = ErrorCode.Ok;
        for (int slash = 0; chroot.Length > 0 && slash >= 0;)
        {
            slash = chroot.IndexOf('/', slash + 1);
            string part = slash < 0 ? chroot : chroot[..slash];
            bool parentWasDenied = error == ErrorCode.NoAuth;
            error = await CreateAsync(operations, part, slash < 0 ? data : [], slash < 0 ? options : Persistent, cancellationToken);
            if (error == ErrorCode.NoNode && parentWasDenied)
                throw new AccessDeniedException(ZnodePath.Root);

            // The server may have just deleted an empty ancestor that another client created as a container.
            if (error == ErrorCode.NoNode)
                slash = 0;
            else if (error == ErrorCode.NotReadOnly)
                throw new CoordinationException(error, $"Cannot create the chroot znode {part}: {error}. {ServerErrors.WriteRejectedCauses}");
            else if (error is not (ErrorCode.Ok or ErrorCode.NodeExists or ErrorCode.NoAuth))
                throw new CoordinationException(error, $"Cannot create the chroot znode {part}: the server returned {error}.");
        }

        // Without create permission, the server returns NoAuth whether or not the znode exists.
        if (error == ErrorCode.NoAuth && await IsMissingAsync(operations, cancellationToken))
            throw new AccessDeniedException(ZnodePath.Root);
    }

    private static async ValueTask<bool> IsMissingAsync(ZnodeOperations operations, CancellationToken cancellationToken)
    {
        Reply<ExistsResponse> reply = await operations.SendAsync(
            "exists", ZnodePath.Root, Requests.Exists(operations.Paths.Chroot, ZnodePath.Root), cancellationToken, ExpectedErrors.Absent);
        return reply.Error == ErrorCode.NoNode;
    }

    private static async ValueTask<ErrorCode> CreateAsync(
        ZnodeOperations operations, string serverPath, byte[] data, CreateOptions options, CancellationToken cancellationToken)
    {
        while (true)
        {
            AwaitedRequest<Reply<Create2Response>> request =
                Requests.Create(serverPath, data, Persistent, operations.Access.For(ZnodePath.Root, options.Acl), ZnodePath.Root);
            request.CancelWith(cancellationToken);
            operations.Loop.Send(request);
            try
            {
                return (await request.Task).Error;
            }
            catch (OutcomeUnknownException)
            {
                // Creating the chroot twice is harmless, so retry. Rethrowing would wrongly tell the caller that its own write may have
                // been applied.
            }
        }
    }
}
