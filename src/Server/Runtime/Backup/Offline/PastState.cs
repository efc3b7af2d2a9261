using System.Globalization;
using Coordination.Protocol;
using Coordination.Server.Replication;

namespace Coordination.Server.Runtime.Backup;

/// <summary>A point in a history, given as a zxid or as a time. With neither, it is the end of the log.</summary>
internal readonly record struct RestorePoint(Zxid? Zxid = null, DateTimeOffset? Time = null)
{
    /// <summary>Formats a time in a form that is accepted as a restore point.</summary>
    public static string Format(DateTimeOffset time) => time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    /// <inheritdoc/>
    public override string ToString() => (Zxid, Time) switch
    {
        ({ } zxid, { } time) => $"{zxid} ({Format(time)})",
        ({ } zxid, null) => zxid.ToString(),
        (null, { } time) => Format(time),
        _ => "the newest state",
    };
}

/// <summary>The tree and the sessions as they were after one transaction.</summary>
/// <param name="Time">When that transaction was proposed. Null if it is only in a snapshot and not in the log.</param>
/// <param name="LongestTimeout">The longest session timeout found while rebuilding the state, in milliseconds.</param>
internal sealed record PastState(RecoveredState State, DateTimeOffset? Time, int LongestTimeout)
{
    public IReadOnlyList<string> Notes { get; init; } = [];

    public RestorePoint Point => new(State.LastZxid, Time);
}
