using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <summary>Logs and measures each change of the partitions that are assigned to this instance. Disposal gives up all of them.</summary>
internal sealed class ShareReport(RecipeContext context, ZnodePath path) : IDisposable
{
    private const int MaxNames = 5;

    private HashSet<string> _owned = [];

    public void Update(HashSet<string> owned)
    {
        if (owned.SetEquals(_owned))
            return;

        HashSet<string> before = _owned;
        _owned = owned;
        context.Metrics.OwnedPartitionsChanged(owned.Count - before.Count);
        if (!context.Logger.IsEnabled(LogLevel.Information))
            return;

        (int gainedCount, string gained) = Difference(owned, before);
        (int lostCount, string lost) = Difference(before, owned);
        context.Logger.PartitionShareChanged(path, owned.Count, gainedCount, gained, lostCount, lost);
    }

    public void Dispose() => Update([]);

    private static (int Count, string Names) Difference(HashSet<string> names, HashSet<string> except)
    {
        string[] rest = [.. names.Where(name => !except.Contains(name))];
        string first = string.Join(", ", rest.Order(StringComparer.Ordinal).Take(MaxNames).Select(PrintableText.Of));
        return (rest.Length, rest.Length > MaxNames ? $"{first}, ..." : first);
    }
}
