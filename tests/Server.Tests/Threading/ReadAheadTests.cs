using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Storage;
using Coordination.Server.Threading;
using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting;

/// <summary>A second thread reads ahead of the thread that rebuilds the state, without changing the result.</summary>
public sealed class ReadAheadTests
{
    private sealed class Part
    {
        public int Number { get; set; }
    }

    [Fact]
    public void Buffers_are_delivered_in_order_and_reused()
    {
        int created = 0;
        using ReadAhead<Part> ahead = new(() => new Part { Number = ++created }, reader =>
        {
            for (int i = 0; i < 10_000; i++)
            {
                Part part = reader.Rent();
                part.Number = i;
                reader.Publish(part);
            }
        });
        int expected = 0;
        while (ahead.Take() is { } part)
            Assert.Equal(expected++, part.Number);
        Assert.Equal(10_000, expected);
        Assert.InRange(created, 1, 8);
        Assert.Null(ahead.Take());
    }

    [Fact]
    public void Reader_exception_is_thrown_after_the_completed_buffers_are_delivered()
    {
        using ReadAhead<Part> ahead = new(() => new Part(), reader =>
        {
            reader.Publish(reader.Rent());
            throw new JuteFormatException(JuteError.InvalidValue, 0, "damaged");
        });
        Assert.NotNull(ahead.Take());
        Assert.Equal("damaged", Assert.Throws<JuteFormatException>(ahead.Take).Message);
    }

    [Fact]
    public void Dispose_cancels_a_blocked_reader()
    {
        bool cancelled = false;
        ReadAhead<Part> ahead = new(() => new Part(), reader =>
        {
            try
            {
                while (true)
                    reader.Publish(reader.Rent());
            }
            catch (OperationCanceledException)
            {
                cancelled = true;
                throw;
            }
        });
        Assert.NotNull(ahead.Take());
        ahead.Dispose();
        Assert.True(cancelled);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public void State_is_the_same_with_and_without_read_ahead(bool loadAhead, bool replayAhead)
    {
        using TempDirectory directory = new();
        StorageOptions options = new() { DataDirectory = directory.Path, PreAllocSizeKiB = 64 };
        using (StorageEngine engine = StorageEngine.Open(PhysicalDisk.Instance, options))
        {
            Entries.WriteSnapshot(engine, 0);
            engine.AppendAndFlush(Entries.Batch(1, 1000));
            engine.AppendAndFlush(Entries.Batch(
                1001, 200, static zxid => zxid % 3 == 0 ? Entries.Data(zxid, 20_000) : Entries.Error(zxid)));
        }

        using StorageEngine reopened = StorageEngine.Open(PhysicalDisk.Instance, options);
        RecoveredState state = StateRebuild.Run(reopened.Recovery, loadAhead, replayAhead, out _);
        Assert.Equal((new Zxid(1200), 1200, 1000), (state.LastZxid, state.Replayed, state.Sessions.Ordered().Length));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Undecodable_entry_is_refused_with_its_zxid(bool ahead)
    {
        using TempDirectory directory = new();
        StorageOptions options = new() { DataDirectory = directory.Path, PreAllocSizeKiB = 64 };
        using (StorageEngine engine = StorageEngine.Open(PhysicalDisk.Instance, options))
        {
            Entries.WriteSnapshot(engine, 0);
            byte[] nothing = Entries.Error(700);
            nothing[28] = 0x55;
            engine.AppendAndFlush(Entries.Batch(1, 999, zxid => zxid == 700 ? nothing : Entries.Session(zxid)));
        }

        using StorageEngine reopened = StorageEngine.Open(PhysicalDisk.Instance, options);
        CorruptLogException rejection = Assert.Throws<CorruptLogException>(
            () => StateRebuild.Run(reopened.Recovery, loadAhead: ahead, replayAhead: ahead, out _));
        Assert.Contains("transaction 0x2bc cannot be decoded", rejection.Message, StringComparison.Ordinal);
    }
}
