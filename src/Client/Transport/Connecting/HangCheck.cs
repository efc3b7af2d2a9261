namespace Coordination.Client;

/// <summary>
/// Collects evidence that a handshake waits for a member whose event loop hangs: another member says that it serves, and this one does not
/// answer the same question. A <see cref="SilenceCheck"/> misses that on a TLS port, where the thread pool answers its probes.
/// </summary>
/// <remarks>The member's time to answer is counted in polls, so that a pause of this process does not count against it.</remarks>
/// <param name="limit">How long the handshake may wait. Probing starts after half of it.</param>
internal sealed class HangCheck(Candidate suspect, AddressOrder addresses, TimeSpan limit, TimeSpan sentAt)
{
    private const int MaxOthers = 8;

    private readonly List<Probe> _others = [];
    private Probe? _own;
    private TimeSpan _timeToAnswer;

    public TimeSpan DueAt { get; private set; } = sentAt + (limit / 2);

    public bool HasStarted { get; private set; }

    public IEnumerable<Probe> Probes => _own is null ? _others : _others.Append(_own);

    /// <summary>Whether the member has reacted in any way. An older member closes the connection.</summary>
    public bool IsRefuted => _own is { Result: not ProbeResult.Pending };

    /// <summary>Returns the connection to a serving member, once the suspect has had its time.</summary>
    public Candidate? Poll(TimeSpan now)
    {
        (HasStarted, DueAt) = (true, now + Probe.PollInterval);
        AskSuspect(now);
        if (_others.Find(static probe => probe.Result == ProbeResult.Serving) is not { } serving)
        {
            AskOthers(now);
            return null;
        }

        bool hasHadItsTime = _timeToAnswer <= TimeSpan.Zero && now >= sentAt + limit;
        return hasHadItsTime && !IsRefuted ? serving.Address with { Probe = serving } : null;
    }

    private void AskSuspect(TimeSpan now)
    {
        if (_own is { IsSent: true })
        {
            _timeToAnswer -= Probe.PollInterval;
        }
        else if (_own is not null)
        {
            // Connecting takes one round trip, and a distant member needs another to answer.
            AllowAtLeast(2 * (now - _own.StartedAt));
        }
        else if (_others.Find(static probe => probe.HasAnswered) is { } answered)
        {
            // Asking only after another member's answer rules out a break of the whole network.
            _own = new(suspect, ProbeKind.Serving, now);
            AllowAtLeast(limit / 3);
            AllowAtLeast(2 * (now - answered.StartedAt));
        }
    }

    private void AskOthers(TimeSpan now)
    {
        // Members say no until they have a new leader. A closed probe is not repeated, because an older member logs each as invalid input.
        _others.RemoveAll(probe => probe.Result is ProbeResult.Alive or ProbeResult.Unreachable && now >= probe.StartedAt + (limit / 5));
        foreach (Candidate address in addresses.All().Where(address => !address.EndPoint.Equals(suspect.EndPoint)))
        {
            if (_others.Count < MaxOthers && !_others.Exists(probe => probe.Address.EndPoint.Equals(address.EndPoint)))
                _others.Add(new(address, ProbeKind.Serving, now));
        }
    }

    private void AllowAtLeast(TimeSpan time) => _timeToAnswer = time > _timeToAnswer ? time : _timeToAnswer;
}
