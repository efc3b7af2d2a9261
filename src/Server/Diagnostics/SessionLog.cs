using System.Net;
using Coordination.Server.Replication;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Diagnostics;

/// <summary>Logs each session that ends for a reason other than expiry. Expired sessions are logged elsewhere, with event id 301.</summary>
internal sealed partial class SessionLog(ILogger logger)
{
    public void Write(List<ClosedSession> sessions)
    {
        foreach (ClosedSession session in sessions)
        {
            if (session.Client is { } client)
                LogSessionClosed(logger, session.Id, session.Reason, client);
            else
                LogSessionEnded(logger, session.Id, session.Reason);
        }
    }

    [LoggerMessage(800, LogLevel.Information, "Session 0x{Id:x} closed: {Reason} at {Remote}")]
    private static partial void LogSessionClosed(ILogger logger, long id, string reason, IPEndPoint remote);

    [LoggerMessage(801, LogLevel.Information, "Session 0x{Id:x} ended: {Reason}")]
    private static partial void LogSessionEnded(ILogger logger, long id, string reason);
}
