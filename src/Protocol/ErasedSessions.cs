using System.Globalization;
using System.Text;

namespace Coordination.Protocol;

/// <summary>
/// A protocol extension that detects the reset of a standalone server, which has no identity. A client sends an <c>exists</c> for the
/// path of its previous session. The request succeeds only if the server started without data and did not create that session.
/// </summary>
internal static class ErasedSessions
{
    public static ReadOnlySpan<byte> Prefix => "/zookeeper/coordination/erased-sessions/"u8;

    public static string PathOf(long sessionId) => Encoding.ASCII.GetString(Prefix) + sessionId.ToString("x", CultureInfo.InvariantCulture);

    public static bool TryParse(ReadOnlySpan<byte> path, out long sessionId)
    {
        sessionId = 0;
        return path.StartsWith(Prefix)
            && long.TryParse(path[Prefix.Length..], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out sessionId);
    }
}
