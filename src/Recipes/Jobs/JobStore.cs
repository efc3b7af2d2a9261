using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// The znodes of one job: the persistent <c>state</c> and <c>attempts</c>, the lock <c>running</c>, and one ephemeral znode per instance
/// under <c>instances</c>. Every write of <c>attempts</c> also writes <c>state</c>, whose version therefore guards both.
/// </summary>
internal sealed class JobStore(RecipeContext context, ZnodePath path)
{
    public ZnodePath Path { get; } = path;

    public ZnodePath StatePath { get; } = path / "state";

    public ZnodePath AttemptsPath { get; } = path / "attempts";

    public ZnodePath LockPath { get; } = path / "running";

    public ZnodePath InstancesPath { get; } = path / "instances";

    /// <summary>Throws unless the job name is a valid znode name without leading or trailing white space.</summary>
    public static void CheckName(string name)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        string? reason = name.Contains('/', StringComparison.Ordinal) ? "it contains a slash"
            : name.AsSpan().Trim().Length < name.Length ? "it starts or ends with white space"
            : ZnodePath.Violation("/" + name);
        if (reason is not null)
            throw new ArgumentException(OneLine($"'{name}' is not a valid job name: {reason}."), nameof(name));
    }

    public static async Task<IReadOnlyList<string>> ListAsync(ICoordinationClient client, ZnodePath parent, CancellationToken cancellationToken)
    {
        try
        {
            return (await client.GetChildrenAsync(parent, cancellationToken)).Names;
        }
        catch (ZnodeNotFoundException)
        {
            return [];
        }
    }

    /// <summary>
    /// Updates the job record in a transaction that commits only if the lock is still held. Retries after version conflicts and outages
    /// until the lock is lost.
    /// </summary>
    /// <param name="holder">The job's lock, or null to write without it.</param>
    /// <param name="change">
    /// Returns the new record. It must be idempotent, because it can receive its own result after a lost reply.
    /// </param>
    /// <param name="lost">Ends the retries.</param>
    /// <returns>The stored record.</returns>
    /// <exception cref="SessionLostException">The lock was lost.</exception>
    public async Task<JobRecord?> UpdateAsync(IFenced? holder, Func<JobRecord?, JobRecord?> change, CancellationToken lost)
    {
        while (!lost.IsCancellationRequested)
        {
            TransactionOutcome outcome;
            try
            {
                Znode? znode = await context.Client.TryGetAsync(StatePath, lost);
                Znode? attempts = await context.Client.TryGetAsync(AttemptsPath, lost);
                JobRecord? before = znode is null ? null : JobRecord.Parse(znode, attempts);
                if (change(before) is not { } after || after == before)
                    return before;

                IZnodeTransaction write = context.Client.BeginTransaction();
                write = holder is null ? write : write.GuardedBy(holder);
                write = znode is null ? write.Create(StatePath, after.ToBytes()) : write.Set(StatePath, after.ToBytes(), znode.Stat.Version);
                if (after.Attempts != before?.Attempts)
                    write = attempts is null ? write.Create(AttemptsPath, after.Attempts.ToBytes()) : write.Set(AttemptsPath, after.Attempts.ToBytes());
                outcome = await write.TryCommitAsync(lost);
                if (outcome.Committed)
                    return after;
            }
            catch (Exception e) when (RetryRules.IsTransient(e) || RetryRules.IsWriteRejection(e) || e is OperationCanceledException)
            {
                TimeSpan delay = RetryRules.IsWriteRejection(e) ? RetryRules.WriteRejectionDelay : RetryRules.RetryDelay;
                await Task.Delay(delay, context.Time, lost).ConfigureAwait(RetryRules.NoThrow);
                continue;
            }

            if (holder is not null && outcome is { FailedIndex: 0, Error: ErrorCode.NoNode })
                break;
            if (outcome.Error is not (ErrorCode.BadVersion or ErrorCode.NodeExists or ErrorCode.NoNode))
                throw new CoordinationException(outcome.Error, $"The server rejected the write to {StatePath}: {outcome.Error}.", StatePath);
        }

        throw new SessionLostException($"The lock {LockPath} was lost.", LockPath);
    }
}
