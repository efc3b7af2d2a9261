using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Creates and deletes contenders whose names have no UUID, as the DistributedLock.ZooKeeper package requires. That package deletes an
/// empty parent on release, so names can repeat and do not identify a znode. A marker in the data identifies the znode after a lost reply,
/// and a delete checks the czxid first.
/// </summary>
internal sealed class UnprefixedContenders(RecipeContext context)
{
    private const int MaxAttempts = 5;

    private static readonly CreateOptions Placeholder = new() { Kind = CreateKind.EphemeralSequential, SurviveLostReply = true };
    private static readonly DeleteOptions Guaranteed = new() { Guaranteed = true };

    /// <summary>
    /// Creates a contender. The path excludes the sequence number, and the data must end with a unique marker. If this throws, any znode
    /// that it created is deleted in the background.
    /// </summary>
    public async Task<Znode> CreateAsync(ZnodePath path, ReadOnlyMemory<byte> data, CreateOptions options, CancellationToken cancellationToken)
    {
        await PendingRemovals.WaitAsync(context.Client, path.Parent, cancellationToken);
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

                        // The znode belongs to an earlier session and will be deleted with it, so it cannot be used.
                        _ = LeaveAsync(DeleteAsync(found.Path, found.Stat.Czxid));
                    }

                    bool mayExistAlready = mayExist;
                    try
                    {
                        mayExist = true;
                        return await context.Client.CreateAsync(path, data, options, cancellationToken);
                    }
                    catch (Exception e) when (RetryRules.IsUnavailable(e) || RetryRules.IsWriteRejection(e))
                    {
                        // The create was rejected or never sent, so this attempt left no znode to search for.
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
                catch (OutcomeUnknownException) when (attempt < MaxAttempts)
                {
                    // The next attempt searches for the znode before it repeats the create.
                }
            }
        }
        catch (Exception) when (mayExist)
        {
            _ = LeaveAsync(PendingRemovals.NoteAsync(context.Client, path.Parent, SweepAsync(path, data)));
            throw;
        }
    }

    /// <summary>
    /// Deletes the znode at a path only if it has the given czxid, because the path may have been reused. Retries until it is deleted. If
    /// the servers reject writes, the task fails and the retries continue in the background.
    /// </summary>
    public Task DeleteAsync(ZnodePath path, long czxid) =>
        PendingRemovals.NoteAsync(context.Client, path.Parent, PersistAsync(path, () => DeleteOnceAsync(path, czxid)));

    /// <summary>
    /// Advances the parent's sequence counter by creating and deleting a placeholder. Without this, a create would keep failing if a child,
    /// such as another lock's path, already has the next name, because a failed create does not advance the counter.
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

        // The path can be reused after this session ends, so the delete must not be sent in a later session.
        CancellationToken lost = context.Client.Session.Lost;
        if (await context.Client.ExistsAsync(path, CancellationToken.None) is { } stat && stat.Czxid == czxid)
            await context.Client.DeleteAsync(path, expectedVersion: null, options: null, lost);
    }

    /// <summary>Observes a background cleanup, so that its failure does not raise UnobservedTaskException.</summary>
    private static async Task LeaveAsync(Task cleanUp) => await cleanUp.ConfigureAwait(RetryRules.NoThrow);

    private Task SweepAsync(ZnodePath path, ReadOnlyMemory<byte> data) => PersistAsync(path, async () =>
    {
        if (await FindAsync(path, data, CancellationToken.None) is { } left)
            await DeleteOnceAsync(left.Path, left.Stat.Czxid);
    });

    /// <summary>Finds a znode by its unique marker alone, because the rest of its data can change.</summary>
    private async Task<Znode?> FindAsync(ZnodePath path, ReadOnlyMemory<byte> data, CancellationToken cancellationToken)
    {
        // Sync first, because the connected server may lag behind the one that received the create.
        await context.Client.SyncAsync(path.Parent, cancellationToken);
        foreach (string name in await context.Client.NamesAsync(path.Parent, cancellationToken))
        {
            if (name.StartsWith(path.Name, StringComparison.Ordinal)
                && await context.Client.TryGetAsync(path.Parent / name, cancellationToken) is { } znode
                && znode.Data.Span.IndexOf(ContenderIdentity.MarkOf(data).Span) >= 0)
            {
                return znode;
            }
        }

        return null;
    }

    /// <summary>
    /// Retries a step until it succeeds. If the servers reject writes, the task fails and the retries continue in the background.
    /// </summary>
    private async Task PersistAsync(ZnodePath path, Func<Task> step, TimeSpan delay = default)
    {
        // Hold the session so that DetachAsync waits for this cleanup. A detached client could no longer delete the znode.
        using IDisposable sessionHold = context.Client.HoldSession();
        await Task.Delay(delay, context.Time);
        using BackgroundLoop loop = context.Loop($"Deleting {path}");
        while (true)
        {
            try
            {
                await step();
                return;
            }
            catch (Exception e) when (RetryRules.IsTransient(e) || e is OperationCanceledException)
            {
                await Task.Delay(RetryRules.RetryDelay, context.Time);
            }
            catch (Exception e) when (RetryRules.IsWriteRejection(e))
            {
                _ = LeaveAsync(PersistAsync(path, step, RetryRules.WriteRejectionDelay));
                throw;
            }
            catch (Exception e) when (RetryRules.IsUnexpected(e))
            {
                await loop.PauseAsync(e, CancellationToken.None);
            }
        }
    }
}
