using Coordination.Server.Operations;
using Coordination.Server.Runtime.Backup;
using Coordination.Server.Storage;

namespace Coordination.Cli.Backups;

/// <summary>What a restore reads: a backup file, or a data directory with its logs.</summary>
/// <param name="Path">The full path that the user named.</param>
/// <param name="Storage">The directories, or null for a file.</param>
internal sealed record RestoreSource(string Path, StorageOptions? Storage)
{
    /// <summary>Detects the kind of source at a path. <paramref name="resolve"/> makes the paths in a <c>zoo.cfg</c> absolute.</summary>
    public static RestoreSource Find(string path, string? logDirectory, Func<string, string> resolve)
    {
        if (File.Exists(path) && System.IO.Path.GetExtension(path) == ".cfg")
        {
            StorageOptions configured = ConfiguredDirectories.Read(path, resolve);
            (path, logDirectory) = (configured.DataDirectory, logDirectory ?? configured.DataLogDirectory);
        }

        if (File.Exists(path))
        {
            return logDirectory is null
                ? new RestoreSource(path, null)
                : throw CliException.Usage("--log-dir applies only if the source is a data directory. For the new one, use --data-log-dir.");
        }

        if (!PathAccess.DirectoryExists(path))
            throw CliException.Usage($"{path} does not exist.");

        StorageOptions storage = StorageOf(path, logDirectory);
        string? missing = Array.Find([storage.SnapshotFiles, storage.LogFiles], static directory => !PathAccess.DirectoryExists(directory));
        if (missing is not null)
            throw CliException.Usage($"{missing} does not exist. Name a server's dataDir, and its dataLogDir with --log-dir if it has one.");

        // Restoring the newest snapshot alone would silently lose every write after it.
        if (logDirectory is null && !HasLog(storage))
        {
            throw CliException.Usage(
                $"{storage.LogFiles} has no transaction log. If the server has a dataLogDir, name it with --log-dir. To restore a snapshot "
                + $"without the writes after it, name the snapshot file.{EarlierHistory(storage)}");
        }

        return new RestoreSource(path, storage);
    }

    public static bool HasLog(StorageOptions storage) =>
        new DirectoryInfo(storage.LogFiles).EnumerateFiles().Any(static file => file.Name.StartsWith("log.", StringComparison.Ordinal));

    /// <summary>Creates storage options from a dataDir and a dataLogDir. Either path may end with the <c>version-2</c> subfolder.</summary>
    public static StorageOptions StorageOf(string dataDirectory, string? logDirectory)
    {
        StorageOptions storage = new() { DataDirectory = Root(dataDirectory), DataLogDirectory = logDirectory is null ? null : Root(logDirectory) };
        return DirectoryIdentity.AreSame(storage.SnapshotFiles, storage.LogFiles) ? storage with { DataLogDirectory = null } : storage;
    }

    /// <summary>Rebuilds the state at the restore point, without changing or locking any file.</summary>
    public async Task<PastState> LoadAsync(Invocation call, RestorePoint point, CancellationToken cancellationToken)
    {
        if (Storage is not null && new PendingRestore(PhysicalDisk.Instance, Storage).IsInterrupted)
            throw CliException.Usage($"A restore into {Path} was interrupted. Run that command again, or start the server, to finish it.");

        PastState past;
        try
        {
            past = await Blocking.RunAsync(
                call,
                $"Reading {Path}",
                () => Storage is null
                    ? BackupFile.Load(PhysicalDisk.Instance, Path, point)
                    : RetainedHistory.Load(PhysicalDisk.Instance, Storage, point, cancellationToken),
                cancellationToken);
        }
        catch (CliException e) when (e.Code == ExitCodes.Usage && Storage is not null)
        {
            throw CliException.Usage(e.Message + EarlierHistory(Storage), e);
        }
        catch (DiskException e) when (e.IsDenied)
        {
            throw new DiskException(e, PathAccess.Remedy);
        }

        foreach (string note in past.Notes)
            call.Output.Warning(note);
        if (point == default && CanBeBehind(past))
        {
            call.Output.Warning(
                $"One member's directory can lack acknowledged writes, and this one ends at {past.Point}. If the ensemble has other voters, "
                + "run 'coordination verify DATA_DIR' on a majority of all voters, and restore from the one with the highest lastZxid.");
        }

        return past;
    }

    /// <summary>Whether other members may have newer data. The tree lists the members only after a snapshot or a reconfiguration.</summary>
    private bool CanBeBehind(PastState past)
    {
        bool isMember = Storage is not null && File.Exists(System.IO.Path.Combine(Storage.SnapshotFiles, EpochFiles.CurrentName));
        bool isAlone = ReconfigOperation.ReadFromTree(past.State.Tree) is { Members: [_] };
        return isMember && !isAlone;
    }

    /// <summary>Returns a hint naming the folders to which an earlier restore moved the source's old data, or an empty string.</summary>
    private static string EarlierHistory(StorageOptions storage) =>
        Directory.GetDirectories(storage.DataDirectory, $"{RestoreFiles.OldDataPrefix}*") is { Length: > 0 } folders
            ? $" A restore has moved the earlier history to {string.Join(" and ", folders.Order(StringComparer.Ordinal))}, "
                + "which can be the source."
            : "";

    private static string Root(string directory)
    {
        string trimmed = System.IO.Path.TrimEndingDirectorySeparator(directory);
        return System.IO.Path.GetFileName(trimmed) == DataFileName.FormatDirectory ? System.IO.Path.GetDirectoryName(trimmed)! : trimmed;
    }
}
