using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Lists a queue of contenders and sends release requests, without joining the queue.</summary>
internal sealed class QueueInspector(ICoordinationClient client, ZnodePath path, QueueRules rules)
{
    /// <summary>Returns the contenders in queue order, without those that leave during the read.</summary>
    public async Task<IReadOnlyList<ContenderView>> InspectAsync(CancellationToken cancellationToken)
    {
        var reader = new ContenderReader(client, path, rules);
        QueueSnapshot listed = reader.Read(await client.NamesAsync(path, cancellationToken));
        Znode?[] znodes = await Task.WhenAll(listed.Names.Select(name => client.TryGetAsync(path / name, cancellationToken).AsTask()));
        Dictionary<string, Znode> contenders = znodes.OfType<Znode>()
            .Where(znode => reader.IsContender(znode.Path.Name, znode.Stat))
            .ToDictionary(static znode => znode.Path.Name, StringComparer.Ordinal);
        QueueSnapshot queue = reader.Read([.. contenders.Keys]);
        return [.. queue.InOrder().Select(entry =>
        {
            Znode znode = contenders[entry.Name];
            return new ContenderView(znode.Path, Encoding.UTF8.GetString(znode.Data.Span), znode.Stat, entry.Kind.Mode, queue.Holds(entry));
        })];
    }

    /// <summary>Asks the current holders to release by writing to their znodes, as Curator's <c>Revoker</c> does.</summary>
    /// <returns>Whether a request was sent to any holder.</returns>
    public async Task<bool> RequestReleaseAsync(CancellationToken cancellationToken)
    {
        var reader = new ContenderReader(client, path, rules);
        QueueSnapshot queue = await reader.ListAsync(cancellationToken);
        List<QueueEntry> holders = [.. queue.InOrder().Where(entry => queue.Holds(entry))];
        bool asked = await RequestReleasesAsync(holders, cancellationToken);
        if (!holders.Exists(static holder => holder.Kind.MayDowngrade))
            return asked;

        // A writer may have just downgraded to a reader and stopped watching its old znode. Its new znode has the same sequence number, so
        // list the queue again and send the request to that znode too.
        IEnumerable<QueueEntry> readers = reader.Read(await client.NamesAsync(path, cancellationToken)).InOrder()
            .Except(holders)
            .Where(entry => holders.Exists(holder => holder.Sequence == entry.Sequence));
        return await RequestReleasesAsync(readers, cancellationToken) || asked;
    }

    private async Task<bool> RequestReleasesAsync(IEnumerable<QueueEntry> holders, CancellationToken cancellationToken)
    {
        bool asked = false;
        foreach (QueueEntry holder in holders)
        {
            // Infer the naming scheme from the holder's znode name, because clients with different schemes can share a path.
            bool isUnprefixed = holder.Name.StartsWith(holder.Kind.BaseName, StringComparison.Ordinal);
            bool keepsData = isUnprefixed || await IsOfThisLibraryAsync(path / holder.Name, cancellationToken);
            asked |= await ReleaseRequest.SendAsync(client, path / holder.Name, keepsData, cancellationToken);
        }

        return asked;
    }

    private async Task<bool> IsOfThisLibraryAsync(ZnodePath holder, CancellationToken cancellationToken)
    {
        try
        {
            return await client.TryGetAsync(holder, cancellationToken) is { } znode && ReleaseRequest.IsOfThisLibrary(LockContender.Describe(znode));
        }
        catch (AccessDeniedException)
        {
            return false;
        }
    }
}
