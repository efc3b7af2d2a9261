using Coordination.Protocol;
using Coordination.Recipes.Inspection;
using static Coordination.Recipes.Doctor.Quantities;

namespace Coordination.Recipes.Doctor;

/// <summary>The health rules for locks.</summary>
internal static class LockFindings
{
    /// <summary>Leaves out elections, whose participants normally wait for a long time, and partitions, which have their own check.</summary>
    public static IEnumerable<LockDescription> PlainLocks(
        IEnumerable<LockDescription> queues, IEnumerable<PartitionerDescription> partitioners, ElectionRecognition elections)
    {
        HashSet<ZnodePath?> partitions = [.. partitioners.SelectMany(static one => one.Partitions, static (_, partition) => partition.Lock?.Path)];
        return queues.Where(queue => !elections.IsElection(queue) && !partitions.Contains(queue.Path));
    }

    public static string? OldHolders(LockDescription[] locks, HashSet<ZnodePath> jobParents)
    {
        string[] holders =
        [
            .. from queue in locks
               where queue.Path.IsRoot || queue.Path.Parent.IsRoot || !jobParents.Contains(queue.Path.Parent.Parent)
               from holder in queue.Holders
               where holder.FencingToken != 0 && DateTimeOffset.UtcNow - holder.Since > RecipeFindings.LongWait
               orderby holder.Since
               select NameOf(holder) is "" ? queue.Path.Value : $"{queue.Path} ({NameOf(holder)})",
        ];
        return holders.Length == 0 ? null : $"{Count(holders.Length, "lock holder")} queued over a minute ago: {WorkFindings.Some(holders)}.";
    }

    /// <summary>Names the holders that have reported that they exceed their maximum hold time.</summary>
    public static Finding? CheckLimit(LockDescription queue)
    {
        string[] holders =
        [
            .. from holder in queue.Holders
               where holder.ExceededHoldTime.HasValue
               let owner = holder.Work is { } work ? $"{Clip(work.ToString())} on {NameOf(holder)}" : NameOf(holder)
               select $"{owner} (limit {Duration(holder.ExceededHoldTime.GetValueOrDefault())})",
        ];
        string text = $"Still held after the maximum hold time, although the work was canceled: {WorkFindings.Some(holders)}.";
        return holders.Length == 0 ? null : RecipeFindings.Found("locks", queue.Path.Value, text, isSevere: false) with { Path = queue.Path.Value };
    }

    public static Finding? CheckHolder(LockDescription queue, Dictionary<ZnodePath, RequestHold> overdue)
    {
        if (queue.Holders.FirstOrDefault() is not { } holder || !overdue.TryGetValue(holder.Path, out RequestHold? hold))
            return null;

        string text = $"The request {Clip(hold.Work.Name)} on {NameOf(holder)} keeps holding this lock, and blocks other callers.";
        return RecipeFindings.Found("locks", queue.Path.Value, text, isSevere: false) with { Path = queue.Path.Value, Since = hold.HeldSince };
    }

    public static Finding? Check(LockDescription queue)
    {
        // Skip waiters whose znodes could not be read. They have a fencing token of 0 and no creation time.
        if (queue.Waiters.FirstOrDefault(static waiter => waiter.FencingToken != 0) is not { } first
            || DateTimeOffset.UtcNow - first.Since < RecipeFindings.LongWait)
            return null;

        string holder = queue.Holders.FirstOrDefault() is { } known ? NameOf(known) : "";
        string text = $"{Count(queue.Waiters.Count(), "client")} waiting{(holder.Length > 0 ? $" for {holder}" : "")}.";
        return RecipeFindings.Found("locks", queue.Path.Value, text, isSevere: false) with { Path = queue.Path.Value, Since = first.Since };
    }

    private static string NameOf(LockContender contender) => Clip($"{contender.Identity} {contender.Application}".Trim());
}
