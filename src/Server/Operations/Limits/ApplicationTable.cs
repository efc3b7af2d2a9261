using System.Text;
using System.Text.Json;
using Coordination.Protocol;
using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>The size of one subtree of an application: its root, or the znode of one of its services.</summary>
internal sealed class ApplicationUsage(string name, string root)
{
    public string Name => name;

    public string Root => root;

    public bool IsService => root.StartsWith(ApplicationTable.Services, StringComparison.Ordinal);

    public long Znodes { get; private set; }

    public long DataBytes { get; private set; }

    /// <summary>The subtree's part of <see cref="DataTree.MemoryBytes"/>, without the ACLs.</summary>
    public long MemoryBytes { get; private set; }

    /// <param name="emptyBytes">The memory of the added or deleted znode without its data.</param>
    public void Add(int znodes, long dataBytes, long emptyBytes)
    {
        Znodes += znodes;
        DataBytes += dataBytes;
        MemoryBytes += dataBytes + (znodes * emptyBytes);
    }
}

/// <summary>
/// Tracks the size of each application that <c>coordination app add</c> has registered. Metrics and default limits use it. A root is
/// walked once, and committed writes then keep its size current.
/// </summary>
/// <remarks>Until the first application is added, any client can write the registry. Records that the tool would not write are skipped.</remarks>
internal sealed class ApplicationTable
{
    /// <summary>The most records to read. It keeps the reply to <c>mntr</c> well below the 1 MiB that clients accept.</summary>
    public const int Capacity = 500;

    public const string Services = "/apps/:services/";

    private const int MaxSubtrees = 4 * Capacity;
    private const string Registry = "/apps/:registry";
    private const int MaxNameLength = 60;
    private const int MaxRootLength = 256;
    private const int MaxRecordBytes = 32 << 10;

    private readonly DataTree _tree;
    private List<ApplicationUsage> _all = [];
    private Dictionary<string, ApplicationUsage> _byRoot = new(StringComparer.Ordinal);
    private Dictionary<string, ApplicationUsage[]> _byName = new(StringComparer.Ordinal);
    private int _longestRoot;
    private bool _isOutdated;

    public ApplicationTable(DataTree tree)
    {
        _tree = tree;
        Load();
    }

    public bool IsEmpty => _all.Count == 0;

    public static bool IsInRegistry(string path) => IsAtOrUnder(path, Registry);

    /// <summary>Returns the subtrees. Changed records are read only now, so that a write to the registry does not pay for a walk.</summary>
    public IReadOnlyList<ApplicationUsage> Read()
    {
        if (_isOutdated)
            Load();
        return _all;
    }

    /// <summary>Returns the memory of the application with this root, including its services, or null if there is none.</summary>
    public long? BytesOf(string root)
    {
        Read();
        return _byRoot.TryGetValue(root, out ApplicationUsage? usage) ? Sum(_byName[usage.Name]) : null;
    }

    /// <summary>Returns the memory of the largest application, including its services.</summary>
    public long LargestBytes()
    {
        Read();
        long largest = 0;

        // A maximum does not depend on the order.
        foreach (ApplicationUsage[] subtrees in _byName.Values)
            largest = Math.Max(largest, Sum(subtrees));
        return largest;
    }

    /// <summary>Counts a committed write.</summary>
    /// <param name="znodes">1 for a create, -1 for a delete, and 0 for a change of data.</param>
    public void Changed(string path, int znodes, int dataBytes)
    {
        _isOutdated |= IsInRegistry(path);
        Find(path)?.Add(znodes, dataBytes, DataTree.MemoryOf(path, 0));
    }

    private static long Sum(ApplicationUsage[] subtrees)
    {
        long bytes = 0;
        foreach (ApplicationUsage subtree in subtrees)
            bytes += subtree.MemoryBytes;
        return bytes;
    }

    private static bool IsAtOrUnder(string path, string root) =>
        path.StartsWith(root, StringComparison.Ordinal) && (path.Length == root.Length || path[root.Length] == '/');

    private static string? NameOf(Znode record)
    {
        string? name = record.Name.Length <= MaxNameLength ? Encoding.UTF8.GetString(record.Name) : null;
        return name?.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.') == true ? name : null;
    }

    private static string[] SubtreesOf(Znode record)
    {
        if (record.Data.Length > MaxRecordBytes)
            return [];

        try
        {
            var json = JsonElement.Parse(record.Data.Span);
            List<string> paths = [json.GetProperty("root").GetString() ?? ""];
            if (json.TryGetProperty("services", out JsonElement services))
                paths.AddRange(services.EnumerateArray().Select(static service => Services + service.GetString()));
            return [.. paths.Where(static path => path.Length is > 1 and <= MaxRootLength && ZnodePath.Violation(path) is null)];
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or KeyNotFoundException)
        {
            return [];
        }
    }

    private IEnumerable<(string Name, string Root)> Registered()
    {
        Znode? next = _tree.Find(Registry)?.FirstChild;
        for (int read = 0; read < Capacity && next is { } record; read++, next = record.NextSibling)
        {
            if (NameOf(record) is not { } name)
                continue;
            foreach (string root in SubtreesOf(record))
                yield return (name, root);
        }
    }

    private ApplicationUsage? Find(ReadOnlySpan<char> path)
    {
        for (int end = 2; end <= Math.Min(path.Length, _longestRoot); end++)
        {
            bool endsName = end == path.Length || path[end] == '/';
            if (endsName && _byRoot.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(path[..end], out ApplicationUsage? usage))
                return usage;
        }

        return null;
    }

    private void Load()
    {
        List<ApplicationUsage> all = [];
        foreach ((string name, string root) in Registered().Take(MaxSubtrees))
        {
            // Without overlapping roots, no znode is walked or counted twice.
            if (!all.Exists(other => IsAtOrUnder(root, other.Root) || IsAtOrUnder(other.Root, root)))
                all.Add(_byRoot.TryGetValue(root, out ApplicationUsage? known) && known.Name == name ? known : Measure(name, root));
        }

        _all = all;
        _byRoot = all.ToDictionary(static usage => usage.Root, StringComparer.Ordinal);
        _byName = all.GroupBy(static usage => usage.Name, StringComparer.Ordinal)
            .ToDictionary(static group => group.Key, static group => group.ToArray(), StringComparer.Ordinal);
        _longestRoot = all.Select(static usage => usage.Root.Length).DefaultIfEmpty().Max();
        _isOutdated = false;
    }

    private ApplicationUsage Measure(string name, string root)
    {
        ApplicationUsage usage = new(name, root);
        long namelessBytes = DataTree.MemoryOf("", 0);
        foreach (Znode znode in _tree.Find(root) is { } top ? QuotaUsage.Descend(top) : [])
            usage.Add(1, znode.Data.Length, namelessBytes + znode.Name.Length);
        return usage;
    }
}
