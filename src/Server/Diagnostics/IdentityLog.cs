using Microsoft.Extensions.Logging;

namespace Coordination.Server.Diagnostics;

/// <summary>Log messages about the ensemble's identity: events 760 and 761.</summary>
internal static partial class IdentityLog
{
    [LoggerMessage(760, LogLevel.Warning,
        "A client overwrote the ensemble's identity in /zookeeper. Replacing its value, from transaction 0x{Zxid:x}, with the identity")]
    public static partial void LogIdentityRecovered(ILogger logger, long zxid);

    [LoggerMessage(761, LogLevel.Warning,
        "The ensemble has no identity, so members with foreign data are not kept out. The identity belongs in /zookeeper, but a client "
        + "set that znode in transaction 0x{Zxid:x}. The client's value is kept. See docs/server/repair.md")]
    public static partial void LogIdentityLost(ILogger logger, long zxid);
}
