namespace Coordination.Client;

/// <summary>
/// Computes when the session must be presumed lost. <see cref="SafeUntil"/> advances only with responses that needed a quorum, and
/// <see cref="ContactUntil"/> with any response. A lock holder relies on the former, because a partitioned server keeps responding to pings
/// and reads while the rest of the ensemble expires the session.
/// </summary>
/// <param name="configuredMargin">The minimum margin. See <c>MarginFor</c> for the bounds that apply to it.</param>
internal sealed class SessionDeadline(TimeSpan configuredMargin)
{
    private static readonly TimeSpan MinMargin = TimeSpan.FromSeconds(1);

    private TimeSpan _quorumSentAt;
    private TimeSpan _heldSince;
    private bool _held;
    private bool _confirmedSinceHeld;

    /// <summary>
    /// The shortest timeout that any server has granted. Servers use the most recently negotiated timeout until a restart or leader change.
    /// After that they use the first one, because only that one is in their log.
    /// </summary>
    public TimeSpan Timeout { get; private set; }

    /// <summary>
    /// Until when the session is certainly alive: the last quorum-confirmed send time, plus the timeout, minus the margin.
    /// </summary>
    public TimeSpan SafeUntil { get; private set; }

    /// <summary>The deadline based on any answered request. It is sufficient only while no caller depends on the session.</summary>
    public TimeSpan ContactUntil { get; private set; }

    public TimeSpan LostAt
    {
        get
        {
            if (!_held)
                return Max(ContactUntil, SafeUntil);
            if (_confirmedSinceHeld || SafeUntil - _heldSince >= Timeout / 4)
                return SafeUntil;

            // No quorum had confirmed the session recently when HoldSession was called, so SafeUntil is near or already past. No caller
            // relies on the session yet, so allow time for the first confirmation instead of presuming the session lost.
            return Max(SafeUntil, Min(_heldSince + Timeout - Margin, ContactUntil));
        }
    }

    /// <summary>
    /// The send time of the last quorum-confirmed request, or <c>TimeSpan.MinValue</c> if an adopted session has none yet.
    /// </summary>
    public TimeSpan ConfirmedAt => SafeUntil > TimeSpan.Zero ? SafeUntil + Margin - Timeout : TimeSpan.MinValue;

    private TimeSpan Margin => MarginFor(Timeout);

    /// <summary>Whether a quorum has confirmed a request that was sent at or after the given time.</summary>
    public bool WasConfirmedSince(TimeSpan time) => ConfirmedAt >= time;

    /// <summary>
    /// Returns the largest of the configured margin, one second and a quarter of the timeout. The result is capped at half the timeout,
    /// because a larger margin would leave too little time to keep the session alive.
    /// </summary>
    public TimeSpan MarginFor(TimeSpan timeout) => Min(Max(Max(configuredMargin, MinMargin), timeout / 4), timeout / 2);

    /// <summary>
    /// Starts both deadlines of a new session at the handshake's send time, because creating the session needed a quorum.
    /// </summary>
    public void Begin(TimeSpan sentAt, TimeSpan timeout)
    {
        Timeout = timeout;
        SafeUntil = ContactUntil = default;
        ConfirmedByQuorum(sentAt);
        _confirmedSinceHeld = _held;
    }

    /// <summary>Adopts another client's session. No caller may rely on it until a quorum confirms that it is still alive.</summary>
    /// <param name="timeout">The shortest timeout that was granted to the other client.</param>
    public void Adopt(TimeSpan now, TimeSpan timeout)
    {
        Timeout = timeout;
        OnResponse(now);
    }

    /// <summary>Records a resumed session. Only <see cref="ContactUntil"/> advances, because the server may have lost its quorum.</summary>
    /// <param name="sentAt">When the handshake was sent.</param>
    public void Resumed(TimeSpan sentAt, TimeSpan timeout)
    {
        Timeout = Min(Timeout, timeout);
        SafeUntil = Min(SafeUntil, _quorumSentAt + Timeout - Margin);
        OnResponse(sentAt);
    }

    /// <summary>Advances the contact deadline after any response, counting from the request's send time.</summary>
    public void OnResponse(TimeSpan sentAt) => ContactUntil = Max(ContactUntil, sentAt + Timeout - Margin);

    /// <summary>Advances both deadlines after a response that needed a quorum, counting from the request's send time.</summary>
    public void ConfirmedByQuorum(TimeSpan sentAt)
    {
        OnResponse(sentAt);
        _quorumSentAt = Max(_quorumSentAt, sentAt);
        SafeUntil = Max(SafeUntil, sentAt + Timeout - Margin);
        if (_held && sentAt >= _heldSince)
            _confirmedSinceHeld = true;
    }

    public void Hold(bool held, TimeSpan now)
    {
        if (held == _held)
            return;

        _held = held;
        _heldSince = now;
        _confirmedSinceHeld = false;
    }

    /// <summary>
    /// Makes <see cref="SafeUntil"/> the deadline at once. A new hold normally gets extra time for its first quorum confirmation, but here
    /// the caller already relies on an earlier confirmation.
    /// </summary>
    public void Enforce() => _confirmedSinceHeld = true;

    private static TimeSpan Max(TimeSpan left, TimeSpan right) => left > right ? left : right;

    private static TimeSpan Min(TimeSpan left, TimeSpan right) => left < right ? left : right;
}
