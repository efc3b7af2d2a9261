using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// A queue of ephemeral sequential znodes under one path, in Curator's layout. The first contender is the holder. Each of the others waits
/// only for the nearest contender that blocks it: in memory if that blocker belongs to the same client, and otherwise with a watch.
/// </summary>
internal sealed class ContenderQueue(RecipeContext context, ZnodePath path, QueueRules rules, ContenderKind kind)
{
    private static readonly DeleteOptions Guaranteed = new() { Guaranteed = true };

    public ContenderQueue(RecipeContext context, ZnodePath path, QueueRules rules)
        : this(context, path, rules, rules.Kinds[0])
    {
    }

    /// <summary>The parent of the contenders. It is created as a container when the first contender enters.</summary>
    public ZnodePath Path { get; } = LockName.CheckSize(path);

    /// <summary>The path under which the client deletes the empty parents that it created. If null, only the server deletes them.</summary>
    public ZnodePath? TemporaryParentsUnder { get; init; }

    /// <summary>Whether the client refuses to store a value in the parents that it created.</summary>
    public bool RefusesValuesInParents { get; init; } = true;

    /// <summary>The text that precedes the base name (such as <c>lock-</c>) in new znode names. Other client libraries ignore it.</summary>
    public string NamePrefix { get; init; } = "";

    /// <summary>Whether a contender throws instead of waiting for a contender with another naming, or holding beside one.</summary>
    public bool RejectsIncompatible { get; init; }

    /// <summary>Whether znode names have no UUID, which means that the same name can occur again.</summary>
    public bool HasUnprefixedNames => rules.HasUnprefixedNames;

    public QueueInspector Inspector => new(context.Client, Path, rules);

    /// <summary>Created on demand, because a free lock needs none. It has no state, so two threads may each create one.</summary>
    public QueueObserver Observer => field ??= new(context, Path, rules, Kind);

    public ContenderKind Kind { get; } = kind;

    /// <summary>Decides from a contender's position whether it is a holder, must wait, or must enter the queue again.</summary>
    /// <param name="places">The maximum number of concurrent holders.</param>
    /// <param name="isOwned">The result of <see cref="IsOwned"/> after the position was read.</param>
    public static WaitOutcome Decide(ContenderPlace place, int places, bool isOwned) =>
        !place.IsPresent || !isOwned ? WaitOutcome.Gone : place.Ahead < places ? WaitOutcome.First : WaitOutcome.Behind;

    /// <summary>Announces a caller to the client's other callers, before it creates its znode.</summary>
    /// <returns>Null for a semaphore's lease, which has no local queue.</returns>
    public LocalWaiter? Approach() => rules.Places == 1 ? PerClient<LocalQueues>.Of(context).Enter(Path, Kind) : null;

    /// <summary>
    /// Waits until the contender becomes a holder or its znode is deleted. The wait continues after a lost connection, because the session
    /// may survive.
    /// </summary>
    public async Task<WaitOutcome> WaitUntilFirstAsync(
        QueueArrival arrival, WaitLimit limit, Acquisition acquisition, CancellationToken cancellationToken)
    {
        Contender contender = arrival.Contender;
        QueueView? known = arrival.View;
        ContenderReader? reader = null;
        while (true)
        {
            if (cancellationToken.IsCancellationRequested)
                return WaitOutcome.Canceled;
            if (!IsOwned(contender))
                return WaitOutcome.Gone;

            try
            {
                known ??= await ReadQueueAsync(contender, reader ??= Observer.NewReader(), limit, acquisition, cancellationToken);
                if (known is not { } queueView)
                    return WaitOutcome.Canceled;
                known = null;
                switch (Decide(queueView.Place, rules.Places, IsOwned(contender)))
                {
                    case WaitOutcome.Gone:
                        return WaitOutcome.Gone;
                    case WaitOutcome.First:
                        if (RejectsIncompatible)
                            await RejectIncompatibleAsync(cancellationToken);
                        contender.Waiter?.ReachedFront();
                        return await StillExistsAsync(contender, cancellationToken) ? WaitOutcome.First : WaitOutcome.Gone;
                }

                if (RejectsIncompatible && rules.IsIncompatible(queueView.Place.Nearest!))
                    await RejectIncompatibleAsync(cancellationToken);
                reader ??= Observer.NewReader();
                (bool timedOut, known) = await WaitForBlockerAsync(contender, queueView, reader, limit, acquisition, cancellationToken);
                if (timedOut)
                    return WaitOutcome.Behind;
            }
            catch (Exception e) when (e is ZnodeNotFoundException or SessionLostException)
            {
                // The contender's znode was deleted with its parent, or will be deleted with its session.
                return WaitOutcome.Gone;
            }
            catch (Exception e) when (limit.Retries(e))
            {
                context.Logger.WaitInterrupted(Path, e);
                await limit.PauseAsync(e, context.Time, cancellationToken);
            }
        }
    }

    /// <summary>Starts deleting a contender. Pass the result to <see cref="EndLeaveAsync"/>.</summary>
    /// <returns>False if the znode is known to have been deleted by another client or with its session.</returns>
    public Task<bool> BeginLeave(Contender contender)
    {
        ExitFlush.Begin();

        // Send the delete before waking this client's next waiter. A session's requests run in order, so that waiter will see the delete.
        Task<bool> deleting = DeleteAsync(contender);
        contender.Waiter?.Leave();
        return deleting;
    }

