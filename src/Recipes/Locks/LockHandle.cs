using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

internal class LockHandle(Hold hold, TimeSpan? maximumHoldTime)
    : HoldHandle(hold, typeof(IDistributedLockHandle), maximumHoldTime), IDistributedLockHandle
{
    ZnodePath? IFenced.HolderPath => Checked.HolderPath;

    public CancellationToken ReleaseRequestedToken => Checked.ReleaseRequestedToken;

    public long FencingToken => Checked.FencingToken;
}

internal sealed class WriteLockHandle(Hold hold, LockDowngrade downgrade, TimeSpan? maximumHoldTime)
    : LockHandle(hold, maximumHoldTime), IDistributedWriteLockHandle
{
    private readonly TimeSpan? _maximumHoldTime = maximumHoldTime;

    public async ValueTask<IDistributedLockHandle> DowngradeToReadLockAsync(CancellationToken cancellationToken = default)
    {
        Hold write = Checked;
        await LeaveContext.Now();
        Hold read = await downgrade.RunAsync(write, cancellationToken);
        await DisposeAsync();
        return new LockHandle(read, _maximumHoldTime);
    }
}
