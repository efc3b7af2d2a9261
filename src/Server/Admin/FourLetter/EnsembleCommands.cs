using System.Globalization;
using Coordination.Protocol;

namespace Coordination.Server.Admin;

/// <summary>The commands <c>rqld</c> and <c>ydld</c>, and the lines that a member adds to <c>srvr</c>, <c>stat</c> and <c>conf</c>.</summary>
internal static class EnsembleCommands
{
    /// <summary>Makes this follower request leadership. The reply does not wait for the outcome; run <c>srvr</c> to see it.</summary>
    public static string RequestLeadership(CommandContext context) => context.Ensemble is { } peer && peer.TryAskForLeadership()
        ? "Sent leadership request to leader.\n"
        : "Failed to send leadership request to leader.\n";

    /// <summary>Makes this leader transfer leadership to the first follower that is ready.</summary>
    public static string YieldLeadership(CommandContext context)
    {
        if (context.Ensemble is not { } peer)
            return "Failed to yield leadership: this server is not part of an ensemble.\n";
        if (!peer.MayPropose)
            return "This server does not lead.\n";
        return peer.IsTransferringLeadership || (peer.HasSuccessor && peer.TransferLeadershipTo(null))
            ? "Leadership is handed over to the first follower that answers.\n"
            : "Failed to yield leadership: no other voting Coordination member is following.\n";
    }

    /// <summary>The line that a leader adds to <c>srvr</c>, with its line break. Empty for other roles.</summary>
    public static string ProposalLine(CommandContext context) => context.Ensemble?.LeaderStatistics is { Proposals: var sizes }
        ? string.Create(CultureInfo.InvariantCulture, $"Proposal sizes last/min/max: {sizes.Last}/{sizes.Min}/{sizes.Max}\n")
        : "";

    /// <summary>The lines that an ensemble member appends to <c>conf</c>. As in Apache, the last one has no line break.</summary>
    public static string ConfigurationLines(CommandContext context)
    {
        if (context.Ensemble is not { } peer)
            return "";

        EnsembleOptions options = context.Options.Ensemble;
        QuorumMember? own = peer.Membership.Committed.Find(peer.Options.Sid);
        return string.Create(CultureInfo.InvariantCulture, $"""
            initLimit={options.InitLimit}
            syncLimit={options.SyncLimit}
            electionAlg=3
            electionPort={own?.Addresses[0].ElectionPort ?? -1}
            quorumPort={own?.Addresses[0].QuorumPort ?? -1}
            peerType={(own is { IsParticipant: true } ? 0 : 1)}
            membership:{" "}
            {peer.Membership.Committed}
            """);
    }
}
