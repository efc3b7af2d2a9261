using Coordination.Protocol;

namespace Coordination.Server.Tests.Runtime;

/// <summary>These tests count and force garbage collections, so they run alone.</summary>
[Collection(nameof(NonParallel))]
public sealed class ByteArraysTests
{
    private const int Length = 1 << 20;
    private const int TooLong = int.MaxValue;

    [Fact]
    public void An_array_that_was_refused_is_allocated_after_a_full_collection()
    {
        int collections = GC.CollectionCount(GC.MaxGeneration);

        byte[] bytes = ByteArrays.RetryAfterCollection(
            static before => new byte[GC.CollectionCount(GC.MaxGeneration) > before ? Length : TooLong], collections);

        Assert.Equal(Length, bytes.Length);
    }

    [Fact]
    public void An_array_that_fits_is_allocated_once()
    {
        int attempts = 0;

        ByteArrays.RetryAfterCollection(_ => new byte[++attempts], state: 0);

        Assert.Equal(1, attempts);
    }

    [Fact]
    public void The_pool_keeps_nothing_for_an_array_that_it_cannot_rent_again()
    {
        int largestShared = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes < 4L << 30 ? 64 << 10 : 64 << 20;
        byte[] bytes = BufferPool.RentExactly(largestShared + 1);
        BufferPool.Return(BufferPool.RentExactly(bytes.Length));
        long before = GC.GetAllocatedBytesForCurrentThread();

        BufferPool.Return(bytes);

        Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());
    }

    [Fact]
    public void An_array_that_never_fits_still_fails() => Assert.Throws<OutOfMemoryException>(static () => ByteArrays.Allocate(TooLong));
}
