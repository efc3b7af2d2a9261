using System.Diagnostics.CodeAnalysis;
using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// Deletes the empty containers that this client created for <see cref="CreateOptions.TemporaryParentsUnder"/>. It reads each stat first,
/// because a version check cannot distinguish the container from a newer znode at the same path. The requests have no spans or metrics.
/// </summary>
internal sealed class ParentSweeper(ZnodeOperations operations, CancellationToken closing)
{
    private const int BatchCount = 256;
    private const int BatchCharacters = 32 * 1024;

    // The most rounds per tree level, where a round is a group of batches sent concurrently. A larger backlog makes each round larger, so
    // that sweeps keep up with any number of callers.
    private const int MaxRounds = 16;

    // A write that was confirmed this many milliseconds ago shows as well as a sync that the server is up to date.
    private const long FreshWrite = 25;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    // A delete must not wait through an outage, because the stat that showed the parent to be unused would then be outdated.
    private static readonly TimeSpan DeleteTimeout = TimeSpan.FromSeconds(2);

    // A closing client waits FirstResponseAtClose for a server to respond, and then SweepAtClose for the sweep to finish.
    private static readonly TimeSpan FirstResponseAtClose = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan SweepAtClose = TimeSpan.FromSeconds(1);

    private TemporaryParents Parents => operations.Parents;

    private ClientTime Time => operations.Loop.Time;

    private bool IsConnected => operations.Loop.Publisher.State == SessionState.Connected;

    /// <summary>Starts sweeping in the background, until no parents are left.</summary>
    public void Start() => ThreadPool.UnsafeQueueUserWorkItem(static sweeper => _ = sweeper.RunAsync(), this, preferLocal: false);

    /// <summary>Deletes the parents that are empty and that only this client has used, if a server responds promptly. Never fails.</summary>
    [SuppressMessage("ApiDesign", "RS0030:Do not use banned APIs", Justification = "CancelAfter uses the source's own TimeProvider.")]
    public async Task SweepBeforeCloseAsync()
    {
        if (closing.IsCancellationRequested || !IsConnected || Parents.TakeDue(Time.Milliseconds, isClosing: true) is not [_, ..] due)
            return;

        using var timeout = new CancellationTokenSource(FirstResponseAtClose, Time.Pauses);
        await SweepAsync(due, Time.Milliseconds, () => timeout.CancelAfter(SweepAtClose), timeout.Token);
    }

    /// <summary>Checks the parents that are due, and deletes those that are no longer needed. Never fails.</summary>
    public Task SweepAsync(long now) =>
        IsConnected && Parents.TakeDue(now, isClosing: false) is [_, ..] due ? SweepAsync(due, now, synced: null, closing) : Task.CompletedTask;

    private static IEnumerable<List<OwnedParent>> Batches(IEnumerable<OwnedParent> parents, int chrootLength)
    {
        List<OwnedParent> batch = [];
        int characters = 0;
        foreach (OwnedParent parent in parents)
        {
            batch.Add(parent);
            characters += chrootLength + parent.Path.Value.Length;
            if (batch.Count < BatchCount && characters < BatchCharacters)
                continue;

            yield return batch;
            (batch, characters) = ([], 0);
        }

        if (batch.Count > 0)
            yield return batch;
    }

    private async Task RunAsync()
    {
        do
        {
            await Task.Delay(Interval, Time.Pauses, closing)
                .ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
            if (closing.IsCancellationRequested || operations.Loop.Ended.IsCompleted)
                return;
            await SweepAsync(Time.Milliseconds);
        }
        while (!Parents.TryEndSweeps());
    }

    private async Task SweepAsync(List<OwnedParent> due, long now, Action? synced, CancellationToken cancellationToken)
    {
        try
        {
            // The server that answers the reads may lag behind the leader. A busy client does without the sync, because all of its writes
            // would wait for it. A closing client needs the response to know that a server is there.
            if (synced is not null || Parents.ChildCreatedAt < now - FreshWrite)
                await SendAsync(Requests.Sync("/", ZnodePath.Root), cancellationToken);
            synced?.Invoke();

            // Delete the deepest level first, because that empties the level above it.
            foreach (IGrouping<int, OwnedParent> level in due
                .GroupBy(static parent => parent.Path.Value.AsSpan().Count('/')).OrderByDescending(static level => level.Key))
            {
                List<OwnedParent>[] batches = [.. Batches(level, operations.Paths.Chroot.Length)];
                foreach (List<OwnedParent>[] round in batches.Chunk(1 + (batches.Length / MaxRounds)))
                    await Task.WhenAll(round.Select(batch => SweepBatchAsync(batch, now, cancellationToken)));
            }
        }
        catch (Exception e) when (e is CoordinationException or OperationCanceledException or ObjectDisposedException)
        {
            // The next sweep checks the remaining parents. If the client has closed, the server deletes them.
        }
    }

