using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;

namespace Coordination.Server.Commands;

/// <summary>The data directory or file that an offline command reads. All access is read-only.</summary>
internal sealed class OfflineTarget
{
    private readonly StorageOptions _options;

    private OfflineTarget(StorageOptions options, string? log, SnapshotFile? snapshot)
    {
        _options = options;
        Log = log;
        Snapshot = snapshot;
        Logs = new LogReader(Disk, options.LogFiles, options.MaxEntryLength);
        Snapshots = new SnapshotStore(Disk, options.SnapshotFiles, options.MaxEntryLength);
    }

    /// <summary>The path of the log file if the target is a single log file, or else null.</summary>
    public string? Log { get; }

    /// <summary>The snapshot file if the target is a single snapshot, or else null.</summary>
    public SnapshotFile? Snapshot { get; }

    public LogReader Logs { get; }

    public SnapshotStore Snapshots { get; }

    public string Directory => _options.SnapshotFiles;

    private static IDisk Disk { get; } = new ReadOnlyDisk(PhysicalDisk.Instance);

    /// <summary>Determines whether a path is a data directory, a log or a snapshot.</summary>
    /// <exception cref="ServerConfigurationException">It is none of these.</exception>
    public static OfflineTarget Find(OfflineRequest request)
    {
        string path = Path.GetFullPath(request.Path);
        if (System.IO.Directory.Exists(path))
            return new OfflineTarget(OptionsOf(path, request.LogDirectory), null, null);
        if (!PathAccess.FileExists(path))
            throw new ServerConfigurationException($"'{path}' does not exist.");

        string name = Path.GetFileName(path);
        StorageOptions options = new() { DataDirectory = Path.GetDirectoryName(path)! };
        if (DataFileName.TryParseLog(name, out _))
            return new OfflineTarget(options, path, null);
        if (DataFileName.TryParseSnapshot(name, out Zxid last, out string suffix))
            return new OfflineTarget(options, null, new SnapshotFile(last, path, suffix, new FileInfo(path).Length));
        throw new ServerConfigurationException(
            $"'{path}' is not named like a log (log.<hex>) or a snapshot (snapshot.<hex>, optionally with .gz or .snappy).");
    }

    /// <summary>Returns what a server would recover from the directory at startup.</summary>
    /// <exception cref="StorageException">A server could not start with this data.</exception>
    public StorageRecovery Examine()
    {
        if (_options.DataLogDirectory is not null)
            DataDirectory.RefuseMixedDirectories(Disk, _options);
        return StorageRecovery.Examine(Disk, _options, Snapshots, []);
    }

    /// <summary>Simulates startup recovery without changing any file. Ignores an operator's permission to lose data.</summary>
    /// <returns>The files used, the recovered state, and why an ensemble member would discard this data (null if it would not).</returns>
    /// <exception cref="StorageException">A server could not start with this data.</exception>
    public (StorageRecovery Found, RecoveredState State, string? Unusable) DryRun()
    {
        DryRunDisk disk = new(Disk);
        disk.Delete(Path.Combine(_options.DataDirectory, Salvage.PermissionName));
        if (!new CommitRecordFile(disk, _options).IsOfMember)
        {
            ExpectedData.RequireNewestLog(disk, _options);
            using StorageEngine engine = StorageEngine.Open(disk, _options);
            return (engine.Recovery, ReplicaRecovery.Rebuild(engine.Recovery), null);
        }

        using MemberStore store = MemberStore.Open(disk, _options with { RepairsDamage = true });
        RecoveredState state = store.Recover(ZabOptions.DefaultHistoryBytes).State;
        return (store.Engine.Recovery, state, store.Engine.Unusable);
    }

    private static StorageOptions OptionsOf(string path, string? logs)
    {
        StorageOptions options = new() { DataDirectory = Parent(path), DataLogDirectory = logs is null ? null : Parent(Path.GetFullPath(logs)) };
        foreach (string directory in (string[])[options.SnapshotFiles, options.LogFiles])
        {
            if (!PathAccess.DirectoryExists(directory))
                throw new ServerConfigurationException($"'{path}' is not a data directory: '{directory}' does not exist.");
        }

        return DirectoryIdentity.AreSame(options.SnapshotFiles, options.LogFiles) ? options with { DataLogDirectory = null } : options;
    }

    private static string Parent(string path) =>
        Path.GetFileName(Path.TrimEndingDirectorySeparator(path)) == DataFileName.FormatDirectory ? Path.GetDirectoryName(Path.TrimEndingDirectorySeparator(path))! : path;
}
