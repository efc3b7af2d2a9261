using Coordination.Protocol;

namespace Coordination.Server.Sessions;

/// <summary>
/// A client session. Its id and initial timeout are replicated unless it is local. All other state is specific to this server.
/// </summary>
internal sealed class Session(long id, int timeoutMilliseconds)
{
    /// <summary>The value of <see cref="Owner"/> when the owning server is unknown.</summary>
    public const long NoOwner = long.MinValue;

    public long Id { get; } = id;

    /// <summary>The timeout from the createSession transaction. Snapshots store this value.</summary>
    public int TimeoutMilliseconds { get; } = timeoutMilliseconds;

    /// <summary>The most recently negotiated timeout, which expiry uses.</summary>
    public int NegotiatedMilliseconds { get; set; } = timeoutMilliseconds;

    /// <summary>The monotonic time until which this server rejects the session's reconnects, because its watches did not fit.</summary>
    public long RejectedUntil { get; set; } = long.MinValue;

    /// <summary>The user and address of the session's latest connection to this server that has ended, or null.</summary>
    public string? FormerClient { get; set; }

    /// <summary>Whether the closeSession transaction is in flight. The session's requests are dropped from then on.</summary>
    public bool IsClosing { get; set; }

    /// <summary>On the leader, the id of the server that opened or last resumed the session.</summary>
    public long Owner { get; set; } = NoOwner;

    /// <summary>On the leader, the zxid at which the session last changed servers, or zero if it has not under this leader.</summary>
    public Zxid MovedAt { get; set; }

    /// <summary>
    /// Whether the leader has received the session timeout from the server that the client is connected to. If so, the leader ignores the
    /// timeouts in ping responses, which may be stale.
    /// </summary>
    public bool IsTimed { get; set; }

    /// <summary>Whether the session exists only on this server. See <see cref="LocalSessions"/>.</summary>
    public bool IsLocal { get; init; }

    /// <summary>Whether the session was opened in read-only mode. It ends when the server leaves that mode.</summary>
    public bool IsReadOnly { get; init; }

    /// <summary>Whether the transaction that makes a local session global is in flight.</summary>
    public bool IsUpgrading { get; set; }

    /// <summary>The last interval between leader pings in which <see cref="TouchedSessions"/> listed this session as active.</summary>
    internal long TouchRound { get; set; }

    /// <summary>The session's expiry bucket. <see cref="SessionExpiry"/> maintains this property and the list links below.</summary>
    internal SessionExpiry.Bucket? Bucket { get; set; }

    internal Session? PreviousInBucket { get; set; }

    internal Session? NextInBucket { get; set; }
}
