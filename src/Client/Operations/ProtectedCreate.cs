using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// Creates a znode with a UUID in its name, so that it can be found after a lost reply. The format is Curator's:
/// <c>_c_&lt;uuid&gt;-&lt;name&gt;</c>.
/// </summary>
/// <param name="parents">Creates missing parents.</param>
/// <param name="deletes">Deletes a znode that a failed create may have left behind.</param>
/// <param name="retryLimit">The time after which a create is no longer retried.</param>
internal sealed class ProtectedCreate(ZnodeOperations operations, ParentCreator parents, GuaranteedDeletes deletes, TimeSpan retryLimit)
{
    /// <summary>The length of <c>_c_&lt;uuid&gt;-</c>.</summary>
    public const int PrefixLength = 3 + 36 + 1;

    private const int MaxAttempts = 32;

    private static readonly TimeSpan AfterThrottling = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Creates the znode with the UUID prefix added to its name. Cancellation ends the call immediately, and any znode that was created
    /// meanwhile is deleted in the background.
    /// </summary>
    public async ValueTask<Znode> RunAsync(ZnodePath path, byte[] data, CreateOptions options, CancellationToken cancellationToken)
    {
        ClientTime time = operations.Loop.Time;
        long began = time.Timeouts.GetTimestamp();
        ZnodePath named = WithUuid(path);
        bool mayExist = false;
        try
        {
            for (int attempt = 1; ; attempt++)
            {
                try
                {
                    if (mayExist && await FindAsync(path.Parent, PrefixOf(named), data, options, cancellationToken) is { } found)
                        return found;

                    bool mayExistAlready = mayExist;
                    CreateOutcome response;
                    try
                    {
                        mayExist = true;
                        SentCreate sent = operations.SendCreate(named, data, options, isRetry: attempt > 1, cancellationToken);
                        await sent.Listed;
                        Reply<Create2Response> answer = await sent.Response;
                        await (sent = sent.Relist(cancellationToken)).Listed;
                        response = sent.Finish(answer);
                    }
                    catch (ConnectionUnavailableException)
                    {
                        // This attempt was never sent, so it created nothing. Restore mayExist, to avoid needless searches during an
                        // outage.
                        mayExist = mayExistAlready;
                        throw;
                    }

                    (Reply<Create2Response> reply, ZnodeChildren? siblings) = response;
                    if (reply.Error == ErrorCode.Ok)
                        return new(operations.Paths.FromServer(reply.Body.Path), data, reply.Body.Stat) { Siblings = siblings };

                    // An error response proves that this attempt created nothing, and the search above ruled out earlier attempts.
                    mayExist = false;
                    if (reply.Error != ErrorCode.NoNode || !operations.CreatesParentOf(named, options) || attempt == MaxAttempts)
                        throw ServerErrors.OfCreate(reply.Error, options, named, operations.CreatesParentOf(named, options));
                    await parents.EnsureAsync(path.Parent, options, cancellationToken);
                }
                catch (Exception e) when (ServerErrors.IsTransient(e) && attempt < MaxAttempts && time.Timeouts.GetElapsedTime(began) < retryLimit)
                {
                    // The next attempt searches for the znode first. Delay only after throttling, because reconnecting already takes time.
                    if (e is CoordinationException { Code: ErrorCode.ThrottledOp })
                        await Task.Delay(AfterThrottling, time.Pauses, cancellationToken);
                }
            }
        }
        catch (Exception)
        {
            if (mayExist)
                deletes.Find(path.Parent, PrefixOf(named));
            throw;
        }
    }

    // A counter would be cheaper than a new UUID, but processes cloned from one snapshot would then delete each other's znodes.
    private static ZnodePath WithUuid(ZnodePath path)
    {
        if (path.IsRoot)
            throw new InvalidOperationException("The root path has no parent.");

        int name = path.Value.LastIndexOf('/') + 1;
        return new($"{path.Value.AsSpan(0, name)}_c_{NewUuid():D}-{path.Value.AsSpan(name)}");
    }

    /// <summary>Returns a random UUID of version 8. That tells this client's znodes from Curator's, which have version 4.</summary>
    private static Guid NewUuid()
    {
        Span<byte> bytes = stackalloc byte[16];
        _ = Guid.NewGuid().TryWriteBytes(bytes, bigEndian: true, out _);
        bytes[6] = (byte)(0x80 | (bytes[6] & 0x0f));
        return new(bytes, bigEndian: true);
    }

    private static string PrefixOf(ZnodePath named) => named.Name[..PrefixLength];

    private async ValueTask<Znode?> FindAsync(ZnodePath parent, string prefix, byte[] data, CreateOptions options, CancellationToken cancellationToken)
    {
        ZnodeChildren children;
        try
        {
            // Sync first, because the connected server may lag behind the one that received the create.
            await operations.SyncAsync(parent, cancellationToken);
            children = await operations.GetChildrenAsync(parent, cancellationToken);
        }
        catch (ZnodeNotFoundException)
        {
            return null;
        }

        foreach (string name in children.Names.Where(name => name.StartsWith(prefix, StringComparison.Ordinal)))
        {
            ZnodePath path = parent.Child(name);
            if (await operations.ExistsAsync(path, cancellationToken) is not { } stat)
                continue;
            if (options.Kind is not (CreateKind.Ephemeral or CreateKind.EphemeralSequential)
                || stat.EphemeralOwner == operations.Loop.Publisher.Session.Id)
            {
                return new(path, data, stat);
            }

            // The znode belongs to an earlier session and will be deleted with it, so it cannot be used.
            GuaranteedDeletes.Leave(deletes.StartAsync(path, null));
        }

        return null;
    }
}
