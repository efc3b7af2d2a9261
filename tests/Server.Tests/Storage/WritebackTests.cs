using Coordination.Protocol;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Runtime.Persistence;
using Coordination.Testing;

namespace Coordination.Server.Tests.Storage;

public sealed class WritebackTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly FailingDisk _disk = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(true, 3)]
    [InlineData(false, 0)]
    public void Writeback_of_a_large_log_batch_starts_before_the_fsync_only_if_forceSync_is_on(bool forceSync, int expected)
    {
        int writebacks = 0;
        _disk.Calling = (call, _) => writebacks += call is "sync_file_range" ? 1 : 0;
        using (StorageEngine engine = Open(forceSync))
        {
            Entries.WriteSnapshot(engine, 0);
            engine.AppendAndFlush(Entries.Batch(1, 7, Large));
        }

        using StorageEngine reopened = Open();
        List<byte[]> replayed = [];
        reopened.Recovery.Replay((_, entry) => replayed.Add(entry.ToArray()));
        Assert.Equal(expected, writebacks);
        Assert.Equal(Enumerable.Range(1, 7).Select(static zxid => Large(zxid)), replayed);
    }

    [Fact]
    public void Failed_log_writeback_stops_further_appends_and_loses_no_acknowledged_entry()
    {
        using (StorageEngine engine = Open())
        {
            Entries.WriteSnapshot(engine, 0);
            engine.AppendAndFlush(Entries.Batch(1, 1));
            _disk.Calling = static (call, path) =>
            {
                if (call is "sync_file_range")
                    throw new DiskSyncException(call, path, 5, "Input/output error");
            };

            Assert.Throws<DiskSyncException>(() => engine.AppendAndFlush(Entries.Batch(2, 3, Large)));
            _disk.Calling = null;
            Assert.Throws<InvalidOperationException>(() => engine.AppendAndFlush(Entries.Batch(engine.Last.Value + 1, 1)));
        }

        using StorageEngine reopened = Open();
        Assert.True(reopened.Recovery.Last >= new Zxid(1));
    }

    private static byte[] Large(long zxid) => Entries.Data(zxid, 140_000);

    private StorageEngine Open(bool forceSync = true) =>
        StorageEngine.Open(_disk, new StorageOptions { DataDirectory = _directory.Path, ForceSync = forceSync });
}
