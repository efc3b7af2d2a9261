using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Turns the hold of a writer into that of a reader. The reader's znode takes the writer's number, as Curator's does since 5.5, so that no
/// writer who waits can come in between; it is created only if the writer's still exists.
/// </summary>
/// <param name="context">What recipes work with.</param>
/// <param name="readers">The queue, as readers enter it.</param>
/// <param name="policy">When to presume the hold lost.</param>
internal sealed class LockDowngrade(RecipeContext context, ContenderQueue readers, HoldPolicy policy)
{
    private static readonly CreateOptions Ephemeral = new() { Kind = CreateKind.Ephemeral };
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>Gets the reader's hold. The writer's stands until the caller releases it.</summary>
    /// <param name="write">The writer's hold.</param>
    /// <param name="cancellationToken">Cancels; no reader stays behind.</param>
    /// <returns>The reader's hold.</returns>
    /// <exception cref="SessionLostException">The writer's hold is lost.</exception>
    /// <exception cref="NotSupportedException">The names are DistributedLock's.</exception>
    public async Task<Hold> RunAsync(Hold write, CancellationToken cancellationToken)
    {
        if (write.HolderPath is null)
            throw new NotSupportedException(
                "Cannot downgrade a write lock that uses ContenderNaming.Medallion. Release it and acquire a read lock instead.");

        IDisposable sessionKept = context.Client.HoldSession();
        Hold? read = null;
        try
        {
            while (true)
            {
                try
                {
                    return read = await TryAsync(write, sessionKept, cancellationToken);
                }
                catch (Exception e) when (e is ConnectionUnavailableException or OutcomeUnknownException && write.IsHeld)
                {
                    context.Logger.WaitInterrupted(readers.Path, e);
                    await Task.Delay(RetryDelay, context.Time, cancellationToken);
                }
            }
        }
        finally
        {
            if (read is null)
                sessionKept.Dispose();
        }
    }

    private async Task<Hold> TryAsync(Hold write, IDisposable sessionKept, CancellationToken cancellationToken)
    {
        // A name that was never used: what an attempt without an answer may have created is deleted by it.
        string name = $"_c_{Guid.NewGuid():D}-{readers.Kind.BaseName}{write.Contender.Sequence:D10}";
        Contender contender = write.Contender with { Path = readers.Path / name, Waiter = null };
        write.Contender.Waiter?.BeginDowngrade();
        Hold? read = null;
        try
        {
            TransactionOutcome outcome = await CreateAsync(contender, write, cancellationToken);
            if (outcome.Committed)
                read = Hold.TryBegin(context, readers, contender, policy, RecipeNames.ReadLock, sessionKept);
            else if (outcome.Error != ErrorCode.NoNode)
                throw new CoordinationException(
                    outcome.Error, $"The server rejected the downgrade of {write.HolderPath}: {outcome.Error}.", contender.Path);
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

    /// <summary>
    /// Creates the reader with what the writer's znode says at that very moment: a request for the release stands there until its holder
    /// has looked, and would go with the writer.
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
                .CommitAsync(cancellationToken);
            if (outcome.Error != ErrorCode.BadVersion)
                return outcome;

            // If it is gone by now, the next attempt says so.
            if (await context.Client.TryGetAsync(writer, cancellationToken) is { } present)
                (data, version) = (present.Data, present.Stat.Version);
        }
    }
}
