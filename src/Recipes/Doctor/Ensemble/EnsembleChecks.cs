using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Doctor;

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
                "For production, 'coordination init' creates the files of three members, or with --members 1 of one that can grow.");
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
        if (status.Leader is not null && tolerance.Failures == 0 && !HasAlwaysHadOneVoter(status.Configuration))
            yield return new(Severity.Warning, "tolerance", tolerance.Summary, "Resolve the other findings before you stop a working voter.");
        if (EnsembleRisks.Unverified(tolerance) is { } unverified)
        {
            yield return new(Severity.Note, "peers", unverified,
                "A voter is verified shortly after it starts, if it runs Coordination, allows mntr or diag, and answers the tool.");
        }
    }

    public static bool HasOneVoter(QuorumConfiguration list) => list.Members.Count(static member => member.IsParticipant) == 1;

    /// <summary>Returns advice if the number of voters is unsuitable, or else null.</summary>
    public static string? VoterAdvice(QuorumConfiguration list) => list.Members.Count(static member => member.IsParticipant) switch
    {
        _ when list.IsHierarchical => null,
        < 3 and var voters => $"An ensemble of {Quantities.Count(voters, "voter")} stops when one fails.",
        var voters when voters % 2 == 0 => Invariant($"{voters} voters tolerate no more failures than {voters - 1}."),
        _ => null,
    };

    /// <summary>The first member list has no version, or the start of an epoch. Each later one has the zxid of its transaction.</summary>
    private static bool HasAlwaysHadOneVoter(QuorumConfiguration? list) => list is not null && HasOneVoter(list) && new Zxid(list.Version).Counter == 0;

    private static Finding? VoterCount(QuorumConfiguration list)
    {
        const string Advice = "Use three or five voters. Change them with 'coordination members'.";
        if (HasAlwaysHadOneVoter(list))
        {
            return new(Severity.Note, "voters", "The ensemble has one voter: it has the only copy of new writes, and clients wait while it is down.",
                "Keep backups on another machine. To survive the loss of this one, add two voters with 'coordination members'.");
        }

        string advice = HasOneVoter(list) ? $"{Advice} If you want only one, pass --allow-one-voter to 'coordination doctor'." : Advice;
        return VoterAdvice(list) is { } problem ? new(Severity.Warning, "voters", problem, advice) : null;
    }

    private static IEnumerable<Finding> Members(EnsembleStatus status, QuorumConfiguration configuration)
    {
        if (VoterCount(configuration) is { } count)
            yield return count;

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
