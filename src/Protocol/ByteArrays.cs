namespace Coordination.Protocol;

/// <summary>Allocates large arrays that a nearly full heap can still hold.</summary>
internal static class ByteArrays
{
    /// <summary>Returns an array with undefined contents.</summary>
    public static byte[] Allocate(int length, bool pinned = false) =>
        RetryAfterCollection(static array => GC.AllocateUninitializedArray<byte>(array.length, array.pinned), (length, pinned));

    public static byte[] Copy(ReadOnlySpan<byte> bytes)
    {
        byte[] copy = Allocate(bytes.Length);
        bytes.CopyTo(copy);
        return copy;
    }

    /// <summary>
    /// Under a heap limit, the collector can refuse a large array while the memory that it has kept for reuse would hold it. Only an
    /// aggressive collection releases that memory.
    /// </summary>
    public static T[] RetryAfterCollection<T, TState>(Func<TState, T[]> allocate, TState state)
    {
        try
        {
            return allocate(state);
        }
        catch (OutOfMemoryException)
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            return allocate(state);
        }
    }
}
