using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Layout: one persistent znode. The barrier is closed while it exists.</summary>
internal sealed class DistributedBarrier(RecipeContext context, ZnodePath path) : IDistributedBarrier
{
    // The parents are containers, so that opening a barrier leaves nothing behind.
    private readonly CreateOptions _create = new() { CreateParents = true, TemporaryParentsUnder = path };

    public async ValueTask<bool> CloseAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        byte[] data = Encoding.UTF8.GetBytes(RecipeContext.DefaultIdentity);
        (long, int)? before = await SiblingDeletionsAsync(cancellationToken);
        while (true)
        {
            try
            {
                await context.Client.CreateAsync(path, data, _create, cancellationToken);
                return true;
            }
            catch (ZnodeExistsException)
            {
                await CheckNestingAsync(cancellationToken);
                return false;
            }
            catch (OutcomeUnknownException)
            {
                await context.Client.SyncAsync(path, cancellationToken);
                if (await context.Client.ExistsAsync(path, cancellationToken) is not null)
                    return false;

                // The create may have succeeded, and another client may have opened the barrier since. A retry would close it twice.
                if (before is null || before != await SiblingDeletionsAsync(cancellationToken))
                    throw;
            }
        }
    }

    public async ValueTask<bool> OpenAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        long? closedBy = null;
        while (true)
        {
            // After a lost reply, retry the delete only if the czxid is unchanged. A new czxid means that another client closed the barrier
            // again.
            if (await context.Client.ExistsAsync(path, cancellationToken) is not { } stat || (closedBy ?? stat.Czxid) != stat.Czxid)
                return closedBy is not null;

            closedBy = stat.Czxid;
            NestedBarrierWarning.Check(context, path, stat);
            try
            {
                return await context.Client.DeleteAsync(path, expectedVersion: null, options: null, cancellationToken);
            }
            catch (OutcomeUnknownException)
            {
                // The next iteration checks whether the znode was deleted. A lagging server could still show it.
                await context.Client.SyncAsync(path, cancellationToken);
            }
        }
    }

    public async ValueTask WaitAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        TimeSpan wait = LockTimeout.Of(timeout);
        await LeaveContext.Now();
        if (!await WaitLimit.RunAsync(context, path, wait, WaitUntilOpenAsync, cancellationToken))
            throw new TimeoutException(OneLine($"{TimeoutText.After(wait)} waiting for the barrier {path} to open."));
    }

    private async Task CheckNestingAsync(CancellationToken cancellationToken)
    {
        try
        {
            NestedBarrierWarning.Check(context, path, await context.Client.ExistsAsync(path, cancellationToken));
        }
        catch (CoordinationException)
        {
            // The caller already has its result, so a read that is denied or interrupted must not fail the call.
        }
    }

    /// <summary>Returns a value that changes whenever the parent loses a child, or null if the ACL hides it.</summary>
    private async Task<(long Parent, int Count)?> SiblingDeletionsAsync(CancellationToken cancellationToken)
    {
        try
        {
            // Creating a child raises both numbers.
            ZnodeStat parent = path.IsRoot ? default : await context.Client.ExistsAsync(path.Parent, cancellationToken) ?? default;
            int count = unchecked(parent.Cversion - parent.NumChildren);
            return count == 0 ? (0, 0) : (parent.Czxid, count);
        }
        catch (AccessDeniedException)
        {
            return null;
        }
    }

    private async Task<bool> WaitUntilOpenAsync(WaitLimit limit, CancellationToken cancellationToken)
    {
        long? closedBy = null;
        while (true)
        {
            try
            {
                return await limit.WaitAsync(token => context.WaitForDeletionAsync(path, IsStillClosed, token), cancellationToken)
                    || await context.Client.ExistsAsync(path, cancellationToken) is not { } stat
                    || !IsStillClosed(stat);
            }
            catch (Exception e) when (limit.Retries(e))
            {
                await limit.PauseAsync(e, context.Time, cancellationToken);
            }
        }

        // A different czxid means that the barrier was opened and closed again. Even such a brief opening releases all waiters.
        bool IsStillClosed(ZnodeStat current)
        {
            NestedBarrierWarning.Check(context, path, current);
            return current.Czxid == (closedBy ??= current.Czxid);
        }
    }
}
