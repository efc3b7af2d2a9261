using System.Threading.Channels;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Deletes the stored assignment when a quota has no room for a member or a lock. The members remember it, so no partition moves. A move
/// would release locks that the quota may not admit again.
/// </summary>
internal sealed class AssignmentEviction(RecipeContext context, ZnodePath path)
{
    private readonly Channel<bool> _wake = SignalChannel.Create();

    /// <summary>Wraps the receiver of one znode's attempts. A single refusal is ignored, because a move needs more room for a moment.</summary>
    public Action<Exception?> Watch(Action<Exception?> attempted)
    {
        bool wasRefused = false;
        return failure =>
        {
            bool isRefused = failure is CoordinationException { Code: ErrorCode.QuotaExceeded };
            if (isRefused && wasRefused)
                _wake.Writer.TryWrite(true);
            wasRefused = isRefused;
            attempted(failure);
        };
    }

    /// <summary>Runs until it is canceled, and then throws.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();

        // A failure needs no retry, because the next refusal wakes this loop again.
        await foreach (bool _ in _wake.Reader.ReadAllAsync(stop))
            await ((Task)EvictAsync(version: null, stop)).ConfigureAwait(RetryRules.NoThrow);
    }

    /// <param name="version">The only version to delete, or null for any.</param>
    /// <returns>False if the deletion is refused.</returns>
    public async Task<bool> EvictAsync(int? version, CancellationToken stop)
    {
        ICoordinationClient client = context.Client;
        if (await client.TryGetAsync(path, stop) is { Stat.EphemeralOwner: 0 } znode && PartitionAssignment.Read(znode.Data) is not null)
        {
            IZnodeTransaction deletion = (await client.NamesAsync(path, stop)).Where(AssignmentReference.IsName)
                .Aggregate(client.BeginTransaction(), (transaction, name) => transaction.Delete(path / name))
                .Delete(path, version ?? znode.Stat.Version);
            TransactionOutcome outcome = await deletion.CommitAsync(stop);
            if (!outcome.Committed)
                return outcome.Error is ErrorCode.NoNode or ErrorCode.BadVersion;
            if (!znode.Data.IsEmpty)
                context.Logger.AssignmentEvicted(path);
        }

        await AssignmentReference.FreeAsync(client, path.Parent, stop);
        return true;
    }
}
