using Coordination.Protocol;
using Coordination.Server.Consensus.Leading;
using Fields = System.Collections.Generic.IEnumerable<(string Name, object? Value)>;

namespace Coordination.Server.Admin;

internal static class AdminEnsembleCommands
{
    public static Fields Leader(CommandCall call) => call.Server is not { Ensemble: { } peer, IsReadOnly: false }
        ? [("error", "server is not initialized")]
        :
        [
            ("is_leader", peer.Status.State == PeerState.Leading),
            ("leader_id", peer.Status.Leader),
            ("leader_ip", peer.Membership.Committed.Find(peer.Status.Leader)?.Addresses[0].Host ?? ""),
        ];

    public static Fields Observers(CommandCall call)
    {
        Fields[] observers =
        [
            .. from learner in call.Server.Ensemble?.Learners ?? []
               where learner is { IsObserver: true, Stage: >= LearnerStage.Synchronized }
               select AdminCommands.Nested(("sid", learner.Link.Sid), ("queued_packets_size", learner.WaitingBytes)),
        ];
        return [("synced_observers", observers.Length), ("observers", observers)];
    }

    public static Fields VotingView(CommandCall call) =>
    [
        ("current_config",
            from member in call.Server.Ensemble?.Membership.Committed.Members ?? []
            where member.IsParticipant
            select (Invariant($"{member.Id}"), (object?)AdminCommands.Nested(
                ("server_addresses", member.Addresses.Select(static address => $"{address.Quorum}")),
                ("election_addresses", member.Addresses.Select(static address => $"{address.Election}")),
                ("client_address", $"{member.ClientAddress}"),
                ("learner_type", "participant")))),
    ];

    public static Fields ZabState(CommandCall call)
    {
        if (call.Server.Ensemble is not { } peer)
            return [("voting", false), ("zabstate", "")];

        QuorumMember? own = peer.Membership.Committed.Find(peer.Options.Sid);
        Zxid last = new(call.Server.LastZxid);
        return
        [
            ("myid", peer.Options.Sid),
            ("is_leader", peer.Status.State == PeerState.Leading),
            ("quorum_address", Address(own?.Addresses[0].Quorum)),
            ("election_address", Address(own?.Addresses[0].Election)),
            ("client_address", own?.ClientAddress?.ToString()),
            ("voting", own is { IsParticipant: true }),
            ("last_zxid", $"0x{last.Value:x}"),
            ("zab_epoch", last.Epoch),
            ("zab_counter", last.Counter),
            ("zabstate", peer.Status switch
            {
                { IsEstablished: true } => "broadcast",
                { State: PeerState.Looking } => "election",
                { Epoch: 0 } => "discovery",
                _ => "synchronization",
            }),
        ];
    }

    /// <summary>Formats a member's single address with the JSON fields that Apache uses for a set of addresses.</summary>
    private static Fields? Address(HostPort? known) => known is not { } address ? null :
    [
        ("empty", false),
        ("all_addresses", new[] { $"{address}" }),
        ("all_reachable_addresses", new[] { $"{address}" }),
        ("one", $"{address}"),
        ("reachable_address", $"{address}"),
        ("wildcard_addresses", new[] { Invariant($"0.0.0.0:{address.Port}") }),
        ("all_ports", new[] { address.Port }),
        ("all_host_strings", new[] { address.Host }),
        ("all_reachable_addresses_or_all", new[] { $"{address}" }),
        ("reachable_or_one", $"{address}"),
    ];
}
