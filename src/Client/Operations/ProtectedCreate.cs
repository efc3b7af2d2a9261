using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// Creates a znode with a UUID in its name, so that it can be found after a lost reply. The format is Curator's:
/// <c>_c_&lt;uuid&gt;-&lt;name&gt;</c>.
/// </summary>
/// <param name="operations">The operations.</param>
/// <param name="parents">Creates missing parents.</param>
/// <param name="deletes">Removes what may be left behind.</param>
/// <param name="patience">After how long a create is not tried again.</param>
internal sealed class ProtectedCreate(ZnodeOperations operations, ParentCreator parents, GuaranteedDeletes deletes, TimeSpan patience)
{
    /// <summary>Characters of <c>_c_&lt;uuid&gt;-</c>.</summary>
    public const int PrefixLength = 3 + 36 + 1;

    private const int MostAttempts = 32;

    private static readonly TimeSpan AfterThrottling = TimeSpan.FromMilliseconds(100);

    /// <summary>Creates.</summary>
    /// <param name="path">The path without the prefix.</param>
    /// <param name="data">The data.</param>
    /// <param name="options">The options.</param>
    /// <param name="cancellationToken">Gives up at once; what was created meanwhile is removed in the background.</param>
    /// <returns>The znode.</returns>
    public async ValueTask<Znode> RunAsync(ZnodePath path, byte[] data, CreateOptions options, CancellationToken cancellationToken)
    {
        ClientTime time = operations.Loop.Time;
        long began = time.Timeouts.GetTimestamp();

        // From the system each time, though that is a call: processes started from one snapshot would count on alike, and delete each other's znodes.
        string prefix = $"_c_{Guid.NewGuid():D}-";
        ZnodePath parent = path.Parent;
        ZnodePath named = parent.Child(prefix + path.Name);
        bool mayExist = false;
        try
        {
            for (int attempt = 1; ; attempt++)
            {
                try
                {
                    if (mayExist && await FindAsync(parent, prefix, data, options, cancellationToken) is { } found)
                        return found;

                    bool mayExistAlready = mayExist;
                    CreateAnswer answer;
                    try
                    {
                        mayExist = true;
                        answer = await operations.CreateOnceAsync(named, data, options, isRetry: attempt > 1, cancellationToken);
                    }
                    catch (ConnectionUnavailableException)
                    {
                        // The request was never sent. A caller that retries through an outage would otherwise start a cleanup search each
                        // time.
                        mayExist = mayExistAlready;
                        throw;
                    }

                    (Reply<Create2Response> reply, ZnodeChildren? siblings) = answer;
                    if (reply.Error == ErrorCode.Ok)
                        return new(operations.Paths.FromServer(reply.Body.Path), data, reply.Body.Stat) { Siblings = siblings };

                    // An answer says that this attempt made nothing; an earlier one was looked for above.
                    mayExist = false;
                    if (reply.Error != ErrorCode.NoNode || !operations.CreatesParentOf(named, options) || attempt == MostAttempts)
                        throw Refusal.OfCreate(reply.Error, options, named, operations.CreatesParentOf(named, options));
                    await parents.EnsureAsync(parent, options, cancellationToken);
                }
                catch (Exception e) when (Refusal.IsTransient(e) && attempt < MostAttempts && time.Timeouts.GetElapsedTime(began) < patience)
                {
                    // Looks for its znode before it creates again. A broken connection makes a pause by itself, a busy server does not.
                    if (e is CoordinationException { Code: ErrorCode.ThrottledOp })
                        await Task.Delay(AfterThrottling, time.Pauses, cancellationToken);
                }
            }
        }
        catch (Exception)
        {
            if (mayExist)
                deletes.Find(parent, prefix);
            throw;
        }
    }

    private async ValueTask<Znode?> FindAsync(ZnodePath parent, string prefix, byte[] data, CreateOptions options, CancellationToken cancellationToken)
    {
        ZnodeChildren children;
        try
        {
            // The child list is a local read of a server that may lag behind the one that took the create.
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

            // It belongs to a session that is dying; adopting it would mean to lose it soon.
            GuaranteedDeletes.Leave(deletes.StartAsync(path, null));
        }

        return null;
    }
}
