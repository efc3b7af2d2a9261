using Coordination.Protocol;
using Coordination.Server.Operations;

namespace Coordination.Server.Replication;

/// <summary>
/// Recognizes and rate-limits probes: small multis that contain only checks. The .NET client sends probes to confirm that a quorum still
/// knows its session, and treats its locks as lost if none succeeds. So probes are accepted even while a full disk blocks other writes.
/// </summary>
internal static class QuorumProbe
{
    /// <summary>The maximum size of a probe's request body. The SDK's probe has 27 bytes.</summary>
    private const int MaxBytes = 64;

    /// <summary>How many probes a connection may send per session timeout. The SDK sends five.</summary>
    private const int PerTimeout = 6;

    public static bool Matches(WriteOperation operation, JuteReader request)
    {
        if (operation is not MultiWriteOperation || request.Remaining > MaxBytes)
            return false;

        try
        {
            return request.Read<MultiRequest>().Operations.All(static part => part.Type == OpCode.Check);
        }
        catch (JuteFormatException)
        {
            return false;
        }
    }

    /// <summary>Whether a write is a probe that the connection's rate limit allows. If so, it counts against that limit.</summary>
    public static bool TryAccept(ClientLink link, WriteOperation operation, JuteReader request, long now)
    {
        if (now < link.NextProbeAt || !Matches(operation, request))
            return false;

        // Use the shorter timeout: if a session was resumed with a longer one, the client still probes at the rate for the shorter.
        int timeout = Math.Min(link.Session!.TimeoutMilliseconds, link.SessionTimeoutMilliseconds);
        link.NextProbeAt = now + (timeout / PerTimeout);
        return true;
    }
}
