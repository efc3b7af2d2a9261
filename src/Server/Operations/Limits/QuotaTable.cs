using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>One subtree with a quota.</summary>
internal sealed class Quota(string path)
{
    /// <summary>The root of the subtree.</summary>
    public string Path { get; } = path;

    /// <summary>The znode that holds the limits.</summary>
    public string LimitsPath { get; } = QuotaTable.LimitsOf(path);

    /// <summary>The znode that holds the usage.</summary>
    public string UsagePath { get; } = QuotaTable.UsageOf(path);

    /// <summary>The transaction time at which the quota was last reported as exceeded.</summary>
    public long? ReportedAt { get; set; }

    /// <summary>The number of writes that this server has rejected because of the quota.</summary>
    public long Rejected { get; set; }

    /// <summary>The result of <see cref="IdleParents.Reclaim"/> until a commit may change it, so that rejected creates do not repeat the search.</summary>
    public int? IdleZnodes { get; set; }
}

/// <summary>
/// Tracks a tree's quotas and updates their usage. Creating <c>/zookeeper/quota/PATH/zookeeper_limits</c> puts a quota on PATH, and its
/// sibling <c>zookeeper_stats</c> holds the usage. Only the nearest quota above a znode applies. Only committed transactions change the
/// table, so it is identical on every replica. A usage update changes no version or timestamp and fires no watch.
/// </summary>
internal sealed class QuotaTable
{
    private const string Root = "/zookeeper/quota";
    private const string Below = Root + "/";
    private const string LimitsName = "/zookeeper_limits";
    private const string UsageName = "/zookeeper_stats";

    private readonly DataTree _tree;
    private readonly Dictionary<string, Quota> _quotas = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Quota>.AlternateLookup<ReadOnlySpan<char>> _byText;
    private readonly HashSet<string> _uncounted = new(StringComparer.Ordinal);
    private bool _isGathering;
    private long _walked;

    /// <summary>Finds the quotas of a tree and recounts their usage, as Apache does after it loads a snapshot.</summary>
    public QuotaTable(DataTree tree)
    {
        _tree = tree;
        Applications = new(tree);
        _byText = _quotas.GetAlternateLookup<ReadOnlySpan<char>>();
        if (tree.Find(Root) is { } root)
        {
            foreach (Znode znode in QuotaUsage.Descend(root))
            {
                string path = znode.Path;
                if (path.EndsWith(LimitsName, StringComparison.Ordinal) && LimitedBy(path, LimitsName) is { } limited)
                    _quotas.Add(limited, new Quota(limited));
            }
        }

        if (_quotas.Count > 0)
            CountTogether(_quotas.Keys);
    }

    /// <summary>
    /// The number of znodes visited while recounting quota usage. The caller uses it to limit the work in one event loop iteration, and
    /// resets it.
    /// </summary>
    public long Walked
    {
        get => _walked;
        set => _walked = value;
    }

    /// <summary>The sizes of the applications, whether they have a quota or not.</summary>
    public ApplicationTable Applications { get; }

    public bool IsEmpty => _quotas.Count == 0;

    public IEnumerable<Quota> All => _quotas.Values;

    public static string LimitsOf(string path) => Root + path + LimitsName;

    public static string UsageOf(string path) => Root + path + UsageName;

    /// <summary>Returns the quota that applies to a path: its own, or that of its nearest ancestor with a quota.</summary>
    public Quota? Find(ReadOnlySpan<char> path)
    {
        if (_quotas.Count == 0)
            return null;

        // Walk down from /zookeeper/quota one name at a time. Walking up the path would hash the full path of every ancestor, which is slow
        // for a deep path.
        int nearest = 0;
        Znode? place = _tree.Find(Root);
        for (int end = 0; end < path.Length && place is { } here;)
        {
            int start = end + 1;
            int length = path[start..].IndexOf('/');
            end = length < 0 ? path.Length : start + length;
            place = _tree.FindChild(here, path[start..end]);
            if (place is { } below && _tree.FindChild(below, LimitsName.AsSpan(1)) is not null)
                nearest = end;
        }

        return nearest > 0 && _byText.TryGetValue(path[..nearest], out Quota? quota) ? quota : null;
    }

