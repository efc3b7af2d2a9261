namespace Coordination.Client;

/// <summary>
/// Collects evidence that one server is silent: another server answers a probe, and this one does not answer a probe that starts afterward.
/// That order rules out a break of the whole network, after which an old connection can take seconds to retransmit.
/// </summary>
/// <remarks>Waits are counted in polls, so that a pause of this process does not count against the server.</remarks>
/// <param name="limit">How long the server may be silent. At least half of it has passed at <paramref name="startedAt"/>.</param>
internal sealed class SilenceCheck(Candidate suspect, AddressOrder addresses, TimeSpan limit, TimeSpan startedAt)
{
    // A server that is only busy answers within these polls, and the other servers are then left alone.
    private const int PollsBeforeOthers = 2;
    private const int MaxPollsWithoutAnswer = 100;
    private const int MaxOthers = 8;

    private readonly List<Probe> _own = [];
    private readonly List<Probe> _others = [];
    private Probe? _answered;
    private long _polls;
    private long? _roundTripPolls;
    private long _lastPoll = MaxPollsWithoutAnswer;

    public IEnumerable<Probe> Probes => _own.Concat(_others);

    public bool IsAlive => _own.Exists(static probe => probe.HasReacted);

    /// <summary>Whether no server has answered, so that new probes are needed.</summary>
    public bool IsInconclusive => _answered is null && _polls > _lastPoll;

    /// <summary>Whether the last poll was the first that needed the other servers' addresses.</summary>
    public bool NeedsAddresses => _polls == PollsBeforeOthers + 1 && !IsAlive;

    /// <summary>Returns the server that answered, once the silent one has had its time.</summary>
    public Candidate? Poll(TimeSpan now)
    {
        if (_polls == 0)
            _own.Add(new(suspect, ProbeKind.Liveness, now));

        // A distant server needs two round trips for a probe, however near the others are.
        if (_own[0].IsSent)
            _roundTripPolls ??= _polls;
        if (_polls >= PollsBeforeOthers && _answered is null && !IsAlive)
            PollOthers(now);
        _polls++;

        bool hasHadItsTime = now >= startedAt + (limit / 2) && _polls > Math.Max(_lastPoll, 3 * (_roundTripPolls ?? 0));
        return hasHadItsTime && !IsAlive ? _answered?.Address : null;
    }

    private void PollOthers(TimeSpan now)
    {
        foreach (Candidate address in addresses.All())
        {
            if (_others.Count < MaxOthers && !Probes.Any(probe => probe.Address.EndPoint.Equals(address.EndPoint)))
                _others.Add(new(address, ProbeKind.Liveness, now));
        }

        _answered = _others.Find(static probe => probe.HasAnswered);
        if (_answered is null)
            return;

        _own.Add(new(suspect, ProbeKind.Liveness, now));
        TimeSpan grace = limit / 3;
        _lastPoll = _polls + (Math.Max(grace.Ticks, 2 * (now - _answered.StartedAt).Ticks) / Probe.PollInterval.Ticks);
    }
}
