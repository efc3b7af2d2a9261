using Coordination.Server.Consensus;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Diagnostics;

/// <summary>Log messages about a member whose disk trails the quorum.</summary>
internal static partial class SlowDiskLog
{
    public static bool TryTrace(ILogger logger, in PeerTrace trace)
    {
        if (trace.Kind == PeerTraceKind.DiskSlow)
            LogDiskSlow(logger, trace.Detail);
        else if (trace.Kind == PeerTraceKind.DiskKeepsUp)
            LogDiskKeepsUp(logger, trace.Detail);
        return trace.Kind is PeerTraceKind.DiskSlow or PeerTraceKind.DiskKeepsUp;
    }

    [LoggerMessage(727, LogLevel.Warning,
        "This member's disk is slow: {Detail}. It keeps serving clients, but writes will wait for this disk if the quorum needs it. "
        + "Check the disk")]
    private static partial void LogDiskSlow(ILogger logger, string detail);

    [LoggerMessage(728, LogLevel.Information,
        "Fsyncs in '{Directory}' no longer trail the quorum: the disk has recovered, or the quorum is as slow")]
    private static partial void LogDiskKeepsUp(ILogger logger, string directory);
}
