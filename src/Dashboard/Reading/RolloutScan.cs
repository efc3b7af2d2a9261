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

    /// <summary>The number of keys after which an instance cuts off its list of those that it has not checked.</summary>
    private const int FullList = 50;

    /// <summary>Each distinct warning, with the instances that report it.</summary>
    public ILookup<ConfigurationWarning, ConfigurationInstance> Warnings =>
        Instances.SelectMany(static instance => instance.Warnings, static (instance, warning) => (instance, warning))
            .ToLookup(static pair => pair.warning, static pair => pair.instance);

    /// <summary>The changed keys that an instance applied, and from which none is known to have created options.</summary>
    public string[] NotChecked => [.. Instances.SelectMany(NotCheckedIn).Distinct(StringComparer.OrdinalIgnoreCase)];

    /// <summary>Says what is in effect on the instances that report a rejection, or returns null if there are none.</summary>
    public string? DescribeEffect()
    {
        ConfigurationInstance[] rejecting = [.. Instances.Where(static instance => instance.State == RolloutState.Rejected)];
        if (rejecting.Length == 0)
            return null;
        if (Array.Exists(rejecting, static instance => instance.HeldBack.Count == 0))
            return "Invalid options are held back, but other options may have taken the change.";

        string[] names = [.. rejecting.SelectMany(static instance => instance.HeldBack).Distinct(StringComparer.Ordinal)];
        string more = names.Length > MaxListed ? Invariant($" and {names.Length - MaxListed} more") : "";
        return $"The rejecting instances hold back only these options: {string.Join(", ", names.Take(MaxListed))}{more}. "
            + "All their other options, and IConfiguration, took the change.";
    }

    /// <summary>Returns the keys to show for an instance, followed by a remark if its list is full.</summary>
    public static IEnumerable<string> NotCheckedIn(ConfigurationInstance instance)
    {
        if (instance.State != RolloutState.Applied)
            return [];

        IEnumerable<string> keys = instance.NotChecked.Except(instance.CheckedByAny, StringComparer.OrdinalIgnoreCase);
        return instance.NotChecked.Count < FullList ? keys : keys.Append(Invariant($"possibly keys beyond the {FullList} that an instance lists"));
    }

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

    /// <summary>Limits the keys that were not checked to those of one change.</summary>
    public RootStatus After(ConfigurationCommit commit)
    {
        HashSet<string> changed = new(commit.Changes.Select(static change => change.Key), StringComparer.OrdinalIgnoreCase);
        string[] removed = [.. changed.Where(key => !commit.Plan.After.Values.ContainsKey(key))];
        return this with { Instances = [.. Instances.Select(instance => instance with { NotChecked = KeysOf(instance), DeletedKeys = removed })] };

        // A full list hides nothing if every key of the change is known to be checked.
        string[] KeysOf(ConfigurationInstance instance) =>
            changed.IsSubsetOf(instance.CheckedByAny) ? [] : [.. instance.NotChecked.Where(changed.Contains)];
    }

    /// <summary>Counts the instances in each state, and lists a limited number of those that have not applied the configuration.</summary>
    public JsonObject ToJson() => new()
    {
        ["root"] = Root.Value,
        ["problem"] = Problem,
        ["effect"] = DescribeEffect(),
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
                ["identity"] = IdentityOf(instance),
                ["state"] = instance.State == RolloutState.Rejected ? "rejected" : "unknown",
                ["reason"] = instance.Reason,
            })),
        ["notChecked"] = ViewJson.List(Instances
            .SelectMany(static instance => NotCheckedIn(instance).Except(instance.DeletedKeys, StringComparer.OrdinalIgnoreCase))
            .Distinct(StringComparer.OrdinalIgnoreCase)
            .Select(static key => (JsonNode)key)),
        ["warningCount"] = Warnings.Count,
        ["warnings"] = ViewJson.List(Warnings.Take(MaxListed).Select(static instances => new JsonObject
        {
            ["key"] = instances.Key.Key,
            ["message"] = instances.Key.Message,
            ["application"] = instances.First().Application,
            ["identity"] = IdentityOf(instances.First()),
            ["others"] = instances.Count() - 1,
        })),
    };

    public int Count(RolloutState state) => Instances.Count(instance => instance.State == state);

    /// <summary>Names a process as its locks and jobs do.</summary>
    private static string IdentityOf(ConfigurationInstance instance) => instance.Host.Length == 0
        ? ""
        : Invariant($"{instance.Host}/{instance.ProcessId}");
}

/// <summary>
/// Tracks which application instances have applied each configuration whose root is at, above or under a path. Each pass reads every root's
/// whole subtree, so passes are less frequent for large configurations.
/// </summary>
internal sealed class RolloutScan(ICoordinationClient client, ZnodePath path, ApplicationScans applications) : Scan<RootStatus>
{
    private const int MaxRoots = 1000;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly Comparer<RootStatus> ByRoot = Comparer<RootStatus>.Create(static (x, y) => x.Root.CompareTo(y.Root));

    /// <summary>Lists the configuration roots that the instances in the given chroots report.</summary>
    public static async Task<SortedSet<ZnodePath>> FindRootsAsync(
        ICoordinationClient client, IEnumerable<ZnodePath> chroots, CancellationToken cancellationToken)
    {
        SortedSet<ZnodePath> roots = [];
        foreach (ZnodePath chroot in chroots)
            roots.UnionWith(await ConfigurationLocator.GetReportedRootsAsync(client, chroot, cancellationToken));
        return roots;
    }

    protected override async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            ScanState<ZnodePath> chroots = await applications.Under(path).GetAsync(cancellationToken)
                ?? new([path], Visited: 0, SkippedZnodes.None, IsComplete: false, IsTruncated: false);
            long start = Stopwatch.GetTimestamp();
            SortedSet<ZnodePath> roots = await FindRootsAsync(client, chroots.Items, cancellationToken);
            ImmutableSortedSet<RootStatus>.Builder found = ImmutableSortedSet.CreateBuilder<RootStatus>(ByRoot);
            foreach (ZnodePath root in roots.Take(MaxRoots))
            {
                RootStatus status = await RootStatus.ReadAsync(root, () => ConfigurationRollout.GetInstancesAsync(client, root, cancellationToken));
                if (status.Instances.Count > 0 || status.Problem is not null)
                    found.Add(status);
            }

            Publish(new(found.ToImmutable(), roots.Count, chroots.Skipped, chroots.IsComplete, chroots.IsTruncated || roots.Count > MaxRoots));
            TimeSpan pause = PauseAfter(Stopwatch.GetElapsedTime(start), Interval);
            for (; pause > TimeSpan.Zero; pause -= Interval)
            {
                // Keep the scan for chroots in use. After a long pause, it would otherwise start over and never complete.
                applications.Under(path);
                await Task.Delay(Interval, cancellationToken);
            }
        }
    }
}
