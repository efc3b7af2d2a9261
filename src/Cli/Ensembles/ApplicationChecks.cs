using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;

namespace Coordination.Cli.Ensembles;

/// <summary>The checks of <c>doctor</c> for the jobs and the configuration of every application. They follow the dashboard's rules.</summary>
internal static class ApplicationChecks
{
    public static async Task<List<Finding>> RunAsync(ICoordinationClient client, ApplicationMap map, CancellationToken cancellationToken)
    {
        List<Finding> findings = [];
        JobList jobs = await JobList.ReadAsync(client, map.JobParents, cancellationToken);
        if (jobs.Error is { } error)
            findings.Add(Skipped(error));
        foreach (ScheduledJobStatus job in jobs.Jobs)
        {
            if (RecipeFindings.Check(job) is { } problem)
            {
                findings.Add(new(Severity.Warning, "jobs", $"{job.Path}: {problem.Message}",
                    "See its attempts with 'coordination jobs NAME' and --app or --path. Cancel a run that hangs, and pause a retired job."));
            }
        }

        foreach (ZnodePath root in await RootStatus.FindRootsAsync(client, map.Chroots, cancellationToken))
            findings.AddRange(Check(await RootStatus.ReadAsync(root, () => ConfigurationRollout.GetInstancesAsync(client, root, cancellationToken))));
        return findings;
    }

    private static IEnumerable<Finding> Check(RootStatus root)
    {
        if (root.Problem is not null)
            yield return Skipped($"The configuration {root.Root} was not checked. {root.Problem}");

        if (Describe(root, RolloutState.Rejected, "rejected") is { } rejected)
        {
            yield return new(Severity.Warning, "configuration", rejected,
                "Correct the value, or use 'coordination config revert'. Until then, a new instance may fail to start.");
        }

        if (Describe(root, RolloutState.Unknown, "did not confirm") is { } unknown)
            yield return new(Severity.Note, "skipped", unknown, "Run the check again, or see 'coordination config status'.");

        string[] keys = [.. root.Instances.SelectMany(static instance => instance.Warnings).Select(static warning => warning.Key)
            .Distinct(StringComparer.OrdinalIgnoreCase)];
        if (keys.Length > 0)
        {
            yield return new(Severity.Note, "configuration", $"{root.Root}: These keys may not have their intended effect: {ZnodeOptions.Some(keys)}.",
                "See the instances' warnings with 'coordination config status'.");
        }
    }

    private static string? Describe(RootStatus root, RolloutState state, string verb) =>
        root.Instances.FirstOrDefault(instance => instance.State == state) is { } first
            ? $"{root.Root}: {Formats.Count(root.Count(state), "instance")} {verb} the current values. {first.Reason}"
            : null;

    private static Finding Skipped(string message) => new(Severity.Note, "skipped", message, "Run the check again, as the administrator.");
}
