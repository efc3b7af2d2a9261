using Microsoft.Extensions.Logging;

namespace Coordination.Server.Diagnostics;

/// <summary>Messages about the ensemble's identity: 760 and 761.</summary>
internal static partial class IdentityLog
{
    [LoggerMessage(760, LogLevel.Warning,
        "A client has set the value of /zookeeper, which is reserved for the ensemble's identity. Writing the identity there")]
    public static partial void LogIdentityRecovered(ILogger logger);

    [LoggerMessage(761, LogLevel.Warning,
        "The ensemble has no identity, so members with foreign data are not kept out. A client has set the value of /zookeeper, and this "
        + "member's files no longer contain the earlier value. Transfer leadership to each other member, or restore the ensemble from a "
        + "new backup. See docs/repair.md")]
    public static partial void LogIdentityLost(ILogger logger);
}
