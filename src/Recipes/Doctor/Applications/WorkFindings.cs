using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Inspection;
using static Coordination.Recipes.Doctor.Quantities;

namespace Coordination.Recipes.Doctor;

/// <summary>Describes background work in the same words for the dashboard and the tool.</summary>
internal static class WorkFindings
{
    public const string Incomplete = "Whether a partition has no owner is unknown, because the group stores no list.";

    public const string Looping = "Instances keep leaving soon after their start, so new ones stand by at first. Look for an instance that keeps crashing.";

    private const int MaxNamed = 3;

    private enum Condition
    {
        Failing,
        StandsBy,
        TriedAgain,
    }

    /// <summary>Returns one finding for each election or partitioner, and another for its instances that stand by or are tried again.</summary>
    public static IEnumerable<Finding> Failing(IEnumerable<FailureReport> reports, IEnumerable<PartitionerDescription> partitioners)
    {
        ILookup<(ZnodePath, long), PartitionerInstance> members = partitioners
            .SelectMany(static partitioner => partitioner.Instances, static (partitioner, instance) => (partitioner.Path, Instance: instance))
            .ToLookup(static one => (one.Path, one.Instance.SessionId), static one => one.Instance);
        return
            from report in reports
            let condition = ConditionOf(report, members[(report.Path, report.SessionId)].FirstOrDefault())
            group report by (report.Path, report.IsElection, Condition: condition) into recipe
            select new Finding(Severity.Error, recipe.Key.IsElection ? "elections" : "partitions", Describe([.. recipe], recipe.Key.Condition), "")
            {
                Subject = recipe.Key.Path.Value,
                Path = recipe.Key.Path.Value,
                Since = recipe.SelectMany(static one => one.Failures).Min(static failure => failure.Since),
            };
    }

    public static Finding? CrashLoop(PartitionerDescription partitioner) => partitioner.CrashLoopSince is not { } since ? null
        : new(Severity.Warning, "partitions", Looping, "") { Subject = partitioner.Path.Value, Path = partitioner.Path.Value, Since = since };

    public static string? Standby(PartitionerInstance instance) => instance.Standby switch
    {
        StandbyReason.CrashLoop => "stands by, because it has just started while instances keep crashing",
        StandbyReason.Failing => "stands by, because all its partitions failed",
        _ => null,
    };

    /// <summary>Describes long waits. They are only a note, because healthy work can take minutes to finish its batch in a rebalance.</summary>
    public static Finding? Stuck(PartitionerDescription partitioner)
    {
        PartitionDescription[] stuck = [.. partitioner.Partitions
            .Where(static one => one.State == PartitionStatus.Waiting && DateTimeOffset.UtcNow - one.Since >= RecipeFindings.LongWait)];
        string text = $"{Count(stuck.Length, "partition")} waiting for the work on {Some(stuck.Select(static one => one.Owner ?? ""))} to stop.";
        return stuck.Length == 0 ? null : new(Severity.Note, "partitions", text, "")
        {
            Subject = partitioner.Path.Value,
            Path = partitioner.Path.Value,
            Since = stuck.Min(static one => one.Since),
        };
    }

    /// <summary>Returns a text such as "20 partitions, 10 running, 10 failing".</summary>
    public static string Summary(params IReadOnlyList<PartitionerDescription> partitioners)
    {
        long In(PartitionStatus state) => partitioners.Sum(one => one.Partitions.Count(partition => partition.State == state));

        PartitionerInstance[] instances = [.. partitioners.SelectMany(static one => one.Instances)];
        (long Count, string Label)[] parts =
        [
            (In(PartitionStatus.Running), "running"),
            (instances.Sum(static instance => (long)instance.Failing), "failing"),
            (In(PartitionStatus.Waiting), "waiting"),
            (In(PartitionStatus.Unowned), "without an owner"),
            (In(PartitionStatus.Idle), "idle"),
        ];
        long total = instances.Sum(static instance => (long)instance.Partitions) + In(PartitionStatus.Unowned);
        return Count(total, partitioners.All(static one => one.IsComplete) ? "partition" : "known partition")
            + string.Concat(parts.Where(static part => part.Count > 0).Select(static part => Invariant($", {part.Count:N0} {part.Label}")));
    }

    public static string Some(IEnumerable<string> names)
    {
        string[] all = [.. names.Distinct(StringComparer.Ordinal)];
        return string.Join(", ", all.Take(MaxNamed).Select(Clip)) + (all.Length > MaxNamed ? Invariant($" and {all.Length - MaxNamed:N0} more") : "");
    }

    /// <summary>An instance that stands by stores the same report as one that cannot join, and keeps it during the start of its next try.</summary>
    private static Condition ConditionOf(FailureReport report, PartitionerInstance? member) => member switch
    {
        _ when !report.IsWholeInstance => Condition.Failing,
        { Standby: StandbyReason.Failing } => Condition.StandsBy,
        not null when !MayBeRefusal(report.Failures[0]) => Condition.TriedAgain,
        _ => Condition.Failing,
    };

    /// <summary>The servers can also refuse the writes of an instance that has already joined.</summary>
    private static bool MayBeRefusal(WorkFailure failure) =>
        failure.ExceptionType.StartsWith($"{typeof(CoordinationException).Namespace}.", StringComparison.Ordinal);

    private static string Describe(FailureReport[] reports, Condition condition)
    {
        string instances = Some(reports.Select(static one => one.Instance));
        string types = Some(reports.SelectMany(static one => one.Failures).Select(static failure => failure.ExceptionType));
        bool isOne = Array.TrueForAll(reports, one => one.Instance == reports[0].Instance);
        long partitions = reports.Sum(static one => one.IsWholeInstance ? 0L : one.Count);
        string subject = reports[0].IsElection ? "The elected service is" : partitions == 0 ? "All work is" : Count(partitions, "partition");
        return condition switch
        {
            Condition.StandsBy => $"{instances} {(isOne ? "stands" : "stand")} by after failures with {types}, and will be tried again.",
            Condition.TriedAgain => $"{instances} stood by after failures with {types}, and {(isOne ? "is" : "are")} being tried again.",
            _ => $"{subject} failing on {instances} with {types}.",
        };
    }
}
