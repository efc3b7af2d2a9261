using Coordination.Server.Storage;

namespace Coordination.Server.Tests.Storage.Disk;

public sealed class DiskReserveTests
{
    private const long Mebi = 1 << 20;
    private const long Gibi = 1 << 30;

    private readonly SimulatedDisk _disk = new();

    [Theory]
    [InlineData(10 * Gibi, Gibi / 2)]
    [InlineData(100 * Gibi, Gibi)]
    [InlineData(20 * Mebi, Mebi)]
    public void Default_disk_reserve_is_five_percent_of_the_file_system_and_at_most_one_GiB(long total, long mark)
    {
        _disk.Available = new DiskSpace(total, total);
        DiskReserve reserve = Reserve(bytes: null);
        Assert.False(reserve.Check());
        Assert.Equal((mark, total - mark), (reserve.Mark, reserve.Available));
    }

    [Fact]
    public void Writes_stop_below_the_disk_reserve_and_resume_at_125_percent_of_it()
    {
        DiskReserve reserve = Reserve(100 * Mebi);
        Assert.Equal((false, false), CheckAt(100 * Mebi));
        Assert.Equal((true, true), CheckAt((100 * Mebi) - 1));
        Assert.Equal((false, true), CheckAt(110 * Mebi));
        Assert.Equal((false, true), CheckAt((125 * Mebi) - 1));
        Assert.Equal((true, false), CheckAt(125 * Mebi));
        Assert.Equal((false, false), CheckAt(101 * Mebi));

        (bool Changed, bool IsReached) CheckAt(long free)
        {
            _disk.Available = new DiskSpace(free, Gibi);
            return (reserve.Check(), reserve.IsReached);
        }
    }

    [Fact]
    public void Three_quarters_of_the_disk_reserve_are_available_to_new_sessions_and_to_snapshots_that_reduce_disk_usage()
    {
        DiskReserve reserve = Reserve(100 * Mebi);
        foreach ((long free, bool isShort, bool sessions) in ((long, bool, bool)[])
            [(125 * Mebi, false, true), ((125 * Mebi) - 1, true, true), (25 * Mebi, true, true), ((25 * Mebi) - 1, true, false)])
        {
            _disk.Available = new DiskSpace(free, Gibi);
            reserve.Check();
            Assert.Equal((isShort, sessions), (reserve.IsShort, reserve.HasSpaceForSessions));
        }

        _disk.Available = new DiskSpace(110 * Mebi, Gibi);
        Assert.True(reserve.HasSpaceForSnapshot(10 * Mebi, freesSpace: false));
        Assert.False(reserve.HasSpaceForSnapshot(11 * Mebi, freesSpace: false));
        Assert.True(reserve.HasSpaceForSnapshot(85 * Mebi, freesSpace: true));
        Assert.False(reserve.HasSpaceForSnapshot(86 * Mebi, freesSpace: true));
    }

    [Fact]
    public void Snapshot_uses_the_disk_reserve_only_if_writes_are_already_refused()
    {
        DiskReserve reserve = Reserve(100 * Mebi);
        _disk.Available = new DiskSpace(120 * Mebi, Gibi);
        reserve.Check();
        Assert.True(reserve.HasSpaceForSnapshot(20 * Mebi, freesSpace: true));
        Assert.False(reserve.HasSpaceForSnapshot(30 * Mebi, freesSpace: true));

        _disk.Available = new DiskSpace(99 * Mebi, Gibi);
        reserve.Check();
        Assert.True(reserve.HasSpaceForSnapshot(30 * Mebi, freesSpace: true));
    }

    [Fact]
    public void Snapshot_needs_free_inodes_for_itself_and_the_next_log()
    {
        DiskReserve reserve = Reserve(100 * Mebi);
        _disk.Available = new DiskSpace(Gibi, Gibi, 4);
        Assert.True(reserve.HasSpaceForSnapshot(Mebi, freesSpace: true));
        _disk.Available = new DiskSpace(Gibi, Gibi, 3);
        Assert.False(reserve.HasSpaceForSnapshot(Mebi, freesSpace: true));
    }

    [Theory]
    [InlineData(110, 1, 6, false)]
    [InlineData(110, 1, 7, true)]
    [InlineData(110, 8, 7, false)]
    [InlineData(99, 70, 25, false)]
    [InlineData(99, 70, 26, true)]
    public void Full_disk_triggers_a_snapshot_only_if_purging_then_gains_the_snapshot_size_or_enough_to_resume_writes(
        long free, long length, long gain, bool isWorthIt)
    {
        DiskReserve reserve = Reserve(100 * Mebi);
        _disk.Available = new DiskSpace(free * Mebi, Gibi);
        reserve.Check();
        Assert.Equal(isWorthIt, reserve.IsWorthSnapshot(length * Mebi, gain * Mebi));
    }

    [Fact]
    public void Shortage_of_inodes_is_treated_like_a_shortage_of_disk_space()
    {
        DiskReserve reserve = Reserve(100 * Mebi);
        foreach ((long files, bool isReached, bool sessions) in ((long, bool, bool)[])
            [(16, false, true), (15, true, true), (4, true, true), (3, true, false), (19, true, true), (20, false, true)])
        {
            _disk.Available = new DiskSpace(Gibi, Gibi, files);
            reserve.Check();
            Assert.Equal((files, isReached, sessions), (files, reserve.IsReached, reserve.HasSpaceForSessions));
        }
    }

    [Fact]
    public void Disk_reserve_of_zero_never_stops_writes()
    {
        DiskReserve reserve = Reserve(0);
        _disk.Available = new DiskSpace(0, Gibi);
        Assert.False(reserve.Check());
        Assert.False(reserve.IsReached);
    }

    private DiskReserve Reserve(long? bytes) => new(_disk, new StorageOptions { DataDirectory = "/data" }, bytes);
}
