using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// The exception that is thrown when the sequence counter of a lock or latch path is exhausted, so new znodes can no longer be ordered.
/// </summary>
/// <remarks>No client can join the queue until the path is empty and has been deleted, which resets the counter.</remarks>
/// <param name="path">The path of the lock or latch.</param>
public sealed class SequenceExhaustedException(ZnodePath path) : CoordinationException(
    ErrorCode.BadArguments,
    $"The sequence counter of {path} is exhausted (2147483647). To reset it, wait until it has no children, then delete {path}.",
    path);
