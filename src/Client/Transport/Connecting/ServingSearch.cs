namespace Coordination.Client;

/// <summary>
/// Looks for a serving member on new connections, while the client's own connection is silent or its member has no quorum.
/// </summary>
/// <param name="silent">The address of a silent connection, or null if the member has reported that it has no quorum.</param>
/// <param name="limit">How long the connection may show no serving member. Half of it has passed at <paramref name="startedAt"/>.</param>
internal sealed class ServingSearch(Candidate? silent, AddressOrder addresses, TimeSpan limit, TimeSpan startedAt)
{
    // A single address may lead to any member, and some of its probes then reach the one that has failed.
    private const int ProbesOfSingleAddress = 3;
    private const int MaxProbes = 12;

    // The rounds grow apart, so that a long outage does not flood the members with connections.
    private const double RoundGrowth = 1.25;

    // TCP doubles its delay with each retransmission. After a break of the network, an old connection can therefore take as long again to
    // recover. The rest is a margin.
    private const double RetransmissionFactor = 2.5;

    private static readonly TimeSpan LongestPoll = 5 * Probe.PollInterval;

    private readonly List<Probe> _probes = [];
    private TimeSpan _polledAt = startedAt;

    // The times below count from the connection's last sign of a serving member, without pauses of this process.
    private TimeSpan _waited = limit / 2;
    private TimeSpan _nextRound = limit / 2;
    private TimeSpan? _firstAnswer;
    private (Probe Probe, TimeSpan LeaveAt)? _found;

    public IEnumerable<Probe> Probes => _found is { Probe: var found } ? [found] : _probes;

    /// <summary>Returns the connection to a serving member, once the client's own connection has had its time.</summary>
    public Candidate? Poll(TimeSpan now)
    {
        _waited += now - _polledAt <= LongestPoll ? now - _polledAt : Probe.PollInterval;
        _polledAt = now;
        if (_found is null)
            Search(now);
        return _found is var (probe, leaveAt) && _waited >= limit && _waited >= leaveAt ? probe.Address with { Probe = probe } : null;
    }

    private void Search(TimeSpan now)
    {
        if (_probes.Exists(static probe => probe.HasAnswered))
            _firstAnswer ??= _waited;
        if (_probes.Find(static probe => probe.Result == ProbeResult.Serving) is { } serving)
        {
            // After an election, the client's member needs a moment to join the leader and to tell the client.
            TimeSpan joinedBy = _waited + (limit / 3);
            _found = (serving, silent is null ? joinedBy : _firstAnswer!.Value * RetransmissionFactor);
            return;
        }

        _probes.RemoveAll(static probe => probe.Result != ProbeResult.Pending);
        if (_waited >= _nextRound)
            StartRound(now);
    }

    private void StartRound(TimeSpan now)
    {
        _nextRound = _waited * RoundGrowth;
        Candidate[] all = addresses.All();
        Candidate[] targets = silent is { } own ? [own] : all;
        foreach (Candidate target in targets)
        {
            bool isPending = _probes.Exists(probe => probe.Address.EndPoint.Equals(target.EndPoint));
            int count = all.Length == 1 ? ProbesOfSingleAddress : isPending ? 0 : 1;
            for (int i = 0; i < count; i++)
                _probes.Add(new(target, ProbeKind.Serving, now));
        }

        _probes.RemoveRange(0, Math.Max(0, _probes.Count - MaxProbes));
    }
}
