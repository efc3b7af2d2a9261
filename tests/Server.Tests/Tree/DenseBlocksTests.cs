using Coordination.Server.Slabs;
using Coordination.Server.Tree;

namespace Coordination.Server.Tests.Tree;

public sealed class DenseBlocksTests
{
    private const int Count = 300;

    [Theory]
    [InlineData(2_000, 2_000)]
    [InlineData(22_000, 22_000)]
    [InlineData(1, 12_000)]
    public void Overwriting_znode_data_at_random_corrupts_nothing_and_keeps_the_memory_overhead_within_one_third(int smallest, int largest)
    {
        Slab<ZnodeRecord> znodes = new();
        ContentBlocks blocks = new(znodes, denseFrom: 200_000);
        Random random = new(1);
        byte[][] values = new byte[Count + 1][];
        for (int i = 0; i < Count; i++)
        {
            int slot = znodes.Add();
            blocks.Add(slot, "name", values[slot] = NewValue(), hasData: true);
        }

        for (int i = 0; i < 3 * Count; i++)
        {
            int slot = random.Next(1, Count + 1);
            blocks.Replace(slot, values[slot] = NewValue(), hasData: true);
            Assert.InRange(blocks.HeldBytes, blocks.LiveBytes, (blocks.LiveBytes * 4 / 3) + (128 << 10));
        }

        for (int slot = 1; slot <= Count; slot++)
            Assert.True(blocks.DataOf(znodes[slot].Content).Span.SequenceEqual(values[slot]));

        byte[] NewValue()
        {
            byte[] value = new byte[random.Next(smallest, largest + 1)];
            Array.Fill(value, (byte)random.Next(256));
            return value;
        }
    }
}
