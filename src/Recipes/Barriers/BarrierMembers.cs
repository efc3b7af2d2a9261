using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Manages one participant's znode in a double barrier, and tracks the other participants.</summary>
internal sealed class BarrierMembers(RecipeContext context, ZnodePath path, int enough)
{
    /// <summary>The name of the child that marks the barrier as open.</summary>
    public const string Ready = "ready";

    private const int AnyVersion = -1;

    private static readonly CreateOptions Ephemeral = new() { Kind = CreateKind.Ephemeral, CreateParents = true };
    private static readonly DeleteOptions Guaranteed = new() { Guaranteed = true };

    private long? _joinedBy;
    private Task? _withdrawal;

    public ZnodePath Own { get; private set; } = path / NewName();

    /// <summary>
    /// The zxid at which participants were last admitted to this round (one cycle of entering and leaving), as far as this participant
    /// knows. When leaving, it does not wait for participants whose znodes were created after this zxid.
    /// </summary>
    public long EnteredAt { get; set; }

    /// <summary>
    /// Returns the names of all children except <c>ready</c>, in ordinal order. Most are participants, but a child can also be another
    /// barrier nested under this path.
    /// </summary>
    public static List<string> Of(ZnodeChildren children) => [.. children.Names.Where(static child => child != Ready)];

    /// <summary>Whether the listed children include enough participants. Nested barriers are not ephemeral and do not count.</summary>
    public async Task<bool> HasEnoughMembersAsync(List<string> present, CancellationToken cancellationToken) => present.Count >= enough
        && (await Task.WhenAll(present.Select(name => IsNestedAsync(name, cancellationToken)))).Count(static nested => !nested) >= enough;

