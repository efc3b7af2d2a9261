namespace Coordination.Recipes;

/// <summary>
/// Remembers the values from before a series of deletes. A recursive delete removes the root last, and a slow one outlasts the quiet period.
/// </summary>
/// <param name="time">The clock.</param>
internal sealed class DeletionRun(TimeProvider time)
{
    /// <summary>A delete that follows a longer pause starts a new series, so that a key that was removed on purpose does not return.</summary>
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

/// <summary>What an update did to the znodes.</summary>
internal enum ZnodeChangeKind
{
    None,
    OnlyDeleted,
    Written,
}
