using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// The exception that is thrown when a lock was lost while the work that it protects was running. The work may have been done in part or in
/// full, and another holder may have run at the same time. It is also thrown for work that exceeded
/// <see cref="LockOptions.MaximumHoldTime"/>.
/// </summary>
/// <param name="message">The message that describes the error.</param>
/// <param name="path">The path of the holder's znode, if any.</param>
/// <param name="innerException">The exception that ended the work, or <see langword="null"/> if the work completed.</param>
public sealed class LockLostException(string message, ZnodePath? path = null, Exception? innerException = null)
    : CoordinationException(ErrorCode.SessionExpired, message, path, innerException);
