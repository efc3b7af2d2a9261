using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Layout: the persistent <c>&lt;path&gt;</c> is written at the end of each completed run, and <c>&lt;path&gt;/running</c> is an ordinary
/// lock. The time since the last run is the ctime of the lock znode minus the mtime of <c>&lt;path&gt;</c>, so only the ensemble's clock is
/// used.
/// </summary>
internal sealed class JobLease(RecipeContext context, ZnodePath path, LockOptions options) : IJobLease
{
    private static readonly CreateOptions WithParents = new() { CreateParents = true };

    private readonly DistributedLock _running = new(context, path.Value, path / "running", options.AsPartOf(RecipeNames.Job));
    private readonly string _identity = options.Identity ?? RecipeContext.DefaultIdentity;

    public async ValueTask<IJobRun?> TryBeginAsync(TimeSpan interval = default, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(interval, TimeSpan.Zero);
        await LeaveContext.Now();
        while (true)
        {
            await EnsureAsync(cancellationToken);
            IDistributedLockHandle? hold = await _running.TryAcquireAsync(cancellationToken: cancellationToken);
            if (hold is null)
                return null;

            bool begins = false;
            try
            {
                // These reads are sent after the lock was acquired, so they show the completion of the previous run.
                ZnodeStat? own = await context.Client.ExistsAsync(hold.HolderPath!.Value, cancellationToken);
                ZnodeStat? last = await context.Client.ExistsAsync(path, cancellationToken);

                // A znode is missing, so the session ended and the lock was lost. Another process is not necessarily running the job, so
                // retry.
                if (own is not { } now || last is not { } run)
                    continue;

                begins = run.Version == 0 || now.Ctime - run.Mtime >= interval.TotalMilliseconds;
                return begins ? new JobRun(context, path, hold, _identity) : null;
            }
            finally
            {
                if (!begins)
                    await hold.DisposeAsync();
            }
        }
    }

    /// <summary>Creates the job's persistent znode. A container would be deleted when empty, losing the time of the last run.</summary>
    private async Task EnsureAsync(CancellationToken cancellationToken)
    {
        while (await context.Client.ExistsAsync(path, cancellationToken) is null)
        {
            try
            {
                await context.Client.CreateAsync(path, default, WithParents, cancellationToken);
                return;
            }
            catch (Exception e) when (e is ZnodeExistsException or OutcomeUnknownException)
            {
                // The next iteration checks whether the znode exists.
            }
        }
    }

    private sealed class JobRun(RecipeContext context, ZnodePath path, IDistributedLockHandle hold, string identity) : IJobRun
    {
        public ZnodePath? HolderPath => hold.HolderPath;

        public CancellationToken HandleLostToken => hold.HandleLostToken;

        public long FencingToken => hold.FencingToken;

        public TimeSpan SafeFor => hold.SafeFor;

        public ValueTask<bool> ConfirmAsync(CancellationToken cancellationToken = default) => hold.ConfirmAsync(cancellationToken);

        public CancellationTokenSource CreateLinkedTokenSource(CancellationToken cancellationToken = default) =>
            hold.CreateLinkedTokenSource(cancellationToken);

        public async ValueTask<bool> CompleteAsync(CancellationToken cancellationToken = default)
        {
            await LeaveContext.Now();
            CancellationToken lost = hold.HandleLostToken;
            byte[] mark = Encoding.UTF8.GetBytes(Invariant($"{identity} {hold.FencingToken}"));
            OutcomeUnknownException? unknownOutcome = null;
            while (true)
            {
                try
                {
                    // If this attempt is rejected, an earlier one whose reply was lost may still have succeeded.
                    return await TryRecordAsync(mark, cancellationToken) || (unknownOutcome is not null && await IsRecordedAsync(mark, cancellationToken));
                }
                catch (OutcomeUnknownException e)
                {
                    unknownOutcome = e;
                }
                catch (Exception e) when (unknownOutcome is not null && RetryRules.IsTransient(e))
                {
                    // Keep retrying while the lease is held. After it is lost, stop waiting for the servers.
                    if (RetryRules.IsUnavailable(e) && lost.IsCancellationRequested)
                        throw new OutcomeUnknownException(
                            $"The connection was lost while completing the job {path}. If that was not recorded, the job may run again.",
                            path,
                            unknownOutcome);
                    await Task.Delay(RetryRules.RetryDelay, context.Time, cancellationToken);
                }
            }
        }

        public ValueTask DisposeAsync() => hold.DisposeAsync();

        /// <summary>Records the completion in the job's znode. Returns false if the lease was lost.</summary>
        private async Task<bool> TryRecordAsync(byte[] mark, CancellationToken cancellationToken)
        {
            try
            {
                return (await context.Client.BeginTransaction().GuardedBy(hold).Set(path, mark)
                    .TryCommitAsync(cancellationToken)).Committed;
            }
            catch (SessionLostException)
            {
                return false;
            }
        }

        /// <summary>Checks whether the completion was recorded. The data contains the fencing token, which is unique to this run.</summary>
        private async Task<bool> IsRecordedAsync(byte[] mark, CancellationToken cancellationToken)
        {
            await context.Client.SyncAsync(path, cancellationToken);
            return (await context.Client.TryGetAsync(path, cancellationToken))?.Data.Span.SequenceEqual(mark) == true;
        }
    }
}
