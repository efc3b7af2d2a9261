using System.Text;
using System.Threading.Channels;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Deletes the stored assignment when a recipe of the client needs its space in a quota. The members remember it, so no partition moves. A move
/// would release locks that the quota may not admit again.
/// </summary>
internal sealed class AssignmentEviction(RecipeContext context, ZnodePath path, string identity)
{
    /// <summary>Lets the members read a new assignment, and a move free its waiters' space. It ends before a refused recipe tries again.</summary>
    public static readonly TimeSpan Delay = BackgroundLoop.RetryDelay / 2;

    // Covers what a lock or a registration stores besides an identity.
    private const int ProbeMargin = 1024;

    /// <summary>Runs until it is canceled, and then throws.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        Channel<bool> wake = SignalChannel.Create();
        using IDisposable refusals = PerClient<QuotaRefusals>.Of(context).Subscribe(() => wake.Writer.TryWrite(true));

        // A failure needs no retry, because the next refusal wakes this loop again.
        await foreach (bool _ in wake.Reader.ReadAllAsync(stop))
            await EvictIfFullAsync(stop).ConfigureAwait(RetryRules.NoThrow);
    }

    /// <summary>Deletes one version of the assignment with a warning. Returns false if the deletion is refused.</summary>
    public async Task<bool> EvictAsync(int version, CancellationToken stop)
    {
        ICoordinationClient client = context.Client;
        if (await client.TryGetAsync(path, stop) is { Stat.EphemeralOwner: 0 } znode && PartitionAssignment.Read(znode.Data) is not null)
        {
            IZnodeTransaction deletion = (await client.NamesAsync(path, stop)).Where(AssignmentReference.IsName)
                .Aggregate(client.BeginTransaction(), (transaction, name) => transaction.Delete(path / name))
                .Delete(path, version);
            TransactionOutcome outcome = await deletion.TryCommitAsync(stop);
            if (!outcome.Committed)
                return outcome.Error is ErrorCode.NoNode or ErrorCode.BadVersion;
            if (!znode.Data.IsEmpty)
                context.Logger.AssignmentEvicted(path);
        }

        await AssignmentReference.FreeAsync(client, path.Parent, stop);
        return true;
    }

    private async Task EvictIfFullAsync(CancellationToken stop)
    {
        Task delay = Task.Delay(Delay, context.Time, stop);
        ZnodeStat? stored = await context.Client.ExistsAsync(path, stop);
        await delay;
        if (await IsQuotaFullAsync(stop))
            await EvictAsync(stored?.Version ?? 0, stop);
    }

    /// <summary>Tries a create in a transaction that cannot commit. The refusal may have come from another quota, or may be over.</summary>
    private async Task<bool> IsQuotaFullAsync(CancellationToken stop)
    {
        if (await context.Client.ExistsAsync(path.Parent, stop) is null)
            return false;

        byte[] data = new byte[ProbeMargin + Encoding.UTF8.GetByteCount(identity)];
        TransactionOutcome outcome = await context.Client.BeginTransaction()
            .Create(path.Parent / "probe", data, new() { Kind = CreateKind.Ephemeral })
            .Check(path.Parent, int.MaxValue)
            .TryCommitAsync(stop);
        return outcome.Error == ErrorCode.QuotaExceeded;
    }
}
