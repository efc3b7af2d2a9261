using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Dashboard;

/// <summary>The checks that compare servers.</summary>
internal static class EnsembleChecks
{
    public static IEnumerable<Finding> Run(EnsembleStatus status)
    {
        EnsembleServer[] answering = [.. status.Servers.Where(static server => server.Role != ServerRole.Unreachable)];
        if (answering.Length > 0 && !status.HasQuorum)
        {
            yield return new(Severity.Error, "quorum", "No server is part of a quorum, so writes fail.",
                "A majority of the voters must be running, and must reach each other's quorum and election ports.");
        }

        if (answering is [{ Role: ServerRole.Standalone }])
        {
            yield return new(Severity.Note, "standalone",
                "The server is standalone: it has the only copy of the data, and clients wait while it is down.",
                "For production, run three members. 'coordination init' creates their files.");
        }

        if (answering.Select(static server => server.Version).OfType<string>().Distinct(StringComparer.Ordinal)
            .ToArray() is [_, _, ..] versions)
        {
            yield return new(Severity.Warning, "versions", $"The servers run different versions: {string.Join(", ", versions)}.",
                "Finish the rolling upgrade. Some features work only when all members have them.");
        }

        foreach (Finding finding in status.Configuration is { } configuration ? Members(status, configuration) : [])
            yield return finding;
    }

    /// <summary>Reports what could keep the ensemble from surviving the failure of a member.</summary>
    public static IEnumerable<Finding> NextFailure(EnsembleStatus status)
    {
        foreach (Finding risk in EnsembleRisks.Find(status))
            yield return risk;

        FaultTolerance tolerance = FaultTolerance.Of(status);
        if (status.HasQuorum && tolerance.Failures is null)
            yield return new(Severity.Note, "skipped", tolerance.Summary, "Run the check where it can reach all members.");
        if (status.Leader is not null && tolerance.Failures == 0)
            yield return new(Severity.Warning, "tolerance", tolerance.Summary, "Resolve the other findings before you stop a working voter.");
        if (EnsembleRisks.Unverified(tolerance) is { } unverified)
        {
            yield return new(Severity.Note, "peers", unverified,
                "A voter is verified shortly after it starts, if it runs Coordination 0.3 or later, allows mntr or diag, and answers the tool.");
        }
    }

    /// <summary>Returns advice if the number of voters is unsuitable, or else null.</summary>
    public static string? VoterAdvice(QuorumConfiguration list) => list.Members.Count(static member => member.IsParticipant) switch
    {
        _ when list.IsHierarchical => null,
        < 3 and var voters => $"An ensemble of {Quantities.Count(voters, "voter")} stops when one fails.",
        var voters when voters % 2 == 0 => Invariant($"{voters} voters tolerate no more failures than {voters - 1}."),
        _ => null,
    };

    private static IEnumerable<Finding> Members(EnsembleStatus status, QuorumConfiguration configuration)
    {
        if (VoterAdvice(configuration) is { } problem)
            yield return new(Severity.Warning, "voters", problem, "Use three or five voters. Change them with 'coordination members'.");

        QuorumMember[] voters = [.. configuration.Members.Where(static member => member.IsParticipant)];
        if (voters.GroupBy(static voter => voter.Addresses[0].Host, StringComparer.OrdinalIgnoreCase)
            .FirstOrDefault(host => host.Count() > 1 && host.Count() * 2 >= voters.Length) is { } shared)
        {
            yield return new(Severity.Note, "hosts",
                $"{shared.Count()} of {voters.Length} voters run on {shared.Key}, so its failure stops the ensemble.",
                "For production, give each voter its own machine.");
        }

        if (status.Leader is { } leader && ServerChecks.Metric(leader, "synced_followers") is { } synced && synced < voters.Length - 1)
        {
            yield return new(Severity.Warning, "followers", Invariant($"The leader has {synced} of {voters.Length - 1} voting followers up to date."),
                "Bring the others back before you restart any member.");
        }

        foreach (QuorumMember member in MemberReports.NotAsked(status))
            yield return new(Severity.Note, "skipped", Invariant($"Member {member.Id} on {member.Addresses[0].Host} was not checked."),
                "Add its client address to --server.");
    }
}
