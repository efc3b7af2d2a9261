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

    /// <summary>Describes a contender in lines that are short enough for a terminal.</summary>
    public static IEnumerable<string> Lines(LockContender contender)
    {
        if (contender.FencingToken == 0)
        {
            yield return "(no permission)";
            yield break;
        }

        string owner = $"{contender.Identity} {contender.Application}".Trim();
        string?[] facts = [owner is "" ? "(no identity)" : owner, contender.Work?.ToString(), contender.IsReleaseRequested ? "asked to release" : null];
        yield return string.Join(", ", facts.OfType<string>());
        yield return $"fencing token {Token(contender.FencingToken)}, queued {SinceQueued(contender)} ago, session {Formats.Hex(contender.SessionId)}";
        if (contender.TraceId is { } trace)
            yield return $"trace {trace}";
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
            Overdue = contender.ExceededHoldTime is not null,
        };
}
