using System.Globalization;
using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Consensus.Leading;
using Coordination.Server.Diagnostics;
using Coordination.Server.Network.PeerChecks;
using Coordination.Server.Runtime.Clients;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Admin;

/// <summary>The command <c>diag</c>, which reports the server's known faults and risks as tab-separated keys and values.</summary>
internal static class DiagCommand
{
    /// <summary>
    /// How long a server that serves clients normally keeps listing a logged warning or error. A problem that persists is logged again
    /// within two minutes, so it stays listed.
    /// </summary>
    private const long RecentMilliseconds = 5 * 60_000;

    public static string Write(CommandContext server, ServerStatus status, ClientMemory memory) => string.Concat(
        Problems(server, status).Concat(server.Ensemble is { } peer ? Ensemble(peer, server) : [])
            .Concat(server.PeerCheck is { } check ? Checks(check) : []).Concat(Memory(memory)).Concat(Settings(server))
            .Select(static line => string.Create(CultureInfo.InvariantCulture, $"{line.Key}\t{line.Value}\n")));

    private static IEnumerable<(string Key, string Value)> Problems(CommandContext server, ServerStatus status)
    {
        if (status.NotReadyReason is { } reason)
            yield return ("not_ready", reason);

        long now = server.Now.MonotonicMilliseconds;
        foreach ((int index, LoggedProblem problem) in (server.Problems?.Read() ?? [])
            .Where(problem => !status.IsServing || status.IsReadOnly || now - problem.LoggedAt < RecentMilliseconds).Index())
        {
            string level = problem.Level == LogLevel.Warning ? "warning" : "error";
            long age = Math.Max(0, now - problem.LoggedAt);
            yield return (
                Invariant($"log.{index}"), string.Create(CultureInfo.InvariantCulture, $"{level}\t{problem.EventId}\t{age}\t{problem.Text}"));
        }
    }

    private static IEnumerable<(string Key, string Value)> Ensemble(ZabPeer peer, CommandContext server)
    {
        yield return ("id", Invariant($"{peer.Options.Sid}"));
        if ((peer.Membership.Committed.Find(peer.Options.Sid) ?? server.Options.Ensemble.Own) is { } own)
            yield return ("own_address", Invariant($"{own.Addresses[0].Quorum}:{own.Addresses[0].ElectionPort}"));
        if (server.Endpoint is { } endpoint)
            yield return ("client_port", Invariant($"{endpoint.Port}"));
        if (server.SecureEndpoint is { } secure)
            yield return ("secure_client_port", Invariant($"{secure.Port}"));
        if (peer.Guard.Identity is { IsCommitted: true } identity)
            yield return ("ensemble_id", identity.Id.ToString("N"));
        foreach (QuorumMember member in peer.Membership.Committed.Members)
            yield return (Invariant($"member.{member.Id}"), member.Addresses[0].Election.ToString());

        // Unlike the metrics, this list includes servers that follow the leader but are not members yet.
        if (peer.LeaderStatistics is not null)
        {
            yield return ("in_sync", string.Join(',', peer.Learners.Where(static learner => learner.Stage >= LearnerStage.Synchronized)
                .Select(static learner => learner.Link.Sid).Append(peer.Options.Sid).Distinct().Order()));
        }
    }

    private static IEnumerable<(string Key, string Value)> Checks(PeerCheck check)
    {
        if (check.LoopbackProblem is { } problem)
            yield return ("loopback_address", problem);
        foreach ((long server, string text) in check.Duplicates.Read())
            yield return (Invariant($"duplicate_id.{server}"), text);
        foreach (VoterStatus voter in check.Read())
        {
            yield return (Invariant($"peer.{voter.Server}"), $"{voter.Verdict.ToString().ToLowerInvariant()}\t{voter.Reason}".TrimEnd());
            foreach ((string setting, string text) in voter.Differences)
                yield return (Invariant($"differs.{voter.Server}.{setting}"), text);
        }
    }

    private static IEnumerable<(string Key, string Value)> Memory(ClientMemory memory) => memory.Limit == long.MaxValue ? [] :
    [
        ("client_memory.heap", Invariant($"{memory.Heap}")),
        ("client_memory.native", Invariant($"{memory.Native}")),
        ("client_memory.limit", Invariant($"{memory.Limit}")),
        ("client_memory.spare_native", Invariant($"{memory.SpareNative}")),
    ];

    private static IEnumerable<(string Key, string Value)> Settings(CommandContext server)
    {
        static (string, string) Switch(string name, bool isOn) => ($"setting.{name}", isOn ? "yes" : "no");

        CoordinationServerOptions options = server.Options;
        yield return Switch("forceSync", options.ForceSync);
        yield return Switch("skipACL", options.Security.SkipAccessLists);
        yield return Switch("enforceQuota", options.EnforceQuota);
        yield return Switch("autopurge", options.PurgeOldFiles);
        yield return Switch("sessionSecret", options.Security.EnsembleSecretFile is not null);
        if (server.Ensemble is null)
            yield break;

        yield return Switch("db.autocreate", options.CreateDatabase);
        yield return Switch("digest.enabled", options.WriteDigests);
        yield return Switch("leaderServes", options.Ensemble.LeaderServes);
        yield return Switch("memberAuthentication", options.AuthenticatesMembers);
    }
}
