using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Contenders whose names have no UUID, as DistributedLock requires. DistributedLock deletes an empty parent on release, which lets names
/// repeat. So a name never identifies a znode: a marker in the data finds it after a lost reply, and a delete first checks that it is the
/// same znode.
/// </summary>
/// <param name="context">What recipes work with.</param>
internal sealed class BareContenders(RecipeContext context)
{
    private const int MostAttempts = 5;

    private static readonly CreateOptions Placeholder = new() { Kind = CreateKind.EphemeralSequential, SurviveLostReply = true };
    private static readonly DeleteOptions Guaranteed = new() { Guaranteed = true };

    /// <summary>Creates a contender. If this throws, no znode stays behind.</summary>
    /// <param name="path">The path without the number.</param>
    /// <param name="data">The data; ends with a mark that no other contender has.</param>
    /// <param name="options">The options of the create.</param>
    /// <param name="cancellationToken">Cancels.</param>
    /// <returns>The znode.</returns>
    public async Task<Znode> CreateAsync(ZnodePath path, ReadOnlyMemory<byte> data, CreateOptions options, CancellationToken cancellationToken)
    {
        await Departures.WaitAsync(context.Client, path.Parent, cancellationToken);
        bool mayExist = false;
        try
        {
            for (int attempt = 1; ; attempt++)
            {
                try
                {
                    if (mayExist && await FindAsync(path, data, cancellationToken) is { } found)
                    {
                        if (found.Stat.EphemeralOwner == context.Client.Session.Id)
                            return found;

                        // It belongs to a session that is dying; adopting it would mean to lose it soon.
                        _ = LeaveAsync(DeleteAsync(found.Path, found.Stat.Czxid));
                    }

                    bool mayExistAlready = mayExist;
                    try
                    {
                        mayExist = true;
                        return await context.Client.CreateAsync(path, data, options, cancellationToken);
                    }
                    catch (CoordinationException e) when (e is ConnectionUnavailableException || Patience.IsRefusal(e))
                    {
                        // It was never sent, or refused, and there is nothing to look for when the servers are back.
                        mayExist = mayExistAlready;
                        throw;
                    }
                    catch (ZnodeExistsException)
                    {
                        mayExist = mayExistAlready;
                        if (!await TrySkipNumberAsync(path.Parent, cancellationToken))
                            throw;
                    }
                }
                catch (OutcomeUnknownException) when (attempt < MostAttempts)
                {
                    // Looks for its znode before it creates again.
                }
            }
        }
        catch (Exception) when (mayExist)
        {
            _ = LeaveAsync(Departures.NoteAsync(context.Client, path.Parent, SweepAsync(path, data)));
            throw;
        }
    }

    /// <summary>Deletes a very znode, and goes on until it is known to be gone.</summary>
    /// <param name="path">Its path, which may be another one's by now.</param>
    /// <param name="czxid">The transaction that created it.</param>
    /// <returns>Fails when the servers take no writes for the time being; it goes on all the same.</returns>
    public Task DeleteAsync(ZnodePath path, long czxid) =>
        Departures.NoteAsync(context.Client, path.Parent, PersistAsync(() => DeleteOnceAsync(path, czxid)));

    /// <summary>
    /// Uses up the next sequence number. A nested lock can have the very name that the server would assign next, and a failed create does
    /// not advance the counter.
    /// </summary>
    /// <returns>False if the counter is exhausted.</returns>
    private async Task<bool> TrySkipNumberAsync(ZnodePath parent, CancellationToken cancellationToken)
    {
        const string BaseName = "skip-";
        Znode placeholder = await context.Client.CreateAsync(parent / BaseName, default, Placeholder, cancellationToken);
        _ = LeaveAsync(context.Client.DeleteAsync(placeholder.Path, expectedVersion: null, Guaranteed, CancellationToken.None).AsTask());
        return ContenderName.TryGetSequence(placeholder.Path.Name, BaseName, out int sequence) && sequence is >= 0 and < int.MaxValue;
    }

    private async Task DeleteOnceAsync(ZnodePath path, long czxid)
    {
        await context.Client.SyncAsync(path, CancellationToken.None);

        // Once the session has ended the name may be another one's: what was meant for this session must not go out on the next one.
        CancellationToken lost = context.Client.Session.Lost;
        if (await context.Client.ExistsAsync(path, CancellationToken.None) is { } stat && stat.Czxid == czxid)
            await context.Client.DeleteAsync(path, expectedVersion: null, options: null, lost);
    }

    /// <summary>Observes a background cleanup, so that its failure does not raise UnobservedTaskException.</summary>
    private static async Task LeaveAsync(Task cleanUp) => await cleanUp.ConfigureAwait(Patience.Unthrowing);

    private Task SweepAsync(ZnodePath path, ReadOnlyMemory<byte> data) => PersistAsync(async () =>
    {
        if (await FindAsync(path, data, CancellationToken.None) is { } left)
            await DeleteOnceAsync(left.Path, left.Stat.Czxid);
    });

    /// <summary>Finds a znode by the marker at the end of its data. A release request prepends its text, so the marker survives.</summary>
    private async Task<Znode?> FindAsync(ZnodePath path, ReadOnlyMemory<byte> data, CancellationToken cancellationToken)
    {
        // The child list is a local read of a server that may lag behind the one that took the create.
        await context.Client.SyncAsync(path.Parent, cancellationToken);
        foreach (string name in await context.Client.NamesAsync(path.Parent, cancellationToken))
        {
            if (name.StartsWith(path.Name, StringComparison.Ordinal)
                && await context.Client.TryGetAsync(path.Parent / name, cancellationToken) is { } znode
                && znode.Data.Span.EndsWith(data.Span))
            {
                return znode;
            }
        }

        return null;
    }

    /// <summary>
    /// Retries a step until it succeeds. If the servers reject writes, the caller stops waiting and the retries continue.
    /// </summary>
    private async Task PersistAsync(Func<Task> step, TimeSpan delay = default)
    {
        // DetachAsync waits for this, because the client could not delete the znode afterward.
        using IDisposable sessionKept = context.Client.HoldSession();
        await Task.Delay(delay, context.Time);
        while (true)
        {
            try
            {
                await step();
                return;
            }
            catch (Exception e) when (Patience.Passes(e) || e is OperationCanceledException)
            {
                await Task.Delay(Patience.RetryDelay, context.Time);
            }
            catch (Exception e) when (Patience.IsRefusal(e))
            {
                _ = LeaveAsync(PersistAsync(step, Patience.RefusalDelay));
                throw;
            }
        }
    }
}
