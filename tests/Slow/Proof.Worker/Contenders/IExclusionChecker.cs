namespace Coordination.Proof.Worker.Contenders;

/// <summary>
/// Identifies a contender for one critical section. <paramref name="Number"/> tells apart contenders in the same process.
/// </summary>
internal sealed record ContenderId(string Process, string Section, int Number);

/// <summary>
/// Checks mutual exclusion as contenders enter and leave critical sections. A contender waits for each acknowledgement before it continues.
/// </summary>
internal interface IExclusionChecker
{
    /// <summary>Registers a contender, so that the checker reports starvation if the contender never enters its critical section.</summary>
    Task JoinAsync(ContenderId contender);

    /// <summary>
    /// Reports that a contender has entered its critical section. <paramref name="claimsOwnership"/> returns false once the contender knows that
    /// it has lost the lock.
    /// </summary>
    Task EnterAsync(ContenderId contender, bool exclusive, Func<bool> claimsOwnership);

    Task DowngradeAsync(ContenderId contender);

    /// <summary>Reports that a contender is about to release its lock, or has finished its operation.</summary>
    Task LeaveAsync(ContenderId contender);

    /// <summary>Unregisters a contender, even if it is in its critical section.</summary>
    void Forget(ContenderId contender);
}