    /// <summary>
    /// Defers recounts of quota usage until the multi ends, so that each znode is visited only once. Creating a <c>zookeeper_stats</c>
    /// znode recounts its whole subtree. One multi can trigger many such recounts, and the server is blocked while they run.
    /// </summary>
    public void BeginMulti() => _isGathering = true;

    /// <summary>Runs the recounts that were deferred since <see cref="BeginMulti"/>, visiting each znode once.</summary>
    public void EndMulti()
    {
        _isGathering = false;
        if (_uncounted.Count == 0)
            return;

        CountTogether(_uncounted);
        _uncounted.Clear();
    }

    public void Created(string path, int length)
    {
        Applications.Changed(path, 1, length);
        if (path.StartsWith(Below, StringComparison.Ordinal))
        {
            if (LimitedBy(path, LimitsName) is { } limited)
                _quotas.TryAdd(limited, new Quota(limited));
            else if (LimitedBy(path, UsageName) is { } counted)
                Count(counted);
        }

        if (_quotas.Count > 0)
            Change(path, length, 1);
    }

    public void Deleted(string path, int length, Znode parent)
    {
        Applications.Changed(path, -1, -length);
        if (_quotas.Count == 0)
            return;

        if (path.StartsWith(Below, StringComparison.Ordinal) && LimitedBy(path, LimitsName) is { } limited)
            _quotas.Remove(limited);
        bool leavesIdleParent = parent is { ChildCount: 0, Stat.EphemeralOwner: ZnodeOwner.Container };
        Change(path, -length, -1, leavesIdleParent);
    }

    /// <summary>Updates the usage after a znode's data is replaced.</summary>
    /// <param name="difference">The change in data length, in bytes.</param>
    public void DataSet(string path, int difference)
    {
        Applications.Changed(path, 0, difference);

        // If a multi creates a zookeeper_stats znode and then sets its data, that data must win. Cancel the recount that was deferred to
        // the end of the multi, which would overwrite the data.
        if (_uncounted.Count > 0 && path.StartsWith(Below, StringComparison.Ordinal) && LimitedBy(path, UsageName) is { } counted)
            _uncounted.Remove(counted);
        if (_quotas.Count > 0)
            Change(path, difference, 0);
    }

    /// <summary>Returns the subtree that a limits or stats znode applies to, or null. The root cannot have a quota.</summary>
    private static string? LimitedBy(string path, string name) =>
        path.EndsWith(name, StringComparison.Ordinal) && path.Length > Root.Length + name.Length ? path[Root.Length..^name.Length] : null;

    private void Change(string path, long bytes, int count, bool leavesIdleParent = false)
    {
        if (Find(path) is not { } quota || _tree.Find(quota.UsagePath) is not { } znode)
            return;

        if (leavesIdleParent || quota.IdleZnodes > 0)
            quota.IdleZnodes = null;
        QuotaText usage = QuotaText.Read(znode.Data.Span);
        usage.Bytes = unchecked(usage.Bytes + bytes);
        usage.Count = unchecked(usage.Count + count);
        _tree.Overwrite(znode, usage.ToBytes());
    }

    private void Count(string path)
    {
        if (_isGathering)
        {
            _uncounted.Add(path);
            return;
        }

        QuotaUsage usage = _tree.Find(path) is { } top ? QuotaUsage.Measure(top, known: null, ref _walked) : default;
        Write(path, usage);
    }

    /// <summary>Recounts the usage of several subtrees, innermost first, so that enclosing subtrees reuse the inner totals.</summary>
    private void CountTogether(IEnumerable<string> subtrees)
    {
        string[] paths = [.. subtrees];
        Array.Sort(paths, static (left, right) => right.Length != left.Length
            ? right.Length.CompareTo(left.Length)
            : string.CompareOrdinal(left, right));

        Dictionary<Znode, QuotaUsage> known = [];
        foreach (string path in paths)
        {
            QuotaUsage usage = default;
            if (_tree.Find(path) is { } top)
                known[top] = usage = QuotaUsage.Measure(top, known, ref _walked);
            Write(path, usage);
        }
    }

    private void Write(string path, QuotaUsage usage)
    {
        if (_tree.Find(UsageOf(path)) is { } znode)
            _tree.Overwrite(znode, new QuotaText { Count = usage.Count, Bytes = usage.Bytes }.ToBytes());
    }
}
