using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Storage;
using Coordination.Server.Threading;
using Coordination.Testing;

namespace Coordination.Server.Tests.Threading;

public sealed class ReadAheadTests
{
    private sealed class Part
    {
        public int Number { get; set; }
    }

    [Fact]
    public void Read_ahead_delivers_its_buffers_in_order_and_reuses_them()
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
    public void Read_ahead_rethrows_a_reader_exception_after_delivering_the_buffers_that_were_already_filled()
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
    public void Disposing_the_read_ahead_cancels_its_blocked_reader()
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
    public void Recovered_state_is_the_same_with_and_without_read_ahead(bool loadAhead, bool replayAhead)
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
    public void Undecodable_log_entry_fails_recovery_with_an_error_that_gives_its_zxid(bool ahead)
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
