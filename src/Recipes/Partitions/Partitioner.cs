using System.Collections.Immutable;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Layout: a group at <c>&lt;path&gt;/members</c>, and one lock per partition at <c>&lt;path&gt;/partitions/&lt;name&gt;</c>. The
/// membership determines each partition's owner, and the lock ensures that the previous owner has stopped.
/// </summary>
internal sealed class Partitioner : IPartitioner
{
    private static readonly TimeSpan RestartDelay = TimeSpan.FromSeconds(1);

    private readonly RecipeContext _context;
    private readonly Group _group;
    private readonly (string Name, DistributedLock Lock)[] _partitions;

    public Partitioner(RecipeContext context, ZnodePath path, IEnumerable<string> partitions, LockOptions options)
    {
        _context = context;
        _group = new(context, path / "members");
        LockOptions part = options.AsPart();
        _partitions =
        [
            .. partitions.Distinct(StringComparer.Ordinal)
                .Select(name => (name, new DistributedLock(context, name, LockName.ToPath(path / "partitions", name), part))),
        ];
    }

    public async Task RunAsync(Func<Partition, CancellationToken, Task> work, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(work);
        await LeaveContext.Now();
        var shares = new Dictionary<string, Share>(StringComparer.Ordinal);
        var ending = new Dictionary<string, Task>(StringComparer.Ordinal);
        IPersistentNode member = _group.Join();
        try
        {
            await _context.StandByUnderBuildToolAsync(cancellationToken);
            string[] names = [.. _partitions.Select(static partition => partition.Name)];
            IObservable<ImmutableHashSet<string>> assignments =
                _context.KeepWatching(_group.Path, _group.Observe(() => new PartitionOwnership(_group.Path, member.Path.Name, names)));
            await foreach (ImmutableHashSet<string> owned in assignments.ReadLatestAsync(static (_, newer) => newer, cancellationToken))
                Divide(owned, shares, ending, work);

            throw new ObjectDisposedException(nameof(ICoordinationClient));
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The caller stopped the partitioner.
        }
        finally
        {
            foreach ((string name, Share share) in shares)
                ending[name] = share.DisposeAsync().AsTask();

            // Leave the group before the delegates return, so that the new owners are already waiting when the locks are released.
            await member.DisposeAsync();
            await Task.WhenAll(ending.Values);
        }
    }

    private void Divide(
        ImmutableHashSet<string> owned, Dictionary<string, Share> shares, Dictionary<string, Task> ending,
        Func<Partition, CancellationToken, Task> work)
    {
        foreach ((string name, DistributedLock guard) in _partitions)
        {
            bool isOwned = owned.Contains(name);
            if (isOwned == shares.ContainsKey(name))
                continue;
            if (isOwned)
            {
                Task earlier = ending.GetValueOrDefault(name, Task.CompletedTask);
                shares.Add(name, new(token => OwnAsync(name, guard, work, earlier, token)));
            }
            else if (shares.Remove(name, out Share? share))
            {
                ending[name] = share.DisposeAsync().AsTask();
            }
        }
    }

    private async Task OwnAsync(
        string name, DistributedLock guard, Func<Partition, CancellationToken, Task> work, Task earlier, CancellationToken ended)
    {
        // After a lost session, the lock is free although this process may still be stopping its earlier work on the partition.
        await earlier.ConfigureAwait(RetryRules.NoThrow);
        while (!ended.IsCancellationRequested)
        {
            try
            {
                await using LockHandle? hold = await TryAcquireAsync(guard, ended);
                if (hold is null)
                    return;
                using CancellationTokenSource either = hold.CreateLinkedTokenSource(ended);
                try
                {
                    await work(new(name, hold), either.Token);
                }
                catch (OperationCanceledException) when (either.IsCancellationRequested)
                {
                    // The work stopped as requested. A lost lock is logged where the loss is detected.
                }
            }
            catch (OperationCanceledException) when (ended.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                _context.Logger.PartitionWorkThrew(name, RestartDelay, e);
            }

            await Task.Delay(RestartDelay, _context.Time, ended)
                .ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>
    /// Acquires a partition's lock, or returns null if the client is disposed. The caller cannot simply catch
    /// <c>ObjectDisposedException</c>, because the application's delegate can throw it too.
    /// </summary>
    private async Task<LockHandle?> TryAcquireAsync(DistributedLock guard, CancellationToken cancellationToken)
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        using BackgroundLoop loop = _context.Loop($"Acquiring a partition of {_group.Path.Parent}");
        try
        {
            return (LockHandle)await loop.RetryAsync(() => guard.AcquireAsync(cancellationToken: cancellationToken).AsTask(), cancellationToken);
        }
        catch (ObjectDisposedException)
        {
            return null;
        }
    }

    /// <summary>The application's running delegate for one partition that is assigned to this process.</summary>
    private sealed class Share : IAsyncDisposable
    {
        private readonly CancellationTokenSource _end = new();
        private readonly Task _work;

        public Share(Func<CancellationToken, Task> work) => _work = Task.Run(() => work(_end.Token));

        public async ValueTask DisposeAsync()
        {
            await _end.CancelAsync();
            await _work;
            _end.Dispose();
        }
    }
}
