using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Dashboard;

/// <summary>
/// Reads many znodes on a session that the application also uses. It limits the requests and bytes in flight, and treats a denied read
/// as missing information instead of an error.
/// </summary>
internal sealed class ZnodeReader(ICoordinationClient client, int maxReplySize)
{
    public const int BatchSize = 256;

    private const int BatchBytes = 1024 * 1024;
    private const int TypicalNameBytes = 64;
    private const int LongNameBytes = 1024;
    private const long SuspicionMilliseconds = 5 * 60 * 1000;

    /// <summary>Parents whose large child list closed the connection when it was read, each with the earliest time to retry.</summary>
    private readonly ConcurrentDictionary<ZnodePath, long> _suspects = new();

    public ICoordinationClient Client => client;

    /// <summary>Whether access to the znode's stat was denied.</summary>
    public static bool IsDenied(Znode znode) => znode.Stat == DeniedStat(znode.Path);

    /// <summary>Reads the metadata of up to <see cref="BatchSize"/> znodes. Those that do not exist are left out.</summary>
    public async Task<List<Znode>> StatAsync(IEnumerable<ZnodePath> paths, CancellationToken cancellationToken) =>
        [.. (await Task.WhenAll(paths.Select(path => StatAsync(path, cancellationToken)))).OfType<Znode>()];

    public async Task<Znode?> StatAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        try
        {
            return await client.ExistsAsync(path, cancellationToken) is { } stat ? new(path, ReadOnlyMemory<byte>.Empty, stat) : null;
        }
        catch (AccessDeniedException)
        {
            return new(path, ReadOnlyMemory<byte>.Empty, DeniedStat(path));
        }
    }

    /// <summary>Throws if the selected application's root is missing, which would otherwise look like an application without problems.</summary>
    public async Task RequireRootAsync(ZnodePath root, CancellationToken cancellationToken)
    {
        if (await StatAsync(root, cancellationToken) is null)
            throw new RequestRejectedException(status: 404, $"The application root {root} does not exist.");
    }

    /// <summary>Reads the znodes' data. Oversized and unreadable znodes are returned without data, and deleted ones are omitted.</summary>
    public async IAsyncEnumerable<Znode> WithDataAsync(
        IEnumerable<Znode> znodes, int maxBytes, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using IEnumerator<Znode> next = znodes.GetEnumerator();
        while (true)
        {
            List<Task<Znode?>> batch = [];
            for (int bytes = 0; bytes < BatchBytes && next.MoveNext();)
            {
                int length = next.Current.Stat.DataLength;
                bool isRead = length > 0 && length <= maxBytes;
                bytes += isRead ? length : 0;
                batch.Add(isRead ? GetAsync(next.Current, cancellationToken) : Task.FromResult<Znode?>(next.Current));
            }

            if (batch.Count == 0)
                yield break;
            foreach (Znode znode in (await Task.WhenAll(batch)).OfType<Znode>())
                yield return znode;
        }
    }

    /// <summary>
    /// Whether a znode's child list is likely to fit in one reply. An oversized reply would close the connection, which the application
    /// shares, and so suspend the application's locks.
    /// </summary>
    public bool CanList(ZnodePath path, int children) =>
        children <= maxReplySize / TypicalNameBytes && !(_suspects.TryGetValue(path, out long until) && Environment.TickCount64 < until);

    /// <returns>The names, or null if listing them is not permitted or not safe.</returns>
    public async Task<IReadOnlyList<string>?> ListAsync(ZnodePath path, int children, CancellationToken cancellationToken)
    {
        if (!CanList(path, children))
            return null;

        try
        {
            return (await client.GetChildrenAsync(path, cancellationToken)).Names;
        }
        catch (ZnodeNotFoundException)
        {
            return [];
        }
        catch (AccessDeniedException)
        {
            return null;
        }
        catch (CoordinationException) when (children > maxReplySize / LongNameBytes)
        {
            _suspects[path] = Environment.TickCount64 + SuspicionMilliseconds;
            throw;
        }
    }

    /// <summary>Stands for a stat that was denied. It is all zeros, except for the built-in znodes, whose real stat can be.</summary>
    private static ZnodeStat DeniedStat(ZnodePath path) =>
        path.Value is "/" or "/zookeeper/quota" or "/zookeeper/config" ? default(ZnodeStat) with { NumChildren = -1 } : default;

    private async Task<Znode?> GetAsync(Znode znode, CancellationToken cancellationToken)
    {
        try
        {
            return await client.TryGetAsync(znode.Path, cancellationToken);
        }
        catch (AccessDeniedException)
        {
            return znode;
        }
    }
}
