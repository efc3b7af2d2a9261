using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Doctor;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Ensembles;

/// <summary>The checks of <c>doctor</c> for elected services, partitions, queues and locks.</summary>
internal static class WorkChecks
{
    public static async Task<List<Finding>> RunAsync(ICoordinationClient client, TreeSurvey tree, CancellationToken cancellationToken)
    {
        List<Finding> findings = [];
        List<FailureReport> failures = [];
        foreach (ZnodePath chroot in tree.Map.Chroots)
        {
            try
            {
                failures.AddRange(await WorkInspector.ReadFailuresAsync(client, chroot, cancellationToken));
            }
            catch (AccessDeniedException)
            {
                findings.Add(new(Severity.Note, "skipped", $"The background work under {chroot} was not checked.", "Run the check as the administrator."));
            }
        }

        // Only the group shows whether an instance stands by, so read it even if the walk has not reached it.
        List<PartitionerDescription> partitioners = [];
        IEnumerable<ZnodePath> reported = from report in failures where report.IsWholeInstance select report.Path;
        foreach (ZnodePath path in tree.Map.Partitioners.Union(reported))
        {
            RecipeReport report = await RecipeInspector.ScanAsync(client, path, new() { IncludeServices = false, IncludeWork = true }, cancellationToken);
            partitioners.AddRange(report.Work.Partitioners.Where(one => one.Path == path));
        }

        findings.AddRange(WorkFindings.Failing(failures, partitioners).Select(ForDoctor));
        findings.AddRange(partitioners
            .SelectMany(static one => (Finding?[])[WorkFindings.CrashLoop(one), WorkFindings.Stuck(one)]).OfType<Finding>().Select(ForDoctor));
        foreach (QueueStatus queue in await new QueueSurvey(client).ReadAsync(tree.Queues, failingOnly: true, cancellationToken))
        {
            if (QueueFindings.Check(queue) is { } failing)
                findings.Add(ForDoctor(failing) with { Advice = "See 'coordination queues' and the consumers' logs. Fix the cause and retry the item, or delete it." });
            findings.AddRange(QueueFindings.OtherKinds(queue)
                .Select(static left => ForDoctor(left) with { Advice = "Set the queue's Kind to the same value in every producer and consumer." }));
            if (QueueFindings.Gap(queue) is { } gap)
                findings.Add(new(Severity.Note, "skipped", gap, "See 'coordination queues'."));
        }

        findings.AddRange(await LockChecks.OverdueAsync(client, tree.Contenders, cancellationToken));
        findings.AddRange(await LockChecks.RunAsync(client, tree.Contenders, partitioners, cancellationToken));
        findings.AddRange(await DeadlockCheck.RunAsync(client, tree.Contenders, cancellationToken));
        return findings;
    }

    private static Finding ForDoctor(Finding found) => new(
        found.Severity == Severity.Note ? Severity.Note : Severity.Warning,
        found.Check,
        $"{found.Subject}: {found.Message}" + (found.Since is { } since ? $" This began at {Formats.Time(since)}." : ""),
        $"See 'coordination {(found.Check == "elections" ? "leaders" : "partitions")}' and the logs of those instances.");
}
