using System.Buffers;
using System.Collections.Concurrent;
using System.Numerics;

namespace Coordination.Protocol;

/// <summary>
/// Pools byte buffers. The shared pool keeps dozens of arrays of each size, even when a limited heap is full. Arrays that are
/// large for the heap are therefore held weakly: they are reused until a full collection frees them.
/// </summary>
internal static class BufferPool
{
    private const long SmallHeap = 4L << 30;
    private const int MaxSizeBits = 30;

    private static readonly int MaxShared = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes < SmallHeap ? 64 << 10 : 64 << 20;

    /// <summary>The returned arrays, by the binary logarithm of their length.</summary>
    private static readonly ConcurrentStack<WeakReference<byte[]>>[] Large =
        [.. Enumerable.Range(0, MaxSizeBits + 1).Select(static _ => new ConcurrentStack<WeakReference<byte[]>>())];

    public static byte[] Rent(int length) =>
        IsLarge(length) ? RentLarge(length) : ByteArrays.RetryAfterCollection(static length => ArrayPool<byte>.Shared.Rent(length), length);

    public static byte[] RentExactly(int length) => IsLarge(length) ? ByteArrays.Allocate(length) : Rent(length);

    public static void Return(byte[] bytes)
    {
        // An exact array that is less than twice the largest shared size is dropped, because no large request would take it.
        if (!IsLarge(bytes.Length))
            ArrayPool<byte>.Shared.Return(bytes);
        else if (bytes.Length >= 2 * MaxShared)
            Large[int.Log2(bytes.Length)].Push(new(bytes));
    }

    // The shared pool allocates still larger arrays without keeping them.
    private static bool IsLarge(int length) => length > MaxShared && length <= 1 << MaxSizeBits;

    private static byte[] RentLarge(int length)
    {
        int size = (int)BitOperations.RoundUpToPowerOf2((uint)length);
        while (Large[int.Log2(size)].TryPop(out WeakReference<byte[]>? returned))
        {
            if (returned.TryGetTarget(out byte[]? bytes))
                return bytes;
        }

        return ByteArrays.Allocate(size);
    }
}
