using System.Buffers;

namespace Coordination.Protocol;

/// <summary>
/// Pools the buffers of connections. The shared pool keeps dozens of arrays of each size, even when a limited heap is full. In a small heap,
/// large arrays therefore come from a pool that keeps only two of each size.
/// </summary>
internal static class BufferPool
{
    private const long SmallHeap = 4L << 30;

    private static readonly long Heap = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>Larger arrays are left to the garbage collector.</summary>
    public static readonly int MaxPooled = (int)Math.Clamp(Heap / 64, 2 << 20, 1 << 30);

    private static readonly int MaxShared = Heap < SmallHeap ? 64 << 10 : int.MaxValue;
    private static readonly ArrayPool<byte> Bounded = ArrayPool<byte>.Create(MaxPooled, maxArraysPerBucket: 2);

    public static byte[] Rent(int length) => length <= MaxShared ? ArrayPool<byte>.Shared.Rent(length) : Bounded.Rent(length);

    public static void Return(byte[] bytes)
    {
        if (bytes.Length > MaxPooled)
            return;

        if (bytes.Length <= MaxShared)
            ArrayPool<byte>.Shared.Return(bytes);
        else
            Bounded.Return(bytes);
    }
}