    /// <summary>Waits for a contender's delete. Never throws: the client retries an unconfirmed delete in the background.</summary>
    public async Task EndLeaveAsync(Contender contender, Task deleting)
    {
        try
        {
            await deleting;
        }
        catch (Exception e) when (e is CoordinationException or OperationCanceledException)
        {
            context.Logger.ReleaseUnconfirmed(contender.Path, e);
        }
        catch (ObjectDisposedException)
        {
            // The client is closed: the end of its session deletes the znode.
        }
        finally
        {
            ExitFlush.End();
        }
    }

    /// <summary>Deletes a contender without waiting. Used after a cancellation, a timeout or a failure.</summary>
    public void Abandon(Contender contender) => _ = EndLeaveAsync(contender, BeginLeave(contender));

    /// <summary>Whether another queue's contenders stand in this queue, as readers do with writers.</summary>
    public bool Includes(ContenderQueue other) => other.Path == Path && rules.Includes(other.Kind);

    /// <summary>Whether the contender belongs to the current session and that session is not lost. Ownership requires both.</summary>
    public bool IsOwned(Contender contender)
    {
        SessionInfo session = context.Client.Session;
        return session.Id == contender.Owner && !session.Lost.IsCancellationRequested;
    }

    /// <summary>
    /// Checks that the contender's path has not been reused by another znode, by comparing the czxid. A name with a UUID cannot be reused,
    /// so for such a name this returns true without a read.
    /// </summary>
    public async ValueTask<bool> StillExistsAsync(Contender contender, CancellationToken cancellationToken) =>
        !HasUnprefixedNames || (await context.Client.ExistsAsync(contender.Path, cancellationToken))?.Czxid == contender.Czxid;

    /// <inheritdoc cref="IncompatibleContenders.RejectAsync"/>
    public Task RejectIncompatibleAsync(CancellationToken cancellationToken) =>
        context.ForeignChildren.Incompatible.RejectAsync(Path, rules, cancellationToken);

    // Not async, because one more suspended method would slow every release.
    private Task<bool> DeleteAsync(Contender contender)
    {
        try
        {
            return HasUnprefixedNames
                ? DeleteUnprefixedAsync(contender)
                : context.Client.DeleteAsync(contender.Path, expectedVersion: null, Guaranteed, CancellationToken.None).AsTask();
        }
        catch (Exception e)
        {
            return Task.FromException<bool>(e);
        }
    }

    private async Task<bool> DeleteUnprefixedAsync(Contender contender)
    {
        await new UnprefixedContenders(context).DeleteAsync(contender.Path, contender.Czxid);
        return true;
    }

    /// <summary>Waits until this client's earlier contenders have left, and then reads the contender's position from the server.</summary>
    /// <returns>Null if the wait was canceled.</returns>
    private async Task<QueueView?> ReadQueueAsync(
        Contender contender, ContenderReader reader, WaitLimit limit, Acquisition acquisition, CancellationToken cancellationToken)
    {
        if (contender.Waiter is not { Predecessor: not null } waiter || limit.HasElapsed)
            return await Observer.ReadPositionAsync(contender, reader, cancellationToken);

        if (acquisition.WantsHolder && waiter.Queue.First is { } first)
            acquisition.WaitsFor(await IdentityAsync(first, cancellationToken));
        await waiter.WaitAsync(limit.Elapsed, cancellationToken);
        if (cancellationToken.IsCancellationRequested)
            return null;

        // Yield, so that the caller's code does not run inline in the predecessor's release or in a token's cancellation callback.
        return await Observer.ReadPositionAsync(contender, reader, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.ForceYielding);
    }

    /// <summary>
    /// Checks that the znodes ahead are real contenders, and waits for one of them to leave unless the timeout has elapsed.
    /// </summary>
    /// <returns>
    /// Whether the contender is still blocked after the timeout, and its new position if the watch event listed the queue.
    /// </returns>
    private async ValueTask<(bool TimedOut, QueueView? Next)> WaitForBlockerAsync(
        Contender contender, QueueView queueView, ContenderReader reader, WaitLimit limit, Acquisition acquisition,
        CancellationToken cancellationToken)
    {
        Task<bool> check = reader.CheckAsync(queueView.Unverified, cancellationToken);
        if (acquisition.WantsHolder && queueView.First is { } first && await check)
            acquisition.WaitsFor(await IdentityAsync(first, cancellationToken));
        bool hasElapsed = limit.HasElapsed;
        var wait = new BlockerWait(context.Client, Path, contender, rules.Places, queueView, reader, check);
        if (!hasElapsed && contender.Waiter?.Predecessor is null)
            await limit.WaitAsync(wait.RunAsync, cancellationToken);

        // If the znode ahead was the path of another lock nested under this one, there may be thousands more. Identify them all at once.
        bool isBlocked = await check;
        if (!isBlocked && reader.FoundNested)
            await reader.ListAsync(cancellationToken);
        return (isBlocked && hasElapsed, wait.Queue is { } queue ? Observer.Read(queue, contender, reader) : null);
    }

    private async Task<string?> IdentityAsync(string name, CancellationToken cancellationToken)
    {
        Znode? holder = await context.Client.TryGetAsync(Path / name, cancellationToken);
        return holder is null ? null : Encoding.UTF8.GetString(holder.Data.Span);
    }
}
