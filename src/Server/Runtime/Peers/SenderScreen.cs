using System.Runtime.CompilerServices;
using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Consensus.Election;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Diagnostics;
using Coordination.Server.Network;
using Coordination.Server.Network.Ensemble;

namespace Coordination.Server.Runtime.Peers;

/// <summary>
/// Holds back a notification that seems to come from another ensemble until its sender is identified. A server id proves nothing, because
/// a stopped member's address can pass to any server. Other notifications never wait for DNS. Runs only on the event loop.
/// </summary>
internal sealed class SenderScreen(ElectionTransport transport, PeerResolver resolver, ServerLog log, Action<Action<ZabPeer>> post)
{
    private readonly ConditionalWeakTable<PeerStream, Suspect> _suspects = [];

    public bool MayBeForeign(PeerStream connection) => _suspects.TryGetValue(connection, out Suspect? suspect) && suspect.Held is not null;

    public void Receive(ZabPeer peer, long sid, ElectionConnection sender, in ElectionNotification notification)
    {
        var identity = IdentityView.Parse(notification.Extension);
        bool hasForeignData = peer.Guard.Identity.Contradicts(identity);
        HostMatch? required = hasForeignData ? RequiredForData(peer, sid) : RequiredForList(peer, sid, identity, notification);
        _suspects.TryGetValue(sender.Stream, out Suspect? suspect);
        if (required is null)
        {
            suspect?.Held = null;
            peer.Receive(sid, notification, isIdentified: false);
            return;
        }

        suspect ??= Identify(sid, sender);
        suspect.Held = notification;
        if (suspect.Match is not { } match)
            return;

        bool isIgnored = match < required;
        if (isIgnored || (hasForeignData && match != HostMatch.Confirmed))
            resolver.Forget(sender.Stream.Remote.Address);
        if (isIgnored)
        {
            log.PeerSecurity.ForeignIgnored(sender.Stream.Remote.Address, sid);
            transport.Release(sender);
        }
        else if (transport.IsOpen(sender) || (hasForeignData && match == HostMatch.Confirmed))
        {
            suspect.Held = hasForeignData ? notification : null;
            peer.Receive(sid, notification, isIdentified: match == HostMatch.Confirmed);
        }
    }

    /// <summary>A member with the wrong volume may be behind NAT. The core must still refuse it, but stops only for a confirmed one.</summary>
    private static HostMatch? RequiredForData(ZabPeer peer, long sid) => IsListed(peer, sid) ? HostMatch.Elsewhere : null;

    /// <summary>A server without data has no identity, so only a member list with no host in common shows that the two do not belong together.</summary>
    private static HostMatch? RequiredForList(ZabPeer peer, long sid, in IdentityView identity, in ElectionNotification notification)
    {
        bool isEmpty = peer.History.Last == Zxid.Zero;
        bool isSenderNew = identity.IsKnown ? identity.Id != peer.Guard.Identity.Id : !BootstrapGate.ShowsHistory(notification);
        if (!isEmpty && !isSenderNew)
            return null;

        QuorumConfiguration own = peer.Membership.Committed;
        if (notification.Configuration is not { } text || LeaderElection.Read(text) is not { } remote)
            return null;
        if (HostsOf(own).Intersect(HostsOf(remote), StringComparer.OrdinalIgnoreCase).Any())
            return null;

        // A newer list would replace this member's own. Any other may just have the names that are used on the far side of a NAT gateway.
        if (remote.Version > own.Version)
            return HostMatch.Confirmed;
        return IsListed(peer, sid) ? HostMatch.Elsewhere : null;
    }

    private static bool IsListed(ZabPeer peer, long sid) => peer.Membership.IsVoter(sid) || peer.Membership.LastSeen.Find(sid) is not null;

    private static IEnumerable<string> HostsOf(QuorumConfiguration list) =>
        from member in list.Members from address in member.Addresses where !address.Election.IsWildcard select address.Host;

    private Suspect Identify(long sid, ElectionConnection sender)
    {
        Suspect suspect = new();
        _suspects.Add(sender.Stream, suspect);
        transport.Identify(sid, sender, match => post(peer =>
        {
            if (suspect.Match >= match)
                return;

            suspect.Match = match;
            if (suspect.Held is { } held)
                Receive(peer, sid, sender, held);
        }));
        return suspect;
    }

    private sealed class Suspect
    {
        /// <summary>The best evidence so far, or null during the first lookup.</summary>
        public HostMatch? Match { get; set; }

        /// <summary>The latest notification, unless it was accepted as one from this ensemble.</summary>
        public ElectionNotification? Held { get; set; }
    }
}
