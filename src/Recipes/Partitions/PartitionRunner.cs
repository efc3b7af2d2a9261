using System.Reactive.Disposables;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Runs the application's work under a partition's lock, and restarts it while the partition is assigned to this member.</summary>
internal sealed class PartitionRunner(
    RecipeContext context, ZnodePath path, PartitionedServiceOptions options, Func<Partition, CancellationToken, Task> work, FailureTracker failures)
{
    // The loop that acquires a lock reports a denial, and withdraws it when the partition moves.
    private readonly RecipeContext _lockContext = context with { ReportsDenials = false };
    private readonly LockOptions _lockOptions =
        new LockOptions { Identity = options.Identity, Policy = options.Policy }.AsPartOf(RecipeNames.Partition);
    private readonly Backoff _restart = new(options.RestartDelay, options.MaxRestartDelay);

    /// <summary>The longest time between two runs, during which the lock is free.</summary>
    public TimeSpan LongestDelay => _restart.First > _restart.Longest ? _restart.First : _restart.Longest;

    public ZnodePath LockOf(string name) => LockName.ToPath(path / Partitioner.LocksName, name);

    public async Task RunAsync(string name, CancellationToken ended)
    {
        var guard = new DistributedLock(_lockContext, name, LockOf(name), _lockOptions);
        using IDisposable assigned = Disposable.Create(name, failures.Forget);
        TimeSpan backoff = TimeSpan.Zero;
        while (!ended.IsCancellationRequested)
        {
            long began = context.Time.GetTimestamp();
            try
            {
                await using LockHandle? hold = await TryAcquireAsync(guard, ended);
                if (hold is null || ended.IsCancellationRequested)
                    return;
                began = context.Time.GetTimestamp();
                await WorkAsync(name, hold, ended);
                backoff = TimeSpan.Zero;
            }
            catch (OperationCanceledException) when (ended.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                backoff = _restart.After(backoff, context.Time.GetElapsedTime(began));
                context.Logger.PartitionWorkThrew(name, backoff, e);
            }

            await Task.Delay(backoff > TimeSpan.Zero ? backoff : options.RestartDelay, context.Time, ended).ConfigureAwait(RetryRules.NoThrow);
        }
    }

    private async Task WorkAsync(string name, LockHandle hold, CancellationToken ended)
    {
        using CancellationTokenSource ending = hold.CreateLinkedTokenSource(ended);
        WorkRun run = failures.Begin(name, hold.HandleLostToken, ended);
        var partition = new Partition(name, hold) { EndRequestedToken = ending.Token, OnReport = run.Report };
        try
        {
            await run.RunAsync(() => options.GracePeriod > TimeSpan.Zero ? WorkWithGraceAsync(partition, ended) : work(partition, ending.Token));
        }
        catch (OperationCanceledException) when (ending.IsCancellationRequested || hold.HandleLostToken.IsCancellationRequested)
        {
            // The work stopped as requested. A lost lock is logged where the loss is detected.
        }
    }

    private async Task WorkWithGraceAsync(Partition partition, CancellationToken ended)
    {
        // Do not dispose this source, because the timer may fire while the work ends.
        var elapsed = new CancellationTokenSource();
        using ITimer grace = context.Time.CreateTimer(_ => elapsed.Cancel(), state: null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        using CancellationTokenSource stopping = partition.Hold.CreateLinkedTokenSource(elapsed.Token);
        await using CancellationTokenRegistration end = ended.UnsafeRegister(_ => grace.Change(options.GracePeriod, Timeout.InfiniteTimeSpan), state: null);
        await work(partition, stopping.Token);
    }

    /// <summary>
    /// Acquires a partition's lock, or returns null if the client is disposed. The caller cannot simply catch
    /// <c>ObjectDisposedException</c>, because the application's delegate can throw it too.
    /// </summary>
    private async Task<LockHandle?> TryAcquireAsync(DistributedLock guard, CancellationToken cancellationToken)
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        using BackgroundLoop loop = context.Loop($"Acquiring a partition of {path}");
        loop.Attempted = failure => failures.RecordAttempt(guard.Name, failure);
        try
        {
            return (LockHandle)await loop.RetryAsync(() => guard.AcquireAsync(cancellationToken: cancellationToken).AsTask(), cancellationToken);
        }
        catch (ObjectDisposedException)
        {
            return null;
        }
    }
}
