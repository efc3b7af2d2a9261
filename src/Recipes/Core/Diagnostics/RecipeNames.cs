namespace Coordination.Recipes;

/// <summary>The values of the tag <c>coordination.recipe</c>.</summary>
internal static class RecipeNames
{
    public const string Lock = "lock";

    public const string ReadLock = "read_lock";

    public const string WriteLock = "write_lock";

    public const string Semaphore = "semaphore";

    /// <summary>The entry lock that clients hold while they wait for a semaphore lease.</summary>
    public const string SemaphoreEntryLock = "semaphore_door";

    /// <summary>
    /// Several locks that are acquired together. The hold duration and the loss of each individual lock are also recorded with the tag
    /// value <see cref="Lock"/>.
    /// </summary>
    public const string CompositeLock = "composite_lock";

    /// <summary>A leadership term, in any election layout.</summary>
    public const string Latch = "latch";

    /// <summary>A scheduled job or a job lease.</summary>
    public const string Job = "job";

    public const string Partition = "partition";
}
