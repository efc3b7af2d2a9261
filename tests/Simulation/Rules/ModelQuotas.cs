using System.Globalization;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Operations;

namespace Coordination.Simulation.Rules;

/// <summary>
/// Models the quotas of top-level subtrees: their usage, the data of their usage znodes, and which writes may be rejected. A leader checks
/// a quota against its applied tree, which may lag the write by several transactions.
/// </summary>
internal sealed class ModelQuotas(ModelTree tree, Probes probes)
{
    public const string Root = "/zookeeper/quota";

    private const string UsageName = "/zookeeper_stats";

    private readonly Dictionary<string, (int Count, long Bytes)> _subtrees = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _followed = new(StringComparer.Ordinal);
    private readonly Dictionary<long, long> _checkedAt = [];
    private readonly List<(int Part, string Path, int Count, int Bytes)> _writes = [];
    private Dictionary<string, (int Count, long Bytes)>? _beforeMulti;
    private long _from;
    private int _refused;

    public static string LimitsOf(string subtree) => $"{Root}{subtree}/zookeeper_limits";

    public static string UsageOf(string subtree) => Root + subtree + UsageName;

    /// <summary>Formats the data of a quota limits znode.</summary>
    public static byte[] ToText(int count, int bytes) =>
        Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"count=-1,bytes=-1=;byteHardLimit={bytes};countHardLimit={count}"));

    /// <summary>Records the oldest tree state against which the leader may have checked a proposal's quota.</summary>
    public void RecordCheck(long zxid, long at) => _checkedAt[zxid] = at;

    /// <summary>Adds a znode to its subtree's quota usage if <paramref name="sign"/> is 1, or subtracts it if the sign is -1.</summary>
    public void Count(string path, ModelNode state, int sign)
    {
        if (!state.Exists)
            return;
        if (!path.StartsWith(Root, StringComparison.Ordinal))
        {
            string subtree = SubtreeOf(path);
            (int count, long bytes) = _subtrees.GetValueOrDefault(subtree);
            _subtrees[subtree] = (count + sign, bytes + (sign * (state.Data?.Length ?? 0)));
        }
        else if (path.EndsWith(UsageName, StringComparison.Ordinal))
        {
            string subtree = path[Root.Length..^UsageName.Length];
            if (sign > 0)
                _followed.Add(subtree);
            else
                _followed.Remove(subtree);
        }
    }

    /// <summary>Prepares to apply a request, and records which operation the leader rejected for exceeding a quota.</summary>
    public void Begin(long zxid, TransactionRecord record)
    {
        _checkedAt.Remove(zxid, out _from);
        IReadOnlyList<TransactionRecord> parts = record is MultiTransaction multi ? multi.Records : [record];
        _refused = parts.ToList().FindIndex(static part => part is ErrorTransaction { Code: ErrorCode.QuotaExceeded });
    }

    /// <summary>Postpones the checks of the next writes until <see cref="EndMulti"/>.</summary>
    public void BeginMulti() => _beforeMulti = new(_subtrees, StringComparer.Ordinal);

    /// <summary>Whether a write is rejected at once. One that frees space never is.</summary>
    public bool Refuses(int part, string path, int count, int bytes)
    {
        if (_beforeMulti is null)
            return Exceeds(part, path, count, Math.Max(0, bytes));
        _writes.Add((part, path, count, bytes));
        return false;
    }

    /// <summary>Returns the first operation that a quota rejects, or -1. A valid multi passes a limit whose usage it does not raise.</summary>
    public int EndMulti(bool hasFailed)
    {
        int refused = -1;
        foreach ((int part, string path, int count, int bytes) in _writes)
        {
            (int Count, long Bytes) before = _beforeMulti!.GetValueOrDefault(SubtreeOf(path)), after = _subtrees.GetValueOrDefault(SubtreeOf(path));
            if (refused < 0 && Exceeds(part, path, hasFailed || after.Count > before.Count ? count : 0, hasFailed || after.Bytes > before.Bytes ? bytes : 0))
                refused = part;
        }

        _writes.Clear();
        _beforeMulti = null;
        return refused;
    }

    /// <summary>
    /// Whether a write that adds znodes and bytes exceeds a quota. If the result depends on which tree state the leader saw, the model
    /// accepts the leader's decision.
    /// </summary>
    private bool Exceeds(int part, string path, int count, int bytes)
    {
        if (path.StartsWith(Root, StringComparison.Ordinal))
            return false;

        string subtree = SubtreeOf(path);
        ModelHistory limits = tree.History(LimitsOf(subtree));
        ModelHistory usage = tree.History(UsageOf(subtree));
        bool mayPass = false;
        bool mayFail = false;
        foreach (long zxid in limits.ChangesAfter(_from).Concat(usage.ChangesAfter(_from)).Prepend(_from))
        {
            bool fits = Fits(limits.At(zxid), usage.At(zxid), count, bytes);
            mayPass |= fits;
            mayFail |= !fits;
        }

        // Idle containers give way to a new znode.
        if (!mayPass && count > 0 && IdleZnodesAtMost(subtree) is > 0 and int idle)
        {
            mayPass = limits.ChangesAfter(_from).Concat(usage.ChangesAfter(_from)).Prepend(_from)
                .Any(zxid => Fits(limits.At(zxid), usage.At(zxid), count - idle, bytes));
        }

        if (!mayFail || (mayPass && _refused != part))
            return false;
        probes.Hit("quota-refuses");
        return true;
    }

    /// <summary>Counts each state of a used container that the leader may have seen, with the ancestors that could go with it.</summary>
    private int IdleZnodesAtMost(string subtree) => tree.Paths.Where(path => SubtreeOf(path) == subtree).ToArray().Sum(path =>
    {
        ModelHistory history = tree.History(path);
        return path.Count('/') * history.ChangesAfter(_from).Prepend(_from).Count(zxid => history.At(zxid) is { MayExpire: true, Creations: > 0, Children: [] });
    });

    /// <summary>Updates the usage znodes after a transaction.</summary>
    public void Follow(long zxid)
    {
        foreach (string subtree in _followed.ToArray())
        {
            (int count, long bytes) = _subtrees.GetValueOrDefault(subtree);
            byte[] text = Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"count={count},bytes={bytes}"));
            string path = UsageOf(subtree);
            if (!text.AsSpan().SequenceEqual(tree.History(path).Present.Data))
                tree.Overwrite(zxid, path, text);
        }
    }

    private static string SubtreeOf(string path) => path.IndexOf('/', 1) is > 0 and var end ? path[..end] : path;

    private static bool Fits(ModelNode limits, ModelNode usage, int count, int bytes)
    {
        if (!limits.Exists || !usage.Exists)
            return true;
        long[] max = Read(limits);
        long[] used = Read(usage);
        return (count == 0 || used[0] + count <= max[^1]) && (bytes == 0 || used[1] + bytes <= max[^2]);
    }

    /// <summary>Returns the numbers in a quota znode's data, in order of appearance.</summary>
    private static long[] Read(ModelNode node)
    {
        string[] pairs = Encoding.ASCII.GetString(node.Data!).Split(',', ';');
        return Array.ConvertAll(pairs, static pair => long.Parse(pair.TrimEnd('=').Split('=')[^1], CultureInfo.InvariantCulture));
    }
}
