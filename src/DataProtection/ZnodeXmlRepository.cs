using System.Text;
using System.Xml.Linq;
using Coordination.Client;
using Coordination.Protocol;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.Extensions.Logging;

namespace Coordination.DataProtection;

/// <summary>
/// Stores each key and each revocation in its own znode, which is never changed. The interface is synchronous, and every thread of the pool
/// may be waiting for the keys, so the work runs on the caller's thread.
/// </summary>
/// <param name="client">The client.</param>
/// <param name="path">The parent of the znodes.</param>
/// <param name="logger">Receives the reason for a failed deletion.</param>
internal sealed partial class ZnodeXmlRepository(ICoordinationClient client, ZnodePath path, ILogger logger) : IDeletableXmlRepository
{
    private static readonly CreateOptions Parents = new() { CreateParents = true };

    public IReadOnlyCollection<XElement> GetAllElements() => [.. Wait(ReadAsync).Select(static stored => stored.Element)];

    public bool DeleteElements(Action<IReadOnlyCollection<IDeletableElement>> chooseElements)
    {
        ArgumentNullException.ThrowIfNull(chooseElements);
        StoredElement[] elements = Wait(ReadAsync);
        chooseElements(elements.AsReadOnly());

        // Stop at the first failure. Deleting the revocation of a key that remains would make that key valid again.
        return elements.Where(static stored => stored.DeletionOrder is not null)
            .OrderBy(static stored => stored.DeletionOrder)
            .All(stored => Wait(() => TryDeleteAsync(stored.Znode)));
    }

    public void StoreElement(XElement element, string friendlyName)
    {
        ArgumentNullException.ThrowIfNull(element);
        string name = string.IsNullOrEmpty(friendlyName) ? $"key-{Guid.NewGuid():D}" : Uri.EscapeDataString(friendlyName);
        byte[] data = Encoding.UTF8.GetBytes(element.ToString(SaveOptions.DisableFormatting));
        Wait(() => WriteAsync(path / name, data));
    }

    private static T Wait<T>(Func<Task<T>> work)
    {
        try
        {
            return CallingThread.Run(work);
        }
        catch (Exception e)
        {
            throw new IOException($"Cannot access the Data Protection keys: {e.Message}", e);
        }
    }

    [LoggerMessage(4000, LogLevel.Warning, "Cannot delete the Data Protection element {Path}. Skipping the remaining deletions.")]
    private static partial void LogDeletionFailed(ILogger logger, ZnodePath path, Exception exception);

    private async Task<StoredElement[]> ReadAsync()
    {
        try
        {
            // An instance that missed a key that another instance has just created would create a second one.
            await client.SyncAsync(path);
            while (true)
            {
                ZnodeChildren names = await client.GetChildrenAsync(path);
                IReadOnlyList<Znode?> znodes = await client.GetManyAsync([.. names.Names.Select(name => path / name)]);

                // ZooKeeper 3.5 has no atomic read. During a deletion, it could return a revoked key without its revocation.
                if (znodes.All(static znode => znode is not null))
                    return [.. znodes.Select(static znode => new StoredElement(znode!))];
            }
        }
        catch (ZnodeNotFoundException)
        {
            return [];
        }
    }

    private async Task<bool> TryDeleteAsync(Znode znode)
    {
        while (true)
        {
            try
            {
                // A znode that another instance has already deleted counts as a success.
                await client.DeleteAsync(znode.Path, znode.Stat.Version);
                return true;
            }
            catch (OutcomeUnknownException)
            {
                // The next attempt deletes the znode or finds it missing.
            }
            catch (CoordinationException e)
            {
                LogDeletionFailed(logger, znode.Path, e);
                return false;
            }
        }
    }

    private async Task<bool> WriteAsync(ZnodePath key, byte[] data)
    {
        while (true)
        {
            try
            {
                await client.CreateAsync(key, data, Parents);
                return true;
            }
            catch (OutcomeUnknownException)
            {
                // The next attempt creates the znode or finds that it exists.
            }
            catch (ZnodeExistsException)
            {
                return true;
            }
        }
    }

    private sealed class StoredElement(Znode znode) : IDeletableElement
    {
        public Znode Znode { get; } = znode;

        public XElement Element { get; } = XElement.Parse(Encoding.UTF8.GetString(znode.Data.Span));

        public int? DeletionOrder { get; set; }
    }
}
