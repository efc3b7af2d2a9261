using Coordination.Recipes;

namespace Samples.UnitTests;

/// <summary>The code under test. It sends invoices from only one machine at a time.</summary>
/// <param name="locks">The provider that creates the lock.</param>
public sealed class InvoiceRun(IDistributedLockProvider locks)
{
    /// <summary>Sends invoices until none are left or the lock is lost.</summary>
    /// <param name="sendNext">Sends the next invoice, or returns false if none are left.</param>
    /// <returns>The number of invoices sent, or null if another machine holds the lock.</returns>
    public async Task<int?> RunAsync(Func<CancellationToken, Task<bool>> sendNext)
    {
        await using IDistributedLockHandle? handle = await locks.CreateLock("invoices").TryAcquireAsync();
        if (handle is null)
            return null;

        using CancellationTokenSource work = handle.CreateLinkedTokenSource();
        int sent = 0;
        while (!work.IsCancellationRequested && await sendNext(work.Token))
            sent++;
        return sent;
    }
}
