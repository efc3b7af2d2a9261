namespace Coordination.Recipes;

/// <summary>
/// Remembers the values from before a series of deletes, so that they can be restored if the root is deleted too. A recursive delete
/// removes the root last, and the source may reload several times before then.
/// </summary>
internal sealed class DeletionRun(TimeProvider time)
{
    /// <summary>The longest pause within one series of deletes. Keys that were deleted before a longer pause are not restored.</summary>
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(10);

    private long _lastDelete;

    /// <summary>
    /// The values in effect and those in the fallback file before the deletes began. Null if the last change was not a delete.
    /// </summary>
    public (ConfigurationValues InEffect, ConfigurationValues? Saved)? Before { get; private set; }

    /// <summary>Records a change before it takes effect.</summary>
    public void Record(ZnodeChangeKind change, ConfigurationValues inEffect, ConfigurationValues? saved)
    {
        if (change == ZnodeChangeKind.Written)
        {
            Before = null;
        }
        else if (change == ZnodeChangeKind.OnlyDeleted)
        {
            if (Before is null || time.GetElapsedTime(_lastDelete) > MaxPause)
                Before = (inEffect, saved);
            _lastDelete = time.GetTimestamp();
        }
    }
}

internal enum ZnodeChangeKind
{
    None,
    OnlyDeleted,
    Written,
}
