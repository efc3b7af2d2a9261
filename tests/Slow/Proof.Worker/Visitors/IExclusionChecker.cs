namespace Coordination.Proof.Worker.Visitors;

/// <summary>
/// A contender that repeatedly enters one critical section. <paramref name="Number"/> distinguishes contenders of the same process and
/// section.
/// </summary>
internal sealed record Visitor(string Process, string Section, int Number);

/// <summary>
/// Checks mutual exclusion as contenders enter and leave critical sections. A contender waits for each acknowledgement before it continues.
/// </summary>
internal interface IExclusionChecker
{
    /// <summary>Registers a contender, so that starvation is detected if it never enters its critical section.</summary>
    Task JoinAsync(Visitor visitor);

    /// <summary>
    /// Reports that a contender has entered its critical section. <paramref name="claimsOwnership"/> returns false once the contender knows that
    /// it has lost the lock.
    /// </summary>
    Task EnterAsync(Visitor visitor, bool exclusive, Func<bool> claimsOwnership);

    /// <summary>Reports that a write lock is downgraded to a read lock.</summary>
    Task DowngradeAsync(Visitor visitor);

    /// <summary>Reports that a contender is about to release its lock, or has finished its operation.</summary>
    Task LeaveAsync(Visitor visitor);

    /// <summary>Unregisters a contender, even if it is in its critical section.</summary>
    void Forget(Visitor visitor);
}
