using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>Specifies how lock znodes are named, which determines the client libraries that can share the lock.</summary>
/// <remarks>
/// A lock waits for earlier contenders of every naming, but other libraries wait only for their own.
/// Semaphores, elections, job leases and partitions always use Curator's naming.
/// </remarks>
public enum ContenderNaming
{
    /// <summary>
    /// Uses Curator's names: <c>lock-</c>, <c>__READ__</c> and <c>__WRIT__</c>. Provides mutual exclusion with Curator and with kazoo locks
    /// that are subclassed to use these names, but not with unmodified kazoo.
    /// </summary>
    Curator,

    /// <summary>Uses Curator's names, and does not report the znodes of kazoo's locks as incompatible.</summary>
    /// <remarks>
    /// Mutual exclusion with kazoo requires its locks to wait for Curator's names too (<c>extra_lock_patterns</c>). A Curator client on the
    /// same path still ignores kazoo's znodes.
    /// </remarks>
    CuratorHonouringKazoo,

    /// <summary>
    /// Uses kazoo's names: <c>__lock__</c> and <c>__rlock__</c>. Use it for paths that only Python and .NET clients lock.
    /// </summary>
    Kazoo,

    /// <summary>
    /// Uses the names of the DistributedLock.ZooKeeper package: <c>lock-</c>, <c>read-</c> and <c>write-</c>, with a sequence number and no
    /// prefix.
    /// </summary>
    /// <remarks>
    /// Provides mutual exclusion with that package, so you can migrate one process at a time. A <c>lock-</c> znode also provides mutual
    /// exclusion with this library's <see cref="Curator"/> naming. Because these names can be reused, <see cref="IFenced.HolderPath"/> is
    /// <see langword="null"/>, the lock cannot guard a transaction, and a write lock cannot be downgraded. Fencing tokens are not affected.
    /// </remarks>
    Medallion,
}
