using Coordination.Protocol;
using Coordination.Server.Consensus;

namespace Coordination.Server.Tests.Consensus;

public sealed class LogBatchTests
{
    [Theory]
    [InlineData(1 << 20, 1)]
    [InlineData(20 << 20, 1)]
    [InlineData(16, 500_000)]
    public void Clearing_a_large_batch_releases_its_memory(int length, int entries)
    {
        LogBatch batch = new();
        byte[] entry = new byte[length];
        for (int i = 1; i <= entries; i++)
            batch.Add(new Zxid(i), entry);
        batch.Clear();

        Assert.InRange(batch.Bytes.GetSpan().Length, Math.Min(length, 1 << 20), 8 << 20);
        Assert.InRange(batch.Entries.Capacity, 0, 100_000);
        batch.Bytes.Dispose();
    }
}
