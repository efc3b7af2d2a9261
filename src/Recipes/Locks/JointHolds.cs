using System.Reactive.Disposables;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>The base class of handles for several locks or leases. The handle is lost as soon as any of them is.</summary>
internal abstract class JointHolds : IAsyncDisposable, IDisposable
{
    private readonly RecipeContext _context;
    private readonly Hold[] _holds;
    private readonly CancellationTokenSource _lost = new();
    private readonly CompositeDisposable _following;

    protected JointHolds(RecipeContext context, Hold[] holds)
    {
        _context = context;
        _holds = holds;
        HandleLostToken = _lost.Token;
        _following = [.. holds.Select(hold => hold.Loss.Link(_lost))];
    }

    /// <summary>Canceled when any of the locks or leases is lost. The token stays usable after the handle is disposed.</summary>
    public CancellationToken HandleLostToken { get; }

    public TimeSpan SafeFor => Kept.Min(static hold => (TimeSpan?)hold.SafeFor) ?? TimeSpan.Zero;

    /// <summary>The locks or leases that have not been released individually.</summary>
    private IEnumerable<Hold> Kept => _holds.Where(static hold => !hold.IsReleased);

    public async ValueTask<bool> ConfirmAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        Hold[] holds = [.. Kept];
        if (holds.Length == 0 || !Array.TrueForAll(holds, static hold => hold.IsHeld))
            return false;

        // A transaction checks only paths, and a name without a UUID may now belong to another holder. Confirm each lock separately.
        if (Array.Exists(holds, static hold => hold.HolderPath is null))
            return await AllExistAsync(holds, cancellationToken);

        try
        {
            IZnodeTransaction checks = _context.Client.BeginTransaction();
            foreach (Hold hold in holds)
                checks.Check(hold.Contender.Path, -1);
            return (await checks.TryCommitAsync(cancellationToken)).Committed && Array.TrueForAll(holds, static hold => hold.IsHeld);
        }
        catch (Exception e) when (RetryRules.IsWriteRejection(e))
        {
            // Servers with a full disk reject this transaction. Confirming each lock separately still works then.
            return await AllExistAsync(holds, cancellationToken);
        }
        catch (Exception e) when (e is CoordinationException or ObjectDisposedException || RetryRules.IsUnavailable(e))
        {
            return false;
        }
    }

    public CancellationTokenSource CreateLinkedTokenSource(CancellationToken cancellationToken = default) =>
        new LinkedSource(Array.ConvertAll(_holds, static hold => hold.Loss), cancellationToken);

    public void Dispose() => _ = ReleaseAsync();

    public async ValueTask DisposeAsync()
    {
        await LeaveContext.Now();
        await ReleaseAsync();
    }

    private static async Task<bool> AllExistAsync(Hold[] holds, CancellationToken cancellationToken) =>
        Array.TrueForAll(await Task.WhenAll(holds.Select(hold => hold.ConfirmAsync(cancellationToken).AsTask())), static exists => exists);

    private Task ReleaseAsync()
    {
        _following.Dispose();
        return Task.WhenAll(_holds.Select(static hold => hold.DisposeAsync().AsTask()));
    }
}

/// <summary>The public handle of a composite lock. A lock that the caller named twice appears twice in <c>Holds</c>.</summary>
internal sealed class CompositeLockHandle(RecipeContext context, Hold[] holds) : JointHolds(context, holds), IDistributedCompositeLockHandle
{
    public IReadOnlyList<IFenced> Holds { get; } = holds;
}

internal sealed class SemaphoreLeases(RecipeContext context, Hold[] holds, TimeSpan? maximumHoldTime)
    : JointHolds(context, holds), IDistributedSemaphoreLeases
{
    public IReadOnlyList<IDistributedSemaphoreHandle> Leases { get; } = [.. holds.Select(hold => new SemaphoreHandle(hold, maximumHoldTime))];
}
