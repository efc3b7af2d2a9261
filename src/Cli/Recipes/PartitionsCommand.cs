using System.CommandLine;
using Coordination.Dashboard;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Recipes;

internal sealed class PartitionsCommand : ScanCommand
{
    private readonly Option<bool> _all = new("--all") { Description = "List every partition, as --json does.", Arity = ArgumentArity.Zero };

    public PartitionsCommand()
        : base(
            "partitions",
            "List partitioned services with their instances and failures.",
            "coordination partitions",
            "coordination partitions /workers/tenants --all") => Add(_all);

    public override string Remarks => "The command names the partitions that keep failing, have no owner, or wait for an owner to stop.";

    protected override string Subject => "partitioners";

    protected override bool NeedsWork => true;

    protected override string NameHint(string? given) => "";

    protected override Listing List(Invocation call, RecipeReport report) => new(report.Work.Partitioners.Select(Json), [], [])
    {
        Text = [.. report.Work.Partitioners.SelectMany(partitioner => Lines(partitioner, call.Get(_all)))],
    };

    private static IEnumerable<string> Lines(PartitionerDescription partitioner, bool showsAll)
    {
        yield return $"{partitioner.Path}: {WorkFindings.Summary(partitioner)}";
        if (partitioner.CrashLoopSince is not null)
            yield return $"  {WorkFindings.Looping}";
        foreach (PartitionerInstance instance in partitioner.Instances)
        {
            string standby = WorkFindings.Standby(instance) is { } reason ? $"; {reason}" : "";
            yield return Invariant($"  instance {instance.Identity}: {Formats.Count(instance.Partitions, "partition")}, {instance.Failing:N0} failing{standby}");
        }

        foreach (PartitionDescription partition in partitioner.Partitions
            .Where(one => showsAll || one.State >= PartitionStatus.Unowned).OrderByDescending(static one => one.State))
        {
            string state = partition.Owner is null ? "no owner" : $"{partition.State.ToString().ToLowerInvariant()} on {partition.Owner}";
            yield return $"  {partition.Name}: {state}{(partition.Since is { } since ? $" since {Formats.Time(since)}" : "")}";
            if (partition.Failure is { } failure)
                yield return $"    {failure.ExceptionType}";
            if (NextOwner(partition) is { } next)
                yield return $"    {next} takes over when that work has stopped";
        }

        if (partitioner.Partitions.Any(static one => one.State == PartitionStatus.Unknown))
            yield return "  More partitions fail than the reports can name. The instances' logs name all of them.";
        if (!partitioner.IsComplete)
            yield return $"  {WorkFindings.Incomplete}";
    }

    private static string? NextOwner(PartitionDescription partition) => partition.Lock?.Waiters.FirstOrDefault()?.Identity;

    private static object Json(PartitionerDescription partitioner) => new
    {
        partitioner.Path,
        Failing = partitioner.Instances.Sum(static instance => (long)instance.Failing),
        Unowned = partitioner.IsComplete ? partitioner.Partitions.Count(static one => one.State == PartitionStatus.Unowned) : (int?)null,
        CrashLoopSince = partitioner.CrashLoopSince is { } loop ? Formats.Time(loop) : null,
        Instances = partitioner.Instances.Select(static one => new
        {
            one.Identity,
            Session = Formats.Hex(one.SessionId),
            one.Partitions,
            one.Failing,
            one.Standby,
        }),
        Partitions = partitioner.Partitions.Select(static one => new
        {
            one.Name,
            one.State,
            one.Owner,
            NextOwner = NextOwner(one),
            one.Failure?.ExceptionType,
            Since = one.Since is { } since ? Formats.Time(since) : null,
        }),
    };
}
