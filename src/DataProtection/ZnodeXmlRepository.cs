using System.Text;
using System.Xml.Linq;
using Coordination.Client;
using Coordination.Protocol;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.Extensions.Logging;

namespace Coordination.DataProtection;

/// <summary>
/// Stores each key and each revocation in its own znode, which is never changed. The work runs on the caller's thread, because the
/// interface is synchronous and every thread-pool thread may be blocked waiting for the keys.
/// </summary>
/// <param name="path">The parent of the znodes.</param>
internal sealed partial class ZnodeXmlRepository(ICoordinationClient client, ZnodePath path, KeyAccessGuard access, TimeProvider time, ILogger logger)
    : IDeletableXmlRepository
{
    private static readonly TimeSpan RevisionTimeout = TimeSpan.FromSeconds(5);

    public KeyAccessGuard Access => access;

    /// <summary>Whether a request can be sent without waiting for a connection.</summary>
    public bool IsConnected => string.IsNullOrEmpty(client.ConnectionProblem);

    /// <summary>Returns a number that changes whenever a key or a revocation is stored or deleted.</summary>
    public long GetRevision() => Wait(async () =>
    {
        using var timeout = new CancellationTokenSource(RevisionTimeout, time);
        await client.SyncAsync(path, timeout.Token);
        return (await client.ExistsAsync(path, timeout.Token))?.Pzxid ?? 0;
    });

    public IReadOnlyCollection<XElement> GetAllElements() => [.. Wait(ReadAsync).Select(static stored => stored.Element)];

    public bool DeleteElements(Action<IReadOnlyCollection<IDeletableElement>> chooseElements)
    {
        ArgumentNullException.ThrowIfNull(chooseElements);
        StoredElement[] elements = Wait(ReadAsync);
        chooseElements(elements.AsReadOnly());

        // Stop at the first failure. If a key cannot be deleted, deleting its revocation would make the key valid again.
        return elements.Where(static stored => stored.DeletionOrder is not null)
            .OrderBy(static stored => stored.DeletionOrder)
            .All(stored => Wait(() => TryDeleteAsync(stored.Znode)));
    }

    public void StoreElement(XElement element, string friendlyName)
    {
        ArgumentNullException.ThrowIfNull(element);
        string name = string.IsNullOrEmpty(friendlyName) ? $"key-{Guid.NewGuid():D}" : Uri.EscapeDataString(friendlyName);
        byte[] data = Encoding.UTF8.GetBytes(element.ToString(SaveOptions.DisableFormatting));
        Wait(() => WriteAsync(name, data, KeyIdOf(element)));
    }

    private static Guid? KeyIdOf(XElement element) =>
        element.Name.LocalName is "key" && Guid.TryParse(element.Attribute("id")?.Value, out Guid id) ? id : null;

    private static T Wait<T>(Func<Task<T>> work)
    {
        try
        {
            return CallingThread.Run(work);
        }
        catch (Exception e)
        {
            throw new IOException(OneLine($"Cannot access the Data Protection keys: {e.Message}"), e);
        }
    }

    [LoggerMessage(4000, LogLevel.Warning, "Cannot delete the Data Protection element {Path}. Skipping the remaining deletions.")]
    private static partial void LogDeletionFailed(ILogger logger, ZnodePath path, Exception exception);

    private async Task<StoredElement[]> ReadAsync()
    {
        await access.CheckAsync();
        try
        {
            // Sync first. Otherwise this instance could miss a key that another instance has just created, and create a second key.
            await client.SyncAsync(path);
            while (true)
            {
                ZnodeChildren names = await client.GetChildrenAsync(path);
                IReadOnlyList<Znode?> znodes = await client.GetManyAsync([.. names.Names.Select(name => path / name)]);

                // ZooKeeper 3.5 has no atomic read, so read again if a znode was deleted meanwhile. The result could otherwise contain a
                // revoked key without its revocation.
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

    /// <summary>Stores an XML element in a znode. If a different element already has the name, appends -2, -3 and so on.</summary>
    private async Task<bool> WriteAsync(string name, byte[] data, Guid? keyId)
    {
        var options = new CreateOptions { CreateParents = true, Acl = await access.ChooseAclAsync() };
        int number = 1;
        while (true)
        {
            ZnodePath key = path / (number == 1 ? name : Invariant($"{name}-{number}"));
            try
            {
                await client.CreateAsync(key, data, options);
                return true;
            }
            catch (OutcomeUnknownException)
            {
                // The next attempt creates the znode or finds that it exists.
            }
            catch (ZnodeExistsException)
            {
                if (await client.TryGetAsync(key) is not { } existing)
                    continue;

                // Do not store a second key with the same ID, because ASP.NET Core would then load no keys at all.
                if (existing.Data.Span.SequenceEqual(data) || (keyId is not null && keyId == KeyIdOf(new StoredElement(existing).Element)))
                    return true;
                number++;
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
