using System.Runtime.CompilerServices;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli;

internal sealed record WalkOptions
{
    public bool ReadData { get; init; }

    public bool ReadAcl { get; init; }

    /// <summary>The number of levels to read under the root, or null for all.</summary>
    public int? MaxDepth { get; init; }

    /// <summary>The most znodes to read. The root is always read.</summary>
    public int MaxZnodes { get; init; } = int.MaxValue;

    /// <summary>The longest child list to read, or null for any. A long list puts load on the server.</summary>
    public int? MaxChildren { get; init; }

    /// <summary>Whether a znode without read permission is returned as unreadable instead of failing the walk.</summary>
    public bool AllowUnreadable { get; init; }

    /// <summary>Applies <see cref="AllowUnreadable"/> only to the empty znodes that keep the ACLs of removed configuration keys.</summary>
    public bool AllowKeptAcls { get; init; }

    /// <summary>Chooses the znodes to leave out, with their descendants.</summary>
    public Func<ZnodePath, bool>? Skip { get; init; }
}

/// <summary>A znode found by a walk. The walk's root has depth 0. The data and ACL are empty unless the options request them.</summary>
internal sealed record WalkedZnode(ZnodePath Path, int Depth, ZnodeStat Stat, ReadOnlyMemory<byte> Data, IReadOnlyList<Acl> Acl)
{
    /// <summary>Whether the client may read the znode. If not, its stat, value and children are unknown.</summary>
    public bool IsReadable { get; init; } = true;

    /// <summary>Whether the walk reached <see cref="WalkOptions.MaxZnodes"/> at this znode's children, and so lists no more children.</summary>
    public bool ReachedLimit { get; init; }

    public bool IsEphemeral => Stat.EphemeralOwner != 0;
}

/// <summary>Reads a subtree with many requests in flight. The result is not a snapshot: the tree can change during the walk.</summary>
internal static class SubtreeWalker
{
    private const int Window = 128;

    /// <summary>Orders paths as a tree is printed: each znode is followed by its descendants.</summary>
    public static Comparer<ZnodePath> TreeOrder { get; } = Comparer<ZnodePath>.Create(static (left, right) =>
    {
        (string a, string b) = (left.Value, right.Value);
        int same = a.AsSpan().CommonPrefixLength(b);
        return same == a.Length || same == b.Length ? a.Length - b.Length : (a[same] == '/' ? 0 : a[same]) - (b[same] == '/' ? 0 : b[same]);
    });

    /// <summary>Returns the root and its descendants level by level, so a parent precedes its children.</summary>
    /// <exception cref="ZnodeNotFoundException">The root does not exist.</exception>
    public static async IAsyncEnumerable<WalkedZnode> WalkAsync(
        ICoordinationClient client, ZnodePath root, WalkOptions options, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        Queue<(ZnodePath Path, int Depth)> waiting = new([(root, 0)]);
        Queue<Task<(WalkedZnode? Znode, IReadOnlyList<string> Children)>> inFlight = new();
        int remaining = Math.Max(0, options.MaxZnodes - 1);
        while (waiting.Count + inFlight.Count > 0)
        {
            while (inFlight.Count < Window && waiting.TryDequeue(out (ZnodePath Path, int Depth) next))
                inFlight.Enqueue(ReadAsync(client, next.Path, next.Depth, options, cancellationToken));

            (WalkedZnode? znode, IReadOnlyList<string> children) = await inFlight.Dequeue();
            if (znode is null)
                continue;

            ZnodePath[] wanted =
                [.. children.Order(StringComparer.Ordinal).Select(znode.Path.Child).Where(child => options.Skip?.Invoke(child) != true)];
            foreach (ZnodePath child in wanted.Take(remaining))
                waiting.Enqueue((child, znode.Depth + 1));

            yield return wanted.Length > remaining ? znode with { ReachedLimit = true } : znode;
            if (wanted.Length > remaining)
                options = options with { MaxDepth = 0 };
            remaining = Math.Max(0, remaining - wanted.Length);
        }
    }

    /// <summary>Returns the whole subtree in <see cref="TreeOrder"/>, and shows progress while it reads.</summary>
    public static async Task<List<WalkedZnode>> ReadAllAsync(
        ICoordinationClient client, ZnodePath root, WalkOptions options, Output output, CancellationToken cancellationToken)
    {
        List<WalkedZnode> all = [];
        using ProgressLine progress = output.Progress("Reading");
        await foreach (WalkedZnode znode in WalkAsync(client, root, options, cancellationToken))
        {
            all.Add(znode);
            progress.Advance();
        }

        all.Sort(static (left, right) => TreeOrder.Compare(left.Path, right.Path));
        return all;
    }

    /// <summary>Runs a request for each item, many at a time, and returns the results in the order of the items.</summary>
    public static async IAsyncEnumerable<TResult> PipelineAsync<TItem, TResult>(IEnumerable<TItem> items, Func<TItem, Task<TResult>> request)
    {
        Queue<Task<TResult>> inFlight = new();
        foreach (TItem item in items)
        {
            inFlight.Enqueue(request(item));
            if (inFlight.Count == Window)
                yield return await inFlight.Dequeue();
        }

        while (inFlight.Count > 0)
            yield return await inFlight.Dequeue();
    }

    private static async Task<(WalkedZnode?, IReadOnlyList<string>)> ReadAsync(
        ICoordinationClient client, ZnodePath path, int depth, WalkOptions options, CancellationToken cancellationToken)
    {
        try
        {
            bool descends = depth < (options.MaxDepth ?? int.MaxValue);
            Znode? read = options.ReadData || !descends || options.MaxChildren is not null
                ? await ReadOneAsync(client, path, options.ReadData, cancellationToken) ?? throw new ZnodeNotFoundException(path)
                : null;
            bool isCrowded = read?.Stat.NumChildren > options.MaxChildren;
            ZnodeChildren? children = read is null || (descends && !isCrowded && read.Stat.NumChildren > 0)
                ? await client.GetChildrenAsync(path, cancellationToken)
                : null;
            IReadOnlyList<Acl> acl = options.ReadAcl ? (await client.GetAclAsync(path, cancellationToken)).Entries : [];
            return (new(path, depth, read?.Stat ?? children!.Stat, read?.Data ?? default, acl), children?.Names ?? []);
        }
        catch (ZnodeNotFoundException) when (depth > 0)
        {
            return (null, []);
        }
        catch (AccessDeniedException) when (options.AllowUnreadable || (options.AllowKeptAcls && depth > 0 && KeptAclPaths.Contains(path)))
        {
            return (new(path, depth, default, default, []) { IsReadable = false }, []);
        }
    }

    private static async Task<Znode?> ReadOneAsync(
        ICoordinationClient client, ZnodePath path, bool withData, CancellationToken cancellationToken) =>
        withData ? await client.TryGetAsync(path, cancellationToken)
        : await client.ExistsAsync(path, cancellationToken) is { } stat ? new(path, default, stat)
        : null;
}
