using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

internal class LockHandle(Hold hold) : HoldHandle(hold, typeof(IDistributedLockHandle)), IDistributedLockHandle
{
    ZnodePath? IFenced.HolderPath => Checked.HolderPath;

    public CancellationToken ReleaseRequestedToken => Checked.ReleaseRequestedToken;

    public long FencingToken => Checked.FencingToken;
}

internal sealed class WriteLockHandle(Hold hold, LockDowngrade downgrade) : LockHandle(hold), IDistributedWriteLockHandle
{
    public async ValueTask<IDistributedLockHandle> DowngradeToReadLockAsync(CancellationToken cancellationToken = default)
    {
        Hold write = Checked;
        await CallerContext.Leave();
        Hold read = await downgrade.RunAsync(write, cancellationToken);
        await DisposeAsync();
        return new LockHandle(read);
    }
}
