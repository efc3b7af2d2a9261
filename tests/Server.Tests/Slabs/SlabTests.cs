using Coordination.Server.Slabs;

namespace Coordination.Server.Tests.Slabs;

public sealed class SlabTests
{
    [Fact]
    public void Entries_keep_their_values_as_the_slab_grows()
    {
        const int Count = 10_000;
        Slab<Entry> slab = new();
        for (int i = 1; i <= Count; i++)
        {
            int slot = slab.Add();
            Assert.Equal(i, slot);
            slab[slot].Value = i;
        }

        Assert.All(Enumerable.Range(1, Count), slot => Assert.Equal(slot, slab[slot].Value));
    }

    /// <summary>A server has several slabs, so their minimum size matters when many small servers run in one process.</summary>
    [Fact]
    public void Slab_with_few_entries_allocates_little()
    {
        Slab<Entry> slab = new();
        long before = GC.GetAllocatedBytesForCurrentThread();
        for (int i = 0; i < 50; i++)
            slab.Add();
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 1, 1024);
    }

    private struct Entry : ISlabEntry
    {
        public int Value { get; set; }

        public int NextFree { get => Value; set => Value = value; }
    }
}
