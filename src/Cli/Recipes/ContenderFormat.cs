using System.Globalization;
using Coordination.Recipes;

namespace Coordination.Cli.Recipes;

/// <summary>
/// Formats the holders and waiters of locks and elections. If the user may not read a holder's or waiter's znode, details such as its
/// identity and fencing token are left out.
/// </summary>
internal static class ContenderFormat
{
    public static readonly string[] Headers = ["Identity", "Queued at", "Since queued", "Session", "Fencing token"];

    /// <summary>Formats a fencing token in decimal. JSON output uses this string too, because many parsers round 64-bit numbers.</summary>
    public static string Token(long fencingToken) => fencingToken.ToString(CultureInfo.InvariantCulture);

    public static string SinceQueued(LockContender contender) => Formats.Duration(DateTimeOffset.UtcNow - contender.Since);

    /// <summary>Describes the owner of a readable znode in a few short lines.</summary>
    public static IEnumerable<string> Owner(LockContender contender)
    {
        yield return $"{contender.Identity} {contender.Application}".Trim();
        if (contender.Work is { } work)
            yield return work.ToString();
        if (contender.TraceId is { } trace)
            yield return $"trace {trace}";
        yield return $"session {Formats.Hex(contender.SessionId)}";
    }

    public static string?[] Cells(LockContender contender) => contender.FencingToken == 0
        ? ["(no permission)", null, null, null, null]
        :
        [
            contender.Identity, Formats.Time(contender.Since), SinceQueued(contender),
            Formats.Hex(contender.SessionId), Token(contender.FencingToken),
        ];

    public static object Json(LockContender contender) => contender.FencingToken == 0
        ? new { contender.Path, contender.Mode }
        : new
        {
            contender.Path,
            contender.Mode,
            contender.Identity,
            Since = Formats.Time(contender.Since),
            Session = Formats.Hex(contender.SessionId),
            FencingToken = Token(contender.FencingToken),
            contender.Application,
            Work = contender.Work?.ToString(),
            contender.TraceId,
            ReleaseRequested = contender.IsReleaseRequested,
        };
}
