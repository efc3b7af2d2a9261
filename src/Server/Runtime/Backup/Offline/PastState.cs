using System.Globalization;
using Coordination.Protocol;
using Coordination.Server.Replication;

namespace Coordination.Server.Runtime.Backup;

/// <summary>A point in a history, given as a zxid or as a time. With neither, it is the newest committed state.</summary>
internal readonly record struct RestorePoint(Zxid? Zxid = null, DateTimeOffset? Time = null)
{
    /// <summary>Formats a time so that it can be given as a restore point again.</summary>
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
/// <param name="Time">When that transaction was proposed. Null if only a snapshot contains it.</param>
/// <param name="LongestTimeout">The longest timeout of any session that was seen, in milliseconds.</param>
internal sealed record PastState(RecoveredState State, DateTimeOffset? Time, int LongestTimeout)
{
    /// <summary>Notes for the operator on how this state was chosen.</summary>
    public IReadOnlyList<string> Notes { get; init; } = [];

    /// <summary>The zxid and the time.</summary>
    public RestorePoint Point => new(State.LastZxid, Time);
}
