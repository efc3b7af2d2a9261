using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli.Ensembles;

/// <summary>The <c>doctor</c> check for large values and long child lists. It walks breadth-first and reads no values.</summary>
internal static class ZnodeChecks
{
    private const int LargeValue = 512 * 1024;
    private const int ManyChildren = 10_000;
    private const int Shown = 5;
    private const int InFlight = 128;

    public static async Task<List<Finding>> RunAsync(
        ICoordinationClient client, int limit, ProgressLine progress, CancellationToken cancellationToken)
    {
        if (limit == 0)
            return [];

        List<Visit> notable = [];
        var waiting = new Queue<ZnodePath>([ZnodePath.Root]);
        (int queued, int denied, bool isPartial) = (1, 0, false);
        while (waiting.Count > 0)
        {
            ZnodePath[] batch = [.. Enumerable.Range(0, Math.Min(InFlight, waiting.Count)).Select(_ => waiting.Dequeue())];
            bool lists = queued < limit;
            foreach (Visit visit in await Task.WhenAll(batch.Select(path => VisitAsync(client, path, lists, cancellationToken))))
            {
                if (visit.Stat.DataLength >= LargeValue || visit.Stat.NumChildren >= ManyChildren)
                    notable.Add(visit with { Children = [] });
                denied += visit.IsDenied ? 1 : 0;
                isPartial |= visit.Stat.NumChildren > limit - queued;
                foreach (string child in visit.Children.Take(limit - queued))
                {
                    waiting.Enqueue(visit.Path / child);
                    queued++;
                }
            }

            progress.Advance(batch.Length);
        }

        List<Finding> findings = [.. Report(notable)];
        if (isPartial)
            findings.Add(new(Severity.Note, "skipped", $"Only {Formats.Count(queued, "znode")} nearest the root were checked for size.",
                "Raise --max-znodes to check more."));
        if (denied > 0)
            findings.Add(new(Severity.Note, "skipped", $"This identity may not read {Formats.Count(denied, "subtree")}.",
                "Run the check as the superuser."));
        return findings;
    }

    private static IEnumerable<Finding> Report(List<Visit> notable)
    {
        Visit[] large = [.. notable.Where(static visit => visit.Stat.DataLength >= LargeValue)
            .OrderByDescending(static visit => visit.Stat.DataLength)];
        if (large.Length > 0)
        {
            yield return new(
                Severity.Warning, "large-znodes", $"Very large values: {Describe(large, static stat => Formats.Bytes(stat.DataLength))}.",
                "Split or compress them, or store them elsewhere. They slow replication, and the default limit is 1 MiB.");
        }

        Visit[] crowded = [.. notable.Where(static visit => visit.Stat.NumChildren >= ManyChildren)
            .OrderByDescending(static visit => visit.Stat.NumChildren)];
        if (crowded.Length > 0)
        {
            yield return new(Severity.Warning, "many-children",
                $"Very long child lists: {Describe(crowded, static stat => Formats.Count(stat.NumChildren, "znode"))}.",
                "Delete unused children, or spread them over several parents. Java clients fail on a list of more than 1 MiB.");
        }
    }

    private static string Describe(Visit[] visits, Func<ZnodeStat, string> size) =>
        string.Join(", ", visits.Take(Shown).Select(visit => $"{visit.Path} ({size(visit.Stat)})"))
        + (visits.Length > Shown ? $" and {visits.Length - Shown} more" : "");

    private static async Task<Visit> VisitAsync(ICoordinationClient client, ZnodePath path, bool lists, CancellationToken cancellationToken)
    {
        ZnodeStat stat = default;
        try
        {
            stat = await client.ExistsAsync(path, cancellationToken) ?? default;

            // Do not list a znode that already has too many children, because the listing would put load on the server.
            return lists && stat.NumChildren is > 0 and < ManyChildren
                ? new(path, stat, (await client.GetChildrenAsync(path, cancellationToken)).Names)
                : new(path, stat, []);
        }
        catch (CoordinationException e) when (e.Code is ErrorCode.NoNode or ErrorCode.NoAuth)
        {
            return new(path, stat, [], IsDenied: e.Code == ErrorCode.NoAuth);
        }
    }

    private sealed record Visit(ZnodePath Path, ZnodeStat Stat, IReadOnlyList<string> Children, bool IsDenied = false);
}
