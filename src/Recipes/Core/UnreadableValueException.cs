using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// The exception that is thrown when a znode's data is not in the format that a recipe expects, for example because another program wrote
/// it or it uses a different layout.
/// </summary>
/// <param name="path">The path of the znode.</param>
/// <param name="reason">The reason, as a clause without a final period. It is appended to the message.</param>
/// <param name="innerException">The exception that caused this exception, if any.</param>
public sealed class UnreadableValueException(ZnodePath path, string reason, Exception? innerException = null)
    : CoordinationException(ErrorCode.MarshallingError, $"The data of {path} cannot be read: {reason}.", path, innerException);
