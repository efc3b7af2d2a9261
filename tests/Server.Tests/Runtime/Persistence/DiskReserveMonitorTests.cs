using Coordination.Server.Diagnostics;
using Coordination.Server.Runtime;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Coordination.Server.Threading;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Server.Tests.Runtime.Persistence;

/// <summary>The monitor must detect low free space in time even if its background check never runs.</summary>
public sealed class DiskReserveMonitorTests
{
    private const long Mark = 16 << 20;

    private readonly FailingDisk _disk = new() { Available = new DiskSpace(Mark + (4 << 20), 1L << 32) };
    private readonly List<LoopInput> _posted = [];
    private readonly List<Action> _asked = [];

    [Fact]
    public void Disk_is_checked_in_the_background_after_writes_fill_half_the_usable_space_and_inline_after_they_fill_it()
    {
        DiskReserveMonitor watch = Watch();
        watch.Wrote(1 << 20);
        Assert.Empty(_asked);
        watch.Wrote((1 << 20) + 1);
        watch.Wrote(1 << 20);
        Assert.Single(_asked);
        Assert.Empty(_posted);

        _disk.Available = new DiskSpace(Mark - 1, 1L << 32);
        watch.Wrote(1 << 20);
        Assert.Equal((LoopInputKind.DiskReserve, 1L), (Assert.Single(_posted).Kind, _posted[0].Number));
    }

    [Fact]
    public void Free_space_is_never_checked_if_the_disk_reserve_is_disabled()
    {
        DiskReserveMonitor watch = Watch(mark: 0);
        watch.Wrote(long.MaxValue / 4);
        Assert.Empty(_asked);
        Assert.Empty(_posted);
    }

    private DiskReserveMonitor Watch(long mark = Mark)
    {
        DiskReserve reserve = new(_disk, new StorageOptions { DataDirectory = "/" }, mark);
        DiskReserveMonitor watch = new(reserve, _posted.Add, _asked.Add, new ServerLog(NullLogger.Instance, new MonotonicClock(TimeProvider.System)));
        watch.CheckNow();
        return watch;
    }
}
