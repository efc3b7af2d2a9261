namespace Coordination.Recipes;

/// <summary>Specifies whether a lock can have several holders at the same time.</summary>
public enum LockMode
{
    /// <summary>Only one holder is allowed. Applies to locks and write locks.</summary>
    Exclusive,

    /// <summary>Several holders of the same kind are allowed. Applies to read locks and semaphore leases.</summary>
    Shared,
}