    private async Task SweepBatchAsync(List<OwnedParent> batch, long now, CancellationToken cancellationToken)
    {
        StatRequest[] reads = [.. batch.Select(parent => new StatRequest(operations.Paths.ToServer(parent.Path)))];
        operations.Loop.Send([.. reads]);
        await SendAsync(Requests.Exists("/", ZnodePath.Root), cancellationToken);

        List<OwnedParent> empty = new(batch.Count);
        List<OwnedParent> neverUsed = [];
        for (int i = 0; i < reads.Length; i++)
        {
            if (batch[i].Czxid == 0 && reads[i].Stat is { Cversion: 0 })
                neverUsed.Add(batch[i]);
            else if (reads[i].Error is ErrorCode.Ok or ErrorCode.NoNode or ErrorCode.NoAuth && Parents.ShouldDelete(batch[i], reads[i].Stat, now))
                empty.Add(batch[i]);
        }

        if (empty.Count > 0 && IsConnected)
            await DeleteAsync(empty, cancellationToken);
        await Task.WhenAll(neverUsed.Select(parent => LeaveToServerAsync(parent, cancellationToken)));
    }

    /// <summary>
    /// Handles a parent whose create got no response. It may be another client's persistent znode, so it must not be deleted. A child that
    /// is created and deleted in one transaction makes the server's scan delete it, but only if it is a container.
    /// </summary>
    private async Task LeaveToServerAsync(OwnedParent parent, CancellationToken cancellationToken)
    {
        ZnodePath child = parent.Path / "sweep";
        string path = operations.Paths.ToServer(child);
        MultiOperation create = new(OpCode.Create, path, [], operations.Access.For(child, wanted: null), CreateMode.Ephemeral);
        try
        {
            await SendAsync(new TransactionCall(new([create, new(OpCode.Delete, path, Version: 0)])), cancellationToken);
        }
        catch (CoordinationException e) when (e.Code == ErrorCode.BadArguments)
        {
            // The path is too long for the transaction, so another sweep would fail too.
        }

        Parents.Forget(parent);
    }

    private async Task DeleteAsync(List<OwnedParent> empty, CancellationToken cancellationToken)
    {
        using var timer = new CancellationTokenSource(DeleteTimeout, Time.Timeouts);
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(timer.Token, cancellationToken);
        MultiOperation[] deletes = [.. empty.Select(parent => new MultiOperation(OpCode.Delete, operations.Paths.ToServer(parent.Path), Version: 0))];
        Reply<MultiResponse> reply = await SendAsync(new TransactionCall(new(deletes)), timeout.Token);
        if (reply.Error != ErrorCode.Ok)
            return;
        if (reply.Body.Results.All(static result => result.Type != OpCode.Error))
            empty.ForEach(Parents.Forget);
        else
            await Task.WhenAll(empty.Select(parent => DeleteAsync(parent, timeout.Token)));
    }

    /// <summary>
    /// Deletes a single parent after its batch has failed, for example because another parent in the batch is in use again.
    /// </summary>
    private async Task DeleteAsync(OwnedParent parent, CancellationToken cancellationToken)
    {
        Reply<EmptyRecord> reply =
            await SendAsync(Requests.Delete(operations.Paths.ToServer(parent.Path), version: 0, parent.Path, once: true), cancellationToken);
        if (reply.Error is ErrorCode.Ok or ErrorCode.NoNode or ErrorCode.BadVersion or ErrorCode.NoAuth)
            Parents.Forget(parent);
    }

    private Task<T> SendAsync<T>(AwaitedRequest<T> request, CancellationToken cancellationToken)
    {
        request.CancelWith(cancellationToken);
        operations.Loop.Send(request);
        return request.Task;
    }
}
