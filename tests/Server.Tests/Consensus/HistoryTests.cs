using Coordination.Protocol;
using Coordination.Server.Consensus;

namespace Coordination.Server.Tests.Consensus;

public sealed class HistoryTests
{
    private static Zxid Z(int epoch, uint counter) => Zxid.Create(epoch, counter);

    private static byte[] Bytes(int length, byte fill = 7)
    {
        byte[] bytes = new byte[length];
        bytes.AsSpan().Fill(fill);
        return bytes;
    }

    [Fact]
    public void Appending_a_non_consecutive_zxid_to_the_history_throws()
    {
        var history = new History(Z(1, 5), 1000);
        Assert.Throws<InvariantException>(() => history.Append(Z(1, 7), Bytes(40)));
        Assert.Throws<InvariantException>(() => history.Append(Z(1, 5), Bytes(40)));
        history.Append(Z(1, 6), Bytes(40));
        history.Append(Z(3, 1), Bytes(40));
        Assert.Throws<InvariantException>(() => history.Append(Z(2, 1), Bytes(40)));
        Assert.Throws<InvariantException>(() => history.Append(Z(4, 2), Bytes(40)));
        Assert.Equal(Z(3, 1), history.Last);
    }

    [Fact]
    public void Entries_are_delivered_once_and_in_order_when_committed_even_before_they_are_locally_durable()
    {
        var history = new History(Z(1, 0), 1000);
        for (uint i = 1; i <= 3; i++)
            history.Append(Z(1, i), Bytes(40, (byte)i));
        Assert.False(history.TryDeliver(out _, out _));
        history.Commit(Z(1, 2));
        Assert.True(history.TryDeliver(out Zxid zxid, out ReadOnlySpan<byte> entry));
        Assert.Equal((Z(1, 1), 1), (zxid, entry[0]));
        history.Persist(Z(1, 3));
        Assert.True(history.TryDeliver(out zxid, out entry));
        Assert.Equal((Z(1, 2), 2), (zxid, entry[0]));
        Assert.False(history.TryDeliver(out _, out _));
    }

    [Fact]
    public void History_throws_if_a_persisted_or_committed_zxid_is_beyond_its_end_or_a_commit_moves_backward()
    {
        var history = new History(Z(1, 4), 1000);
        history.Append(Z(1, 5), Bytes(40));
        Assert.Throws<InvariantException>(() => history.Persist(Z(1, 6)));
        Assert.Throws<InvariantException>(() => history.Commit(Z(1, 6)));
        Assert.Throws<InvariantException>(() => history.Commit(Z(1, 3)));
    }

    [Fact]
    public void History_keeps_delivered_entries_until_they_are_durable()
    {
        var history = new History(Z(1, 0), maxBytes: 40);
        for (uint i = 1; i <= 5; i++)
        {
            history.Append(Z(1, i), Bytes(40));
            history.Commit(Z(1, i));
            Assert.True(history.TryDeliver(out _, out _));
        }

        Assert.Equal((Z(1, 0), 200L), (history.Base, history.BytesAheadOfDisk));
        history.Persist(Z(1, 2));
        history.Append(Z(1, 6), Bytes(40));
        Assert.Equal((Z(1, 2), 120L), (history.Base, history.BytesAheadOfDisk));
    }

    [Fact]
    public void History_evicts_its_oldest_entries_only_after_they_are_delivered()
    {
        var history = new History(Z(1, 0), maxBytes: 200);
        for (uint i = 1; i <= 20; i++)
            history.Append(Z(1, i), Bytes(40));
        Assert.Equal((Z(1, 0), 800L), (history.Base, history.Bytes));

        history.Persist(history.Last);
        history.Commit(history.Last);
        while (history.TryDeliver(out _, out _))
        {
        }

        history.Append(Z(1, 21), Bytes(40));
        Assert.Equal((Z(1, 16), 200L), (history.Base, history.Bytes));
        Assert.Throws<InvariantException>(() => history.FindAfter(Z(1, 15)));
        Assert.Equal(Z(1, 17), history.ZxidAt(history.FindAfter(Z(1, 16))));
    }

    [Fact]
    public void History_Floor_returns_the_last_entry_at_or_before_a_zxid()
    {
        var history = new History(Z(1, 4), 1000);
        history.Append(Z(1, 5), Bytes(40));
        history.Append(Z(3, 1), Bytes(40));
        Assert.Equal(Z(1, 4), history.Floor(Z(1, 4)));
        Assert.Equal(Z(1, 5), history.Floor(Z(1, 9)));
        Assert.Equal(Z(1, 5), history.Floor(Z(3, 0)));
        Assert.Equal(Z(3, 1), history.Floor(Z(3, 8)));
        Assert.True(history.Contains(Z(1, 5)));
        Assert.False(history.Contains(Z(2, 1)));
    }

    [Fact]
    public void Truncation_rewinds_the_history_and_empties_it_if_the_target_is_no_longer_in_memory()
    {
        var history = new History(Z(1, 0), 1000);
        for (uint i = 1; i <= 5; i++)
            history.Append(Z(1, i), Bytes(40, (byte)i));
        Assert.Throws<InvariantException>(() => history.Truncate(Z(1, 3)));
        history.Persist(Z(1, 5));
        history.Commit(Z(1, 4));
        history.TryDeliver(out _, out _);
        history.Truncate(Z(1, 3));
        Assert.Equal((Z(1, 3), Z(1, 3), Z(1, 3), Z(1, 1)), (history.Last, history.Persisted, history.Committed, history.Delivered));
        Assert.True(history.TryDeliver(out Zxid zxid, out _));
        Assert.Equal(Z(1, 2), zxid);
        history.Append(Z(2, 1), Bytes(40));
        Assert.Throws<InvariantException>(() => history.Truncate(Z(1, 3)));

        var other = new History(Z(1, 7), 1000);
        other.Append(Z(1, 8), Bytes(40));
        other.Persist(Z(1, 8));
        other.Truncate(Z(1, 6));
        Assert.Equal((Z(1, 6), Z(1, 6), Z(1, 6), 0L), (other.Base, other.Last, other.Delivered, other.Bytes));
    }

    [Fact]
    public void Entries_of_random_sizes_are_read_back_unchanged()
    {
        var random = new Random(5);
        var history = new History(Z(1, 0), maxBytes: 300_000);
        Dictionary<Zxid, byte[]> all = [];
        for (uint i = 1; i <= 20_000; i++)
        {
            byte[] entry = new byte[1 + random.Next(random.Next(50) == 0 ? 30_000 : 100)];
            random.NextBytes(entry);
            all[Z(1, i)] = entry;
            history.Append(Z(1, i), entry);
            if (random.Next(3) == 0)
            {
                history.Persist(Z(1, i));
                Zxid upTo = Z(1, i - (uint)random.Next((int)Math.Min(i, 5)));
                history.Commit(upTo > history.Committed ? upTo : history.Committed);
            }

            while (random.Next(4) > 0 && history.TryDeliver(out Zxid zxid, out ReadOnlySpan<byte> delivered))
                Assert.True(delivered.SequenceEqual(all[zxid]));
            if (random.Next(200) == 0)
            {
                for (long number = history.FindAfter(history.Base); number < history.End; number++)
                    Assert.True(history.At(number).SequenceEqual(all[history.ZxidAt(number)]));
            }
        }
    }
}
