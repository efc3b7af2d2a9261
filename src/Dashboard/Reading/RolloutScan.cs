using System.Collections.Immutable;
using System.Diagnostics;
using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Dashboard;

/// <summary>Which application instances have applied the current values of one configuration root.</summary>
/// <param name="Problem">Why the instances are not known, or null.</param>
internal sealed record RootStatus(ZnodePath Root, IReadOnlyList<ConfigurationInstance> Instances, string? Problem = null)
{
    private const int MaxListed = 10;

    public static async Task<RootStatus> ReadAsync(ZnodePath root, Func<Task<IReadOnlyList<ConfigurationInstance>>> read)
    {
        try
        {
            return new(root, await read());
        }
        catch (Exception e) when (e is CoordinationException or InvalidDataException or TimeoutException)
        {
            return new(root, [], e.Message);
        }
    }

    /// <summary>Counts the instances in each state, and lists a limited number of those that have not applied the configuration.</summary>
    public JsonObject ToJson() => new()
    {
        ["root"] = Root.Value,
        ["problem"] = Problem,
        ["applied"] = Count(RolloutState.Applied),
        ["rejected"] = Count(RolloutState.Rejected),
        ["unknown"] = Count(RolloutState.Unknown),
        ["instances"] = ViewJson.List(Instances.Where(static instance => instance.State != RolloutState.Applied)
            .OrderBy(static instance => instance.State != RolloutState.Rejected)
            .Take(MaxListed)
            .Select(static instance => new JsonObject
            {
                ["application"] = instance.Application,
                ["host"] = instance.Host,
                ["state"] = instance.State == RolloutState.Rejected ? "rejected" : "unknown",
                ["reason"] = instance.Reason,
            })),
    };

    public int Count(RolloutState state) => Instances.Count(instance => instance.State == state);
}

/// <summary>
/// Tracks which application instances have applied each configuration whose root is at, above or under a path. Each pass reads every root's
/// whole subtree, so passes are less frequent for large configurations.
/// </summary>
internal sealed class RolloutScan(ICoordinationClient client, ZnodePath path) : Scan<RootStatus>
{
    private const int MaxRoots = 50;

    private static readonly Comparer<RootStatus> ByRoot = Comparer<RootStatus>.Create(static (x, y) => x.Root.CompareTo(y.Root));

    protected override async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            long start = Stopwatch.GetTimestamp();
            IReadOnlyList<ZnodePath> roots = await ConfigurationLocator.GetReportedRootsAsync(client, path, cancellationToken);
            ImmutableSortedSet<RootStatus>.Builder found = ImmutableSortedSet.CreateBuilder<RootStatus>(ByRoot);
            foreach (ZnodePath root in roots.Take(MaxRoots))
            {
                RootStatus status = await RootStatus.ReadAsync(root, () => ConfigurationRollout.GetInstancesAsync(client, root, cancellationToken));
                if (status.Instances.Count > 0 || status.Problem is not null)
                    found.Add(status);
            }

            Publish(new(found.ToImmutable(), roots.Count, Skipped: 0, IsComplete: true, IsTruncated: roots.Count > MaxRoots));
            await Task.Delay(PauseAfter(Stopwatch.GetElapsedTime(start), TimeSpan.FromSeconds(1)), cancellationToken);
        }
    }
}