    /// <summary>
    /// Ensures that the participant's znode exists and belongs to the current session. Each session uses a new name, because a leaving
    /// participant that waits for the old znode's deletion would miss it if the name were reused immediately.
    /// </summary>
    public async Task<SessionInfo> JoinAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken)
    {
        while (true)
        {
            SessionInfo session = await context.Client.ConnectAsync(cancellationToken);
            if (_joinedBy is { } earlier && earlier != session.Id)
            {
                await context.Client.DeleteAsync(Own, expectedVersion: null, options: null, cancellationToken);
                Own = path / NewName();
            }

            _joinedBy = session.Id;
            long owner;
            try
            {
                owner = (await context.Client.CreateAsync(Own, data, Ephemeral, cancellationToken)).Stat.EphemeralOwner;
            }
            catch (ZnodeExistsException)
            {
                // Only this participant uses the name, so the znode comes from its own earlier create. Either that create's response was
                // lost, or the znode belongs to a session that has since expired. The owner tells which.
                owner = (await context.Client.ExistsAsync(Own, cancellationToken))?.EphemeralOwner ?? 0;
            }

            if (owner == session.Id)
                return session;
        }
    }

    /// <summary>Opens a round by creating <c>ready</c>, if the participant znode <paramref name="counted"/> still exists.</summary>
    /// <returns>False if <paramref name="counted"/> was deleted, in which case too few participants may remain.</returns>
    public async Task<bool> TryOpenAsync(ZnodePath counted, ReadOnlyMemory<byte> data, CancellationToken cancellationToken)
    {
        TransactionOutcome outcome = await context.Client.BeginTransaction()
            .Check(counted, AnyVersion).Create(path / Ready, data).TryCommitAsync(cancellationToken);

        // If the create fails, another participant has opened the round.
        return outcome.Committed || outcome.FailedIndex == 1;
    }

    /// <summary>
    /// Deletes the <c>ready</c> znode of a finished round, and never that of a newer round. A version check on <c>ready</c> cannot tell the
    /// two apart, so the transaction checks and increments the version of the barrier's znode instead.
    /// </summary>
    /// <returns>False if another round may have opened since the children were listed.</returns>
    public async Task<bool> TryCloseAsync(ZnodeChildren children, CancellationToken cancellationToken)
    {
        if (await context.Client.TryGetAsync(path, cancellationToken) is not { } barrier)
            return false;

        TransactionOutcome outcome = await context.Client.BeginTransaction()
            .Set(path, barrier.Data, children.Stat.Version).Delete(path / Ready).TryCommitAsync(cancellationToken);

        // If only the delete fails, a Curator or kazoo participant has already deleted the ready znode, and the listing is still valid.
        if (outcome.Committed || outcome.Error is ErrorCode.BadVersion or ErrorCode.NoNode)
            return outcome.Committed || outcome.FailedIndex == 1;

        // The ACL may allow deleting the ready znode but not writing the barrier's znode. If it allows neither, this call throws.
        return await context.Client.DeleteAsync(path / Ready, expectedVersion: null, options: null, cancellationToken);
    }

    /// <summary>
    /// Leaves in the same order as Curator, by znode name. Every participant except the first deletes its znode immediately and waits for
    /// the first to leave. The first waits for the last remaining one, repeatedly, until it is alone.
    /// </summary>
    /// <returns>False if another participant was still inside after the timeout.</returns>
    public async Task<bool> LeaveAsync(WaitLimit limit, CancellationToken cancellationToken)
    {
        HashSet<string>? inside = null;
        long? round = null;
        while (true)
        {
            try
            {
                ZnodeChildren children = await context.Client.GetChildrenAsync(path, cancellationToken);
                List<string> present = Of(children);

                // This participant's znode was deleted when its session ended, so it has already left. The listed participants may belong
                // to the next round.
                if (round is null && !present.Contains(Own.Name))
                    break;

                // The mzxid of the ready znode records when participants were last admitted to the round. Read it after listing the
                // children: if the listing shows that the round is empty, no more participants can be admitted, so this mzxid is final.
                ZnodeStat? ready = (await context.Client.TryGetAsync(path / Ready, cancellationToken))?.Stat;
                round ??= ready?.Czxid ?? 0;
                if (ready is { } readyNode && readyNode.Czxid == round && readyNode.Mzxid > EnteredAt)
                {
                    (EnteredAt, inside) = (readyNode.Mzxid, null);
                    continue;
                }

                inside ??= new(present, StringComparer.Ordinal);
                present.RemoveAll(child => !inside.Contains(child));
                if (present.Count == 0)
                    break;

                bool isLowest = present[0] == Own.Name;
                if (present.Contains(Own.Name) && (!isLowest || present.Count == 1))
                    await context.Client.DeleteAsync(Own, expectedVersion: null, Guaranteed, cancellationToken);

                // Curator and kazoo participants reuse their names, so check that the znode belongs to this round. A participant that has
                // left may already be waiting in the next round.
                string next = isLowest ? present[^1] : present[0];
                if (next != Own.Name
                    && !await limit.WaitAsync(token => context.WaitForDeletionAsync(path / next, IsInside, token), cancellationToken)
                    && await context.Client.ExistsAsync(path / next, cancellationToken) is { } stat && IsInside(stat))
                {
                    return false;
                }

                inside.Remove(next);
            }
            catch (ZnodeNotFoundException)
            {
                break;
            }
            catch (Exception e) when (limit.Retries(e))
            {
                await limit.PauseAsync(e, context.Time, cancellationToken);
            }
        }

        await DeleteReadyAsync(cancellationToken);
        return true;

        bool IsInside(ZnodeStat member) => member.EphemeralOwner != 0 && member.Czxid <= EnteredAt;
    }

    /// <summary>
    /// Leaves without waiting for the others. Never throws: the client retries an unconfirmed deletion in the background.
    /// </summary>
    public Task WithdrawAsync() => _withdrawal ??= WithdrawOnceAsync();

    /// <summary>
    /// Withdraws after a timeout or a cancellation, so that no later participant counts this one. It stops waiting when the connection is
    /// lost or the operation timeout elapses.
    /// </summary>
    public async Task WithdrawWhileConnectedAsync()
    {
        if (_joinedBy is null)
            return;

        var disconnected = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using IDisposable changes = context.Client.SessionChanges.Subscribe(change =>
        {
            if (change.State != SessionState.Connected)
                disconnected.TrySetResult();
        });
        Task ended = Task.WhenAny(WithdrawAsync(), disconnected.Task);
        await ended.WaitAsync(context.Client.OperationTimeout, context.Time, CancellationToken.None).ConfigureAwait(RetryRules.NoThrow);
    }

    private async Task WithdrawOnceAsync()
    {
        try
        {
            await context.Client.DeleteAsync(Own, expectedVersion: null, Guaranteed, CancellationToken.None);
            await DeleteReadyAsync(CancellationToken.None);
        }
        catch (Exception e) when (e is not ObjectDisposedException)
        {
            context.Logger.ReleaseUnconfirmed(Own, e);
        }
        catch (ObjectDisposedException)
        {
            // The client is closed: the end of its session deletes the znode.
        }
    }

    private static string NewName() => Guid.NewGuid().ToString();

    private async Task<bool> IsNestedAsync(string name, CancellationToken cancellationToken) =>
        name != Own.Name && await context.Client.ExistsAsync(path / name, cancellationToken) is { EphemeralOwner: 0 };

    /// <summary>
    /// Deletes <c>ready</c> when the last participant leaves. If the delete fails, the next participant to enter repeats it.
    /// </summary>
    private async Task DeleteReadyAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                ZnodeChildren children = await context.Client.GetChildrenAsync(path, cancellationToken);
                foreach (string name in Of(children))
                {
                    if (!await IsNestedAsync(name, cancellationToken))
                        return;
                }

                if (!children.Names.Contains(Ready) || !await TryCloseAsync(children, cancellationToken))
                    return;

                // Curator or kazoo participants that arrived for the next round may have seen the old ready znode and entered already. If
                // enough participants have arrived, create the new round's ready znode on their behalf.
                List<string> arrived = Of(await context.Client.GetChildrenAsync(path, cancellationToken));
                if (await HasEnoughMembersAsync(arrived, cancellationToken))
                    await TryOpenAsync(path / arrived[0], default, cancellationToken);
                return;
            }
            catch (ZnodeNotFoundException)
            {
                // The barrier has been deleted.
                return;
            }
            catch (Exception e) when (RetryRules.IsTransient(e))
            {
                context.Logger.WaitInterrupted(path, e);
                await Task.Delay(RetryRules.RetryDelay, context.Time, cancellationToken);
            }
        }
    }
}
