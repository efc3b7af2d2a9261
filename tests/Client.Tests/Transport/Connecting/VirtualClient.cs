using System.Net;
using Coordination.Protocol;

namespace Coordination.Client.Tests;

/// <summary>Carries out a <see cref="ConnectPlan"/> on a <see cref="VirtualNetwork"/>, as a TLS client that always has a request in flight.</summary>
internal sealed class VirtualClient
{
    private static readonly TimeSpan SessionTimeout = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(2);

    private readonly VirtualNetwork _network;
    private readonly ClientSession _session = new(SessionTimeout, TimeSpan.FromSeconds(1));
    private readonly ConnectPlan _plan;
    private readonly Dictionary<Probe, (VirtualMember Member, TimeSpan NextAt)> _probes = [];
    private Link? _link;
    private TimeSpan? _passAt;
    private TimeSpan _backoff;
    private TimeSpan _servedAt;

    public VirtualClient(VirtualNetwork network)
    {
        (_network, _servedAt) = (network, network.Now);
        _plan = new(_session, new(network.Options, static () => { }), _ => network.Addresses, network.Random)
        {
            Servers = ServerList.Parse(network.Options.ConnectionString!, network.Random),
        };
    }

    /// <summary>The member of the established connection, or null.</summary>
    public VirtualMember? Member => _link is { Stage: ConnectionStage.Established } ? _link.Member : null;

    /// <summary>The longest time without a response to a request, including the current wait.</summary>
    public TimeSpan LongestWait { get => field > _network.Now - _servedAt ? field : _network.Now - _servedAt; private set; }

    /// <summary>How often the plan has dropped an established connection.</summary>
    public int Departures { get; private set; }

    public int FailedAttempts { get; private set; }

    public int ProbeCount { get; private set; }

    /// <summary>Makes the current connection deliver nothing until then.</summary>
    public void StallUntil(TimeSpan time) => _link!.NextAt = time;

    /// <summary>Replaces the server list, as <c>FollowEnsemble</c> does.</summary>
    public void UseServers(params int[] ports) => _plan.Servers.Replace([.. ports.Select(static port => new ServerAddress("host", port))], _network.Random);

    public void ResetWait() => (LongestWait, _servedAt) = (default, _network.Now);

    public void Step(TimeSpan now)
    {
        if (now >= _passAt)
        {
            _passAt = null;
            _plan.PassIsDue();
        }

        while (_plan.Next(now) is { } action)
            Run(action, now);
        if (_link is { } link)
            Advance(link, now);
        foreach (Probe probe in _plan.Probes)
            Advance(probe, now);
        if (_plan.Watch(_link, awaitsResponse: true, now) is ConnectAction.Drop)
            Drop();
        foreach (Probe probe in _plan.Probes)
            Advance(probe, now);
    }

    private void Run(ConnectAction action, TimeSpan now)
    {
        switch (action)
        {
            case ConnectAction.StartRetries:
                (_passAt, _backoff) = (now, TimeSpan.FromMilliseconds(50));
                break;
            case ConnectAction.LookUp lookUp:
                _plan.Resolved(lookUp.Server);
                break;
            case ConnectAction.Dial { Address: var address }:
                VirtualMember member = address.Probe is { } probe ? _probes[probe].Member : _network.Route(address.EndPoint);
                _link = new(address, member);
                _link.Enter(ConnectionStage.Connecting, now);
                break;
            case ConnectAction.FailPass:
                _plan.PassEnded();
                _passAt = now + (_backoff * (1 - (_network.Random.NextDouble() / 2)));
                _backoff = Durations.Min(_backoff * 2, MaxBackoff);
                break;
        }
    }

    private void Advance(Link link, TimeSpan now)
    {
        VirtualMember member = link.Member;
        if (link.Stage != ConnectionStage.Established && now >= link.EnteredAt + (SessionTimeout / 3))
        {
            Drop();
            return;
        }

        if (now < link.NextAt)
            return;

        switch (link.Stage)
        {
            case ConnectionStage.Connecting when !member.IsUnreachable:
                link.Enter(ConnectionStage.Securing, now);
                break;
            case ConnectionStage.Securing when member.IsRunning:
                link.Enter(ConnectionStage.Handshaking, now);
                break;
            case ConnectionStage.Handshaking when member.IsResponsive && (member.RejectsSessions || !member.HasQuorum):
                Drop();
                break;
            case ConnectionStage.Handshaking when member.IsResponsive && !member.IsSlow:
                _session.BeginHandshake(now);
                _session.EndHandshake(new ConnectResponse(0, (int)SessionTimeout.TotalMilliseconds, 1, new byte[16], false), now);
                link.Enter(ConnectionStage.Established, now);
                _plan.Succeeded();
                break;
            case ConnectionStage.Established when member.IsResponsive:
                Receive(link, isServed: member.HasQuorum && !member.IsSlow, now);
                break;
        }
    }

    private void Receive(Link link, bool isServed, TimeSpan now)
    {
        if (isServed)
        {
            (LongestWait, _servedAt) = (LongestWait, now);
            _session.Deadline.ConfirmedByQuorum(now);
        }

        link.Heartbeat = link.Member.Heartbeat;
        link.Progress++;
        link.NextAt = now + (isServed ? link.Member.RoundTrip : link.Heartbeat.Timeout / 6);
    }

    private void Advance(Probe probe, TimeSpan now)
    {
        if (!_probes.TryGetValue(probe, out (VirtualMember Member, TimeSpan NextAt) state))
        {
            VirtualMember routed = _network.Route(probe.Address.EndPoint);
            _probes[probe] = state = (routed, now + routed.RoundTrip);
            ProbeCount++;
        }

        VirtualMember member = state.Member;
        if (now < state.NextAt || probe.Result != ProbeResult.Pending)
            return;

        // A lost SYN is sent again after a second.
        if (member.IsUnreachable || !probe.IsSent)
            (_probes[probe], probe.IsSent) = ((member, now + (member.IsUnreachable ? TimeSpan.FromSeconds(1) : member.RoundTrip)), !member.IsUnreachable);
        else if (probe.Kind == ProbeKind.Liveness && member.IsRunning)
            probe.Result = ProbeResult.Alive;
        else if (member.IsResponsive)
            probe.Result = !member.Heartbeat.IsKnown ? ProbeResult.Closed : member.HasQuorum ? ProbeResult.Serving : ProbeResult.Alive;
    }

    /// <summary>Closes the current connection or attempt.</summary>
    public void Drop()
    {
        ConnectionStage stage = _link!.Stage;
        _link = null;
        if (stage != ConnectionStage.Established)
        {
            FailedAttempts++;
            _plan.AttemptFailed(afterTls: stage == ConnectionStage.Handshaking);
            return;
        }

        Departures++;
        _session.Disconnected();
        _plan.Reconnect();
    }

    private sealed class Link(Candidate address, VirtualMember member) : IWatchedConnection
    {
        public VirtualMember Member => member;

        public IPEndPoint EndPoint => address.EndPoint;

        public string Host => address.Host;

        public ConnectionStage Stage { get; private set; }

        public TimeSpan EnteredAt { get; private set; }

        public TimeSpan NextAt { get; set; }

        public long Progress { get; set; }

        public MemberHeartbeat Heartbeat { get; set; }

        public void Enter(ConnectionStage stage, TimeSpan now) => (Stage, EnteredAt, NextAt, Progress) = (stage, now, now + member.RoundTrip, Progress + 1);
    }
}
