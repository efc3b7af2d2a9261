namespace Coordination.Server.Runtime.Clients;

/// <summary>The time of the current loop iteration, and the earliest deadline of any client connection. Times are monotonic milliseconds.</summary>
internal sealed class TrafficTimer
{
    /// <summary>The timeout that is assumed for a connection that has no session yet.</summary>
    private const int AssumedSessionTimeout = 4000;

    public long Now { get; set; }

    public long NextDueAt { get; private set; } = long.MaxValue;

    /// <summary>Requests a check of the deadlines no later than <paramref name="time"/>.</summary>
    public void CheckBy(long time) => NextDueAt = Math.Min(NextDueAt, time);

    /// <summary>Requests a check well before the client's session could expire.</summary>
    public void CheckBeforeExpiry(ConnectedClient client) =>
        CheckBy(Now + Math.Max(1, (client.Link.SessionTimeoutMilliseconds is > 0 and var timeout ? timeout : AssumedSessionTimeout) / 4));

    /// <summary>Clears the next due time at the start of a check. Pending deadlines must then call <see cref="CheckBy"/> again.</summary>
    public void Reset() => NextDueAt = long.MaxValue;
}
