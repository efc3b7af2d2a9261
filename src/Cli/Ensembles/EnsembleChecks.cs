using Coordination.Client;
using Coordination.Dashboard;
using Coordination.Protocol;

namespace Coordination.Cli.Ensembles;

/// <summary>The checks of <c>doctor</c> that compare servers.</summary>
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
        foreach (EnsembleRisk risk in EnsembleRisks.Find(status))
            yield return new(risk.IsSevere ? Severity.Error : Severity.Warning, risk.Check, risk.Message, risk.Advice);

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

    private static IEnumerable<Finding> Members(EnsembleStatus status, QuorumConfiguration configuration)
    {
        if (Membership.VoterAdvice(configuration) is { } problem)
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

        foreach (QuorumMember member in StatusCommand.NotAsked(status))
            yield return new(Severity.Note, "skipped", Invariant($"Member {member.Id} on {member.Addresses[0].Host} was not checked."),
                "Add its client address to --server.");
    }
}
