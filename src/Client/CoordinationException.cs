using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// The exception that is thrown when the server rejects an operation or the client cannot complete it. Each condition that a caller can
/// handle has a derived type.
/// </summary>
/// <param name="code">The protocol error code.</param>
/// <param name="message">The message that describes the error. Control characters in it are escaped, and a very long path is cut.</param>
/// <param name="path">The path of the znode that the operation addressed, if any.</param>
/// <param name="innerException">The exception that caused this one, if any.</param>
public class CoordinationException(ErrorCode code, string message, ZnodePath? path = null, Exception? innerException = null)
    : Exception(OneLine(path is { Value: var full } ? message.Replace(full, Shorten(full), StringComparison.Ordinal) : message), innerException)
{
    /// <summary>Gets the protocol error code. The client sets the code itself for errors that no server reported.</summary>
    public ErrorCode Code { get; } = code;

    /// <summary>Gets the path that the operation addressed, if any, relative to the chroot.</summary>
    public ZnodePath? Path { get; } = path;
}

/// <summary>The exception that is thrown when a znode, or the parent of a znode to create, does not exist.</summary>
public sealed class ZnodeNotFoundException : CoordinationException
{
    /// <summary>Initializes a new exception for a znode that does not exist.</summary>
    /// <param name="path">The path of the znode.</param>
    public ZnodeNotFoundException(ZnodePath path)
        : this(path, $"The znode {path} does not exist.")
    {
    }

    internal ZnodeNotFoundException(ZnodePath path, string message)
        : base(ErrorCode.NoNode, message, path)
    {
    }
}

/// <summary>The exception that is thrown when the znode to create already exists.</summary>
/// <param name="path">The path of the znode.</param>
public sealed class ZnodeExistsException(ZnodePath path)
    : CoordinationException(ErrorCode.NodeExists, $"The znode {path} already exists.", path);

/// <summary>The exception that is thrown when a znode's version does not match the expected version.</summary>
/// <param name="path">The path of the znode.</param>
public sealed class VersionMismatchException(ZnodePath path)
    : CoordinationException(
        ErrorCode.BadVersion, $"The version of {path} does not match the expected version. Read the znode again and retry.", path);

/// <summary>The exception that is thrown when the znode to delete has children.</summary>
/// <param name="path">The path of the znode.</param>
public sealed class ZnodeNotEmptyException(ZnodePath path)
    : CoordinationException(ErrorCode.NotEmpty, $"Cannot delete {path} because it has children. Delete the children first.", path);

/// <summary>The exception that is thrown when an ACL does not grant the required permission to any of the client's identities.</summary>
public sealed class AccessDeniedException : CoordinationException
{
    /// <summary>Initializes a new exception for a znode that the client may not access.</summary>
    /// <param name="path">The path of the znode.</param>
    public AccessDeniedException(ZnodePath path)
        : this(path, $"Access to {path} is denied by its ACL or its parent's ACL. Check the ACL and the client's credentials.")
    {
    }

    /// <summary>Initializes a new exception with a message of your own.</summary>
    /// <param name="path">The path of the znode.</param>
    /// <param name="message">The message that describes the error.</param>
    public AccessDeniedException(ZnodePath path, string message)
        : base(ErrorCode.NoAuth, message, path)
    {
    }
}

/// <summary>The exception that is thrown when the server is too old to support an operation. The operation had no effect.</summary>
/// <param name="operation">The name of the operation.</param>
/// <param name="minimumVersion">The earliest ZooKeeper version that supports the operation.</param>
/// <param name="path">The path of the znode that the operation addressed, if any.</param>
public sealed class ServerTooOldException(string operation, Version minimumVersion, ZnodePath? path = null)
    : CoordinationException(
        ErrorCode.Unimplemented, $"The server does not support '{operation}'. Upgrade it to ZooKeeper {minimumVersion} or later.", path)
{
    /// <summary>Gets the earliest ZooKeeper version that supports the operation.</summary>
    public Version MinimumVersion { get; } = minimumVersion;
}

/// <summary>
/// The exception that is thrown when the server rejects the client's credentials, or SASL authentication fails in a way that a retry cannot
/// fix. The client is closed permanently.
/// </summary>
/// <param name="message">The message that describes the error.</param>
public sealed class AuthenticationFailedException(string message)
    : CoordinationException(ErrorCode.AuthFailed, message);

/// <summary>
/// The exception that is thrown when no connection is available within the timeout. The operation had no effect: the request was not sent,
/// or it was a read.
/// </summary>
/// <param name="message">The message, which lists the servers that were tried and the result for each.</param>
/// <param name="path">The path of the znode that the operation addressed, if any.</param>
/// <param name="innerException">The most recent failure, if any.</param>
public sealed class ConnectionUnavailableException(string message, ZnodePath? path = null, Exception? innerException = null)
    : CoordinationException(ErrorCode.ConnectionLoss, message, path, innerException);

/// <summary>
/// The exception that is thrown when the connection is lost after a write is sent and before its response arrives. The write may or may not
/// have been applied.
/// </summary>
/// <param name="message">The message that describes the error.</param>
/// <param name="path">The path of the znode that the operation addressed, if any.</param>
/// <param name="innerException">The connection failure, if any.</param>
public sealed class OutcomeUnknownException(string message, ZnodePath? path = null, Exception? innerException = null)
    : CoordinationException(ErrorCode.ConnectionLoss, message, path, innerException);

/// <summary>
/// The exception that is thrown when the session has ended or is presumed to have ended. Its ephemeral znodes have been deleted or soon
/// will be.
/// </summary>
/// <param name="message">The message that describes the error.</param>
/// <param name="path">The path of the znode that the operation addressed, if any.</param>
public sealed class SessionLostException(string message, ZnodePath? path = null)
    : CoordinationException(ErrorCode.SessionExpired, message, path);
