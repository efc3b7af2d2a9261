using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Converts the server's error codes to exceptions.</summary>
internal static class ServerErrors
{
    public const string CredentialsRejected = "The server rejected the client's credentials. Correct them and create a new client.";

    /// <summary>
    /// Lists the possible causes of <see cref="ErrorCode.NotReadOnly"/>, because the response does not identify the cause.
    /// </summary>
    public const string WriteRejectedCauses =
        "Either the tree has reached the server's memory limit, the server's disk is nearly full, or the server has no quorum and is in "
        + "read-only mode. Run 'coordination doctor' or read the server's log to find out which.";

    /// <summary>The oldest supported ZooKeeper version. It is the first that returns a stat from a create and can remove watches.</summary>
    public static readonly Version OldestServer = new(3, 5);

    public static CoordinationException Of(ErrorCode error, string operation, ZnodePath path) => error switch
    {
        ErrorCode.NoNode => new ZnodeNotFoundException(path),
        ErrorCode.NodeExists => new ZnodeExistsException(path),
        ErrorCode.BadVersion => new VersionMismatchException(path),
        ErrorCode.NotEmpty => new ZnodeNotEmptyException(path),
        ErrorCode.NoAuth => new AccessDeniedException(path),
        ErrorCode.SessionExpired => new SessionLostException(
            $"The session ended before the '{operation}' operation on {path} was applied.", path),
        ErrorCode.Unimplemented => Unknown(operation, path),
        ErrorCode.ThrottledOp => new CoordinationException(
            error, $"The server is overloaded and throttled the '{operation}' operation on {path}. It had no effect. Retry later.", path),
        ErrorCode.NotReadOnly => new CoordinationException(
            error, Invariant($"The server rejected the '{operation}' operation on {path}: {error} ({(int)error}). {WriteRejectedCauses}"), path),
        ErrorCode.BadArguments when operation == "set" && path.Value == RestoredHistory.IdentityPath => new CoordinationException(
            error, $"Cannot set {path}, because it is reserved for the identity of the ensemble. Use another znode.", path),
        ErrorCode.BadArguments when operation is "watch" or "exists" or "get" or "children" => new CoordinationException(
            error,
            Invariant($"The server rejected the '{operation}' operation on {path}: {error} ({(int)error}). The client has too many watches, or the ")
            + "response is too large. Dispose the watches and caches that you no longer use, or raise the server's limits.",
            path),
        ErrorCode.InvalidAcl => new CoordinationException(
            error,
            $"The server rejected the ACL of the '{operation}' operation on {path} as invalid. Check its entries. "
            + "An ACL that grants access to the creator requires a client with credentials.",
            path),
        _ => new CoordinationException(error, Invariant($"The server rejected the '{operation}' operation on {path}: {error} ({(int)error})."), path),
    };

    public static Exception OfClosedClient(string? authenticationFailure) => authenticationFailure is null
        ? new ObjectDisposedException(nameof(CoordinationClient))
        : new AuthenticationFailedException(authenticationFailure);

    /// <summary>Returns the exception for a failed create, where <see cref="ErrorCode.NoNode"/> means that the parent is missing.</summary>
    /// <param name="createsParents">Whether the client has already tried to create the parent.</param>
    public static CoordinationException OfCreate(ErrorCode error, CreateOptions options, ZnodePath path, bool createsParents)
    {
        if (error == ErrorCode.BadArguments && options.Kind is CreateKind.Ephemeral or CreateKind.EphemeralSequential)
        {
            return new(
                error,
                Invariant($"The server rejected the ephemeral znode {path}: {error} ({(int)error}). The paths of one session's ephemeral znodes, ")
                + "such as its locks, must fit into coordination.maxEphemeralBytesPerSession (1 MiB by default). Hold fewer at once, or raise that limit.",
                path);
        }

        if (error != ErrorCode.NoNode || path.IsRoot)
            return Of(error, Operation.OfCreate(options), path);

        string cause = createsParents
            ? "was deleted each time the client created it. Retry the operation."
            : "does not exist. Create the parent first, or set CreateOptions.CreateParents.";
        return new ZnodeNotFoundException(path, $"Cannot create {path} because its parent {Shorten(path.Parent.Value)} {cause}");
    }

    /// <summary>Whether a failure is transient, such as a lost connection, a lost session or throttling.</summary>
    public static bool IsTransient(Exception failure) =>
        failure is ConnectionUnavailableException or OutcomeUnknownException or SessionLostException
            or CoordinationException { Code: ErrorCode.SessionMoved or ErrorCode.OperationTimeout or ErrorCode.ThrottledOp };

    // Depending on its configuration, even a current server reports TTL creates and reconfiguration as unimplemented.
    private static CoordinationException Unknown(string operation, ZnodePath path) => operation switch
    {
        Operation.CountDescendants or Operation.GetEphemerals => new ServerTooOldException(operation, new(3, 6), path),
        Operation.WhoAmI => new ServerTooOldException(operation, new(3, 7), path),
        Operation.CreateWithTimeToLive => new CoordinationException(
            ErrorCode.Unimplemented,
            $"The server does not support '{operation}'. Use ZooKeeper 3.5.3 or later with zookeeper.extendedTypesEnabled=true.",
            path),
        Operation.Reconfigure => new CoordinationException(
            ErrorCode.Unimplemented, $"The server does not support '{operation}': it is standalone or older than ZooKeeper 3.5.", path),
        _ => new ServerTooOldException(operation, OldestServer, path),
    };
}
