using System.Net;

namespace Coordination.Client;

/// <summary>
/// Collects evidence that one server is silent: another server answers a probe, and this one does not answer a probe that starts afterward.
/// That order rules out a break of the whole network, after which an old connection can take seconds to retransmit.
/// </summary>
/// <remarks>Waits are counted in polls, so that a pause of this process does not count against the server.</remarks>
/// <param name="minGrace">The shortest time that the server gets for its last probe.</param>
internal sealed class SilenceCheck(ServerConnection suspect, ServerList servers, HostAddresses hosts, bool isSecure, TimeSpan minGrace) : IDisposable
{
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    // A server that is only busy answers within these polls, and the other servers are then left alone.
    private const int PollsBeforeOthers = 2;
    private const int MaxPollsWithoutAnswer = 100;
    private const int MaxOthers = 8;

    private readonly List<LivenessProbe> _own = [];
    private readonly List<LivenessProbe> _others = [];
    private LivenessProbe? _answered;
    private long _polls;
    private long? _roundTripPolls;
    private long _lastPoll = MaxPollsWithoutAnswer;

    public bool IsAlive => _own.Exists(static probe => probe.HasReacted);

    /// <summary>Whether no server has answered, so that new probes are needed.</summary>
    public bool IsInconclusive => _answered is null && _polls > _lastPoll;

    /// <summary>The server that answered, once the silent one has had its time. Check <see cref="IsAlive"/> first.</summary>
    public LivenessProbe? Alternative => _polls > Math.Max(_lastPoll, 3 * (_roundTripPolls ?? 0)) ? _answered : null;

    public void Poll(TimeSpan now)
    {
        if (_polls == 0)
            _own.Add(new(suspect.EndPoint, suspect.Host, isSecure, now));
        _own.ForEach(static probe => probe.Poll());

        // A distant server needs two round trips for a probe, however near the others are.
        if (_own[0].IsSent)
            _roundTripPolls ??= _polls;
        if (_polls >= PollsBeforeOthers && _answered is null && !IsAlive)
            PollOthers(now);
        _polls++;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (LivenessProbe probe in _own.Concat(_others))
            probe.Dispose();
    }

    private void PollOthers(TimeSpan now)
    {
        foreach (ServerAddress server in servers.Servers)
        {
            if (_polls == PollsBeforeOthers)
                hosts.Refresh(server.Host, static _ => { });
            foreach (IPEndPoint endPoint in hosts.LastGood(server.Host).Select(address => new IPEndPoint(address, server.Port)))
            {
                bool isProbed = endPoint.Equals(suspect.EndPoint) || _others.Exists(probe => probe.EndPoint.Equals(endPoint));

                // The random position spreads the silent server's clients over the others.
                if (!isProbed && _others.Count < MaxOthers)
                    _others.Insert(Random.Shared.Next(_others.Count + 1), new(endPoint, server.Host, isSecure, now));
            }
        }

        _others.ForEach(static probe => probe.Poll());
        _answered = _others.Find(static probe => probe.HasAnswered);
        if (_answered is null)
            return;

        _own.Add(new(suspect.EndPoint, suspect.Host, isSecure, now));
        _lastPoll = _polls + (Math.Max(minGrace.Ticks, 2 * (now - _answered.StartedAt).Ticks) / PollInterval.Ticks);
    }
}
