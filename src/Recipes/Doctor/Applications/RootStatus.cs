using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Doctor;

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

    /// <summary>Lists the configuration roots that the instances in the given chroots report.</summary>
    public static async Task<SortedSet<ZnodePath>> FindRootsAsync(
        ICoordinationClient client, IEnumerable<ZnodePath> chroots, CancellationToken cancellationToken)
    {
        SortedSet<ZnodePath> roots = [];
        foreach (ZnodePath chroot in chroots)
            roots.UnionWith(await ConfigurationLocator.GetReportedRootsAsync(client, chroot, cancellationToken));
        return roots;
    }

    /// <summary>Lists the roots under a path that have a history, in the given chroots, which are at or under the path, or above them.</summary>
    public static async Task<SortedSet<ZnodePath>> FindHistoriesUnderAsync(
        ICoordinationClient client, ZnodePath path, IEnumerable<ZnodePath> chroots, CancellationToken cancellationToken)
    {
        SortedSet<ZnodePath> roots = [];
        foreach (ZnodePath chroot in chroots)
            roots.UnionWith((await ConfigurationLocator.FindHistoriesAsync(client, chroot, cancellationToken)).Select(static entry => entry.Root));
        roots.RemoveWhere(root => path.IsAtOrBelow(root));
        return roots;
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

    public int Count(RolloutState state) => Instances.Count(instance => instance.State == state);
}
