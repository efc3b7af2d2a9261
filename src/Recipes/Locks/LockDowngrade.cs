using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Converts a write lock to a read lock. As in Curator 5.5 and later, the reader's znode reuses the writer's sequence number, so that no
/// waiting writer can come in between. It is created only if the writer's znode still exists.
/// </summary>
internal sealed class LockDowngrade(RecipeContext context, ContenderQueue readers, HoldPolicy policy)
{
    private static readonly CreateOptions Ephemeral = new() { Kind = CreateKind.Ephemeral };
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Acquires the read lock. The write lock stays held until the caller releases it. If the call is canceled, the reader's znode is
    /// deleted.
    /// </summary>
    /// <exception cref="SessionLostException">The write lock was lost.</exception>
    /// <exception cref="NotSupportedException">The lock uses <see cref="ContenderNaming.Medallion"/> naming.</exception>
    public async Task<Hold> RunAsync(Hold write, CancellationToken cancellationToken)
    {
        if (write.HolderPath is null)
            throw new NotSupportedException(
                "Cannot downgrade a write lock that uses ContenderNaming.Medallion. Release it and acquire a read lock instead.");

        IDisposable sessionHold = context.Client.HoldSession();
        Hold? read = null;
        try
        {
            while (true)
            {
                try
                {
                    return read = await TryAsync(write, sessionHold, cancellationToken);
                }
                catch (Exception e) when ((RetryRules.IsUnavailable(e) || e is OutcomeUnknownException) && write.IsHeld)
                {
                    context.Logger.WaitInterrupted(readers.Path, e);
                    await Task.Delay(RetryDelay, context.Time, cancellationToken);
                }
            }
        }
        finally
        {
            if (read is null)
                sessionHold.Dispose();
        }
    }

    private async Task<Hold> TryAsync(Hold write, IDisposable sessionHold, CancellationToken cancellationToken)
    {
        // Each attempt uses a new name, because the cleanup of an attempt with an unknown outcome deletes its znode by name.
        string name = Invariant($"_c_{Guid.NewGuid():D}-{readers.Kind.BaseName}{write.Contender.Sequence:D10}");
        Contender contender = write.Contender with { Path = readers.Path / name, Waiter = null };
        write.Contender.Waiter?.BeginDowngrade();
        Hold? read = null;
        try
        {
            TransactionOutcome outcome = await CreateAsync(contender, write, cancellationToken);
            if (outcome.Committed)
            {
                contender = contender with { ZnodeCzxid = await CzxidAsync(contender, outcome, cancellationToken) };
                read = Hold.TryBegin(context, readers, contender, policy, RecipeNames.ReadLock, sessionHold);
            }
            else if (outcome.Error != ErrorCode.NoNode)
            {
                throw new CoordinationException(
                    outcome.Error, $"The server rejected the downgrade of {write.HolderPath}: {outcome.Error}.", contender.Path);
            }

            return read ?? throw new SessionLostException(
                $"Cannot downgrade the write lock {write.HolderPath} because it was lost. Stop the work that it protects.",
                write.HolderPath);
        }
        finally
        {
            if (read is null)
                readers.Abandon(contender);
        }
    }

    /// <summary>Returns the zxid by which a waiter's note names the reader. Apache ZooKeeper leaves it out of the transaction's reply.</summary>
    private async ValueTask<long> CzxidAsync(Contender reader, TransactionOutcome creation, CancellationToken cancellationToken)
    {
        if (creation.Results is [.., { Stat.Czxid: > 0 and long created }])
            return created;

        try
        {
            return (await context.Client.ExistsAsync(reader.Path, cancellationToken))?.Czxid ?? reader.Czxid;
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            // The downgrade has succeeded. Only the search for deadlocks needs the zxid.
            return reader.Czxid;
        }
    }

    /// <summary>
    /// Creates the reader's znode with the current data of the writer's znode, so that a release request that the holder has not read yet
    /// is not lost. The note of the writer's wait and its <see cref="OverdueMark"/> are left out.
    /// </summary>
    private async Task<TransactionOutcome> CreateAsync(Contender reader, Hold write, CancellationToken cancellationToken)
    {
        ZnodePath writer = write.Contender.Path;
        (ReadOnlyMemory<byte> data, int version) = (reader.Data, 0);
        while (true)
        {
            TransactionOutcome outcome = await context.Client.BeginTransaction()
                .GuardedBy(write)
                .Check(writer, version)
                .Create(reader.Path, data, Ephemeral)
                .TryCommitAsync(cancellationToken);
            if (outcome.Error != ErrorCode.BadVersion)
                return outcome;

            // The writer's data has changed, so retry with the new data. If its znode is gone, the retry fails with NoNode.
            if (await context.Client.TryGetAsync(writer, cancellationToken) is { } present)
            {
                string text = HeldLock.RemoveFrom(OverdueMark.RemoveFrom(Encoding.UTF8.GetString(present.Data.Span)));
                (data, version) = (Encoding.UTF8.GetBytes(text), present.Stat.Version);
            }
        }
    }
}
