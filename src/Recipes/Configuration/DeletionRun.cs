namespace Coordination.Recipes;

/// <summary>
/// Remembers the values from before a series of deletes, so that they can be restored if the root is deleted too. A recursive delete
/// removes the root last, and the source may reload several times before then.
/// </summary>
internal sealed class DeletionRun(TimeProvider time)
{
    /// <summary>
    /// A delete after a longer pause than this starts a new series, so that a key that was deliberately removed earlier is not restored.
    /// </summary>
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(10);

    private long _lastDelete;

    /// <summary>The values that were in effect and those that were in the fallback file, or null if the last change was not a delete.</summary>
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
