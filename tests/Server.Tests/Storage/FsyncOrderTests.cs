using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Runtime.Backup;
using Coordination.Server.Runtime.Peers;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Runtime.Backup;
using Coordination.Server.Tests.Storage.Disk;

namespace Coordination.Server.Tests.Storage;

/// <summary>Each change of the data directory must be durable before the step that relies on it, and before its method returns.</summary>
public sealed class FsyncOrderTests
{
    private readonly StorageOptions _options = new() { DataDirectory = "/data", DataLogDirectory = "/logs", PreAllocSizeKiB = 64 };
    private readonly SyncTrackingDisk _disk = new(new SimulatedDisk());

    /// <summary>Writes the snapshots 0, 2, 4 and 6, and the logs 1, 3, 5 and 7.</summary>
    public FsyncOrderTests()
    {
        using StorageEngine engine = StorageEngine.Open(_disk, _options);
        for (int last = 0; last < 8; last += 2)
        {
            Entries.WriteSnapshot(engine, last);
            engine.AppendAndFlush(Entries.Batch(last + 1, 2));
            engine.Roll();
        }

        engine.Close();
        _disk.Unsynced.Clear();
    }

    [Fact]
    public void A_start_fsyncs_the_names_and_files_that_a_killed_process_left()
    {
        _disk.Unsynced.UnionWith([_options.SnapshotFiles, _options.LogFiles, InSnapshots("snapshot.6"), InLogs("log.7")]);

        // The same wrappers as in the server program.
        using StorageEngine engine = StorageEngine.Open(new StoppableDisk(new WatchedDisk(_disk), Cancellation), _options);

        AssertDurable();
    }

    [Fact]
    public void The_log_directory_and_the_removal_of_the_initialize_file_are_durable_after_a_first_start()
    {
        _disk.Open(Path.Combine("/logs", DataDirectoryLock.FileName), DiskOpenMode.Create).Dispose();
        _disk.Open(Path.Combine("/data", "initialize"), DiskOpenMode.Create).Dispose();

        ExpectedData.Confirm(_disk, _options);

        AssertDurable();
    }

    [Fact]
    public void A_new_commit_record_and_a_change_of_its_flags_are_durable()
    {
        CommitRecordFile file = new(_disk, _options);
        file.Replace(CommitRecord.None);
        AssertDurable();

        using (CommitRecorder recorder = new(file))
            recorder.Post(CommitRecord.None with { Traits = HistoryTraits.Foreign });

        Assert.Equal(HistoryTraits.Foreign, file.TryRead()?.Traits);
        AssertDurable();
    }

    [Fact]
    public void An_announced_epoch_is_durable_once_it_is_saved()
    {
        EpochFiles epochs = EpochFiles.Open(_disk, _options.SnapshotFiles, new Zxid(8));
        epochs.Save(1, 0);
        epochs.Announce(1);

        epochs.Save(1, 1);

        AssertDurable();
    }

    [Fact]
    public void A_truncation_deletes_a_log_only_when_the_later_files_are_durably_gone()
    {
        using StorageEngine engine = StorageEngine.Open(_disk, _options);
        _disk.BeforeDelete = AssertDurableIfLog;

        Assert.Equal(new Zxid(1), engine.Truncate(new Zxid(1))?.Last);

        AssertDurable();
    }

    [Fact]
    public void A_purge_is_durable()
    {
        using StorageEngine engine = StorageEngine.Open(_disk, _options);

        Assert.NotEmpty(engine.Purge(forLagging: false));

        AssertDurable();
    }

    [Fact]
    public void A_leaders_snapshot_gets_its_name_only_when_the_old_files_are_durably_gone()
    {
        using StorageEngine engine = StorageEngine.Open(_disk, _options);
        _disk.BeforeRename = path =>
        {
            if (DataFileName.TryParseInstalling(Path.GetFileName(path), out _))
                AssertDurable();
        };

        engine.Install(new Zxid(3), new EmptySnapshot());

        AssertDurable();
    }

    [Fact]
    public void A_salvage_takes_a_log_only_when_the_earlier_moves_and_its_shortened_copy_are_durable()
    {
        _disk.BeforeRename = AssertDurableIfLog;

        new Quarantine(_disk, _options).TakeAll(1, new Dictionary<string, long>(DiskPaths.Comparer) { [InLogs("log.3")] = 20 });

        Assert.Equal(new DiskEntry("log.3", 20), Assert.Single(_disk.List(_options.LogFiles)));
        AssertDurable();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Files_move_to_the_quarantine_durably_and_a_copy_is_durable_before_its_original_is_deleted(bool crossesFileSystems)
    {
        if (crossesFileSystems)
            _disk.BeforeRename = static path => throw new DiskException("rename", path, 18, "Invalid cross-device link");
        _disk.BeforeDelete =
            _ => Assert.DoesNotContain(_disk.Unsynced, static path => path.Contains(Quarantine.Name, StringComparison.Ordinal));

        new Quarantine(_disk, _options).MoveAll(1);

        Assert.Empty(_disk.List(_options.LogFiles));
        AssertDurable();
    }

    [Fact]
    public void A_restore_moves_the_old_logs_only_when_its_snapshot_is_durable()
    {
        long now = new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds();
        using TestHistory history = new TestHistory(null).Write(1);
        var state = RestoredState.Create(history.Load(new RestorePoint(new Zxid(1))).State.Tree, RestoreEpoch.Choose(0, now), 5000, now);
        using RestoreTarget target = new(_disk, _options);
        target.Prepare(state);
        _disk.BeforeRename = path => Assert.False(IsLog(path) && _disk.Unsynced.Contains(_options.SnapshotFiles));

        Assert.NotNull(target.Commit(state));

        AssertDurable();
    }

    [Fact]
    public void The_disk_of_a_restore_for_another_user_fsyncs_directories()
    {
        SmallFile.Remove(new OwnedDisk(_disk, user: 1000, group: 1000), InLogs("log.1"));

        Assert.False(_disk.Exists(InLogs("log.1")));
        AssertDurable();
    }

    private static bool IsLog(string path) => DataFileName.TryParseLog(Path.GetFileName(path), out _);

    private string InSnapshots(string name) => Path.Combine(_options.SnapshotFiles, name);

    private string InLogs(string name) => Path.Combine(_options.LogFiles, name);

    private void AssertDurable() => Assert.Empty(_disk.Unsynced);

    private void AssertDurableIfLog(string path)
    {
        if (IsLog(path))
            AssertDurable();
    }

    private sealed class EmptySnapshot : IReceivedSnapshot
    {
        public void Apply(ReadOnlySpan<byte> entry) => throw new NotSupportedException();

        public void WriteTo(SnapshotFileWriter file)
        {
            file.Append(Entries.EmptyTree());
            file.Complete(Zxid.Zero, 0);
        }
    }
}
