using Coordination.Recipes.Inspection;
using static Coordination.Recipes.Doctor.Quantities;

namespace Coordination.Recipes.Doctor;

/// <summary>Describes queues in the same words for the dashboard and the tool.</summary>
internal static class QueueFindings
{
    public static Finding? Check(QueueStatus queue)
    {
        QueueItemStatus[] items = [.. queue.Failing.Where(static item => item.KeepsFailing).OrderByDescending(static item => item.IsParked)];
        if (items is not [var worst, ..])
            return null;

        string count = (queue.Unchecked > 0 ? "At least " : "") + Count(items.Length, "item");
        int parked = items.Count(static item => item.IsParked);
        string text = $"{count} {(items.Length == 1 ? "keeps" : "keep")} failing{(parked > 0 ? Invariant($" ({parked:N0} parked)") : "")}. "
            + $"{Clip(worst.Path.Name)} {(worst.IsParked ? "is parked after" : "has had")} {Attempts(worst)}.";
        return RecipeFindings.Found("queues", queue.Path.Value, text, isSevere: true) with
        {
            Path = queue.Path.Value,
            Since = items.Min(static item => item.FirstAttempt),
        };
    }

    public static IEnumerable<Finding> OtherKinds(QueueStatus queue) =>
        from left in queue.OfOtherKind
        let text = $"A consumer of a {left.Expected} queue leaves {Count(left.Names.Length, "item")} of another kind, such as {Clip(left.Names[0])}."
        select RecipeFindings.Found("queues", queue.Path.Value, text, isSevere: true) with { Path = queue.Path.Value };

    /// <summary>Says what the status of a queue leaves out, or returns null.</summary>
    public static string? Gap(QueueStatus queue) => queue.Problem is { } problem ? $"{queue.Path} was not checked. {problem}"
        : queue.Unchecked > 0 ? $"{queue.Path} has {Count(queue.Unchecked, "more item")} in work or failing, whose attempts were not read."
        : null;

    /// <summary>Returns a text such as "5 failed attempts (2 ended in a crash), last exception System.IO.IOException".</summary>
    public static string Attempts(QueueItemStatus item) => Count(item.Attempts, "failed attempt")
        + (item.Record is { Crashes: > 0 and var crashes } ? Invariant($" ({crashes:N0} ended in a crash)") : "")
        + (item.Record?.Exception is { } type ? $", last exception {Clip(type)}" : "");
}
