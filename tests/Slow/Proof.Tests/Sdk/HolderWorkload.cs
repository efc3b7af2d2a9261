using System.Collections.Concurrent;
using System.Globalization;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Proof.Tests.Sdk;

internal enum HolderKind
{
    DeadlineLock,
    StandardLock,
    Election,
    Semaphore,
}

/// <summary>Takes turns at one recipe. Holders must not overlap, and their guarded writes must commit in the order of their tokens.</summary>
internal sealed class HolderWorkload(HolderKind kind) : Workload(kind.ToString())
{
    private const int Leases = 2;

    private readonly ZnodePath _path = $"/holders/{kind}";
    private readonly SectionRecorder _sections = new();
    private readonly ConcurrentQueue<long> _committed = new();
    private TaskCompletionSource? _pause;

    /// <summary>Pauses the next holder and its traffic until another client has taken over.</summary>
    public Task PauseHolderAsync()
    {
        TaskCompletionSource pause = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Volatile.Write(ref _pause, pause);
        return pause.Task;
    }

    public override async Task<IEnumerable<string>> CheckAsync(ICoordinationClient client)
    {
        if (kind == HolderKind.Semaphore)
            return _sections.CountViolations(Leases);

        // Each write is a sequential znode, so the servers also reveal the writes that got no reply.
        await client.SyncAsync("/");
        long[] tokens =
        [
            .. from name in (await client.GetChildrenAsync("/")).Names
               let parts = name.Split('-')
               where parts[0] == ToString()
               orderby long.Parse(parts[2], CultureInfo.InvariantCulture)
               select long.Parse(parts[1], CultureInfo.InvariantCulture),
        ];
        Assert.Empty(_committed.Except(tokens));
        return _sections.ExclusionViolations().Concat(
            from pair in tokens.Zip(tokens.Skip(1))
            where pair.Second <= pair.First
            select $"a write with token {pair.Second} committed after one with {pair.First}");
    }

    protected override async Task StepAsync(ProxiedClient client, Random random, CancellationToken stop)
    {
        HoldPolicy policy = kind switch
        {
            HolderKind.DeadlineLock => HoldPolicy.Deadline,
            HolderKind.StandardLock => HoldPolicy.Standard,
            _ => random.Next(2) == 0 ? HoldPolicy.Deadline : HoldPolicy.Standard,
        };
        if (kind == HolderKind.Semaphore)
        {
            await using IDistributedSemaphoreHandle lease =
                await client.Client.CreateSemaphore(_path, Leases, new() { Policy = policy }).AcquireAsync(cancellationToken: stop);
            await _sections.WorkAsync(0, () => lease.SafeFor, lease.HandleLostToken);
            CountStep();
        }
        else if (kind == HolderKind.Election)
        {
            await using ILeaderLatch latch = client.Client.CreateLeaderLatch(_path, new() { Policy = policy });
            await using LeaderTerm term = await latch.WaitForLeadershipAsync(stop);
            await HoldAsync(client, term, stop);
        }
        else
        {
            await using IDistributedLockHandle handle =
                await client.Client.CreateLock(_path, new() { Policy = policy }).AcquireAsync(cancellationToken: stop);
            await HoldAsync(client, handle, stop);
        }
    }

    private async Task HoldAsync(ProxiedClient client, IFenced holder, CancellationToken stop)
    {
        await _sections.WorkAsync(holder.FencingToken, () => holder.SafeFor, holder.HandleLostToken);
        if (Interlocked.Exchange(ref _pause, null) is not { } pause)
        {
            await WriteAsync(client.Client, holder);
            return;
        }

        // The write passes the client's own check, and reaches a server only after the next holder has written.
        client.Proxies.ForEach(static proxy => proxy.BlackHole());
        Task late = WriteAsync(client.Client, holder);
        while (!_committed.Any(token => token > holder.FencingToken))
            await WaitForStepAsync(stop);
        Assert.Equal(TimeSpan.Zero, holder.SafeFor);
        client.Heal();
        await late;
        Assert.False(await holder.ConfirmAsync(stop));
        await WriteAsync(client.Client, holder);
        pause.SetResult();
    }

    private async Task WriteAsync(CoordinationClient client, IFenced holder)
    {
        try
        {
            TransactionOutcome outcome = await client.BeginTransaction().GuardedBy(holder)
                .Create($"/{kind}-{holder.FencingToken}-", default, new() { Kind = CreateKind.PersistentSequential }).TryCommitAsync();
            if (!outcome.Committed)
                return;

            _committed.Enqueue(holder.FencingToken);
            CountStep();
        }
        catch (Exception e) when (e is SessionLostException or OutcomeUnknownException or ConnectionUnavailableException)
        {
            // The holder has lost its ownership or its connection.
        }
    }
}
