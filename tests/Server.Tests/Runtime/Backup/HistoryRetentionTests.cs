using Coordination.Server.Runtime.Backup;
using Coordination.Server.Storage;

namespace Coordination.Server.Tests.Runtime.Backup;

/// <summary>Tests time-based retention on a server that writes once a second and takes a snapshot every five seconds.</summary>
public sealed class HistoryRetentionTests
{
    private const int Period = 160;
    private const long Reserve = 1 << 20;

    private readonly List<TimeSpan> _shortened = [];

    [Fact]
    public void Purging_deletes_old_files_but_keeps_every_point_in_the_retention_period_restorable()
    {
        using TestHistory history = Create();
        for (int i = 0; i < 80; i++)
        {
            history.Write(5).Snapshot().Engine.Purge();
            int oldest = Math.Max(1, history.Count - Period);
            Assert.Equal(oldest, history.CountAfter(oldest));
        }

        Assert.InRange(history.Disk.List(history.Options.SnapshotFiles).Count(static file => DataFileName.LooksLikeSnapshot(file.Name)), 8, 13);
        Assert.Throws<BackupException>(() => history.CountAfter(history.Count - (Period * 1.25)));
        Assert.False(history.Disk.Exists(history.LogPath(1)));
        Assert.Empty(_shortened);
    }

    [Fact]
    public void Low_disk_space_purges_the_oldest_history_first_and_overrides_the_retention_period()
    {
        using TestHistory history = Create();
        for (int i = 0; i < 30; i++)
            history.Write(5).Snapshot().Engine.Purge();
        long snapshot = history.Disk.Get(history.SnapshotPath(150)).Length;

        history.Disk.Available = new DiskSpace(2 * (Reserve + snapshot), 1L << 30);
        history.Write(5).Snapshot().Engine.Purge();
        Assert.Throws<BackupException>(() => history.CountAfter(1));
        Assert.Equal(100, history.CountAfter(100));
        Assert.InRange(Assert.Single(_shortened).TotalSeconds, 55, 150);

        history.Engine.PurgeToNewest();
        Assert.Throws<BackupException>(() => history.CountAt(154));
    }

    private TestHistory Create() => new(policy: history =>
        new HistoryPolicy(TimeSpan.FromSeconds(Period), Reserve, () => history.Now.ToUnixTimeMilliseconds(), _shortened.Add));
}
