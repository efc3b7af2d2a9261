using System.Text;

namespace Coordination.Server.Storage;

/// <summary>The local file system.</summary>
/// <param name="portable">The system calls that complement the .NET file APIs, or null to call Linux directly.</param>
internal sealed class PhysicalDisk(IFileSystemCalls? portable) : IDisk
{
    private const int Attempts = 40;
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(50);

    public static PhysicalDisk Instance { get; } = new(NativeLinux.IsEnabled ? null : PortableCalls);

    public static IFileSystemCalls PortableCalls => OperatingSystem.IsWindows() ? new WindowsCalls() : new UnixCalls();

    public IDiskFile Open(string path, DiskOpenMode mode)
    {
        if (portable is null)
            return LinuxFile.Open(path, mode);

        // Open the lock file without locking it, because a server that cannot get the lock reads the owner's process ID from it.
        return mode == DiskOpenMode.Read && Path.GetFileName(path) == DataDirectoryLock.FileName
            ? new PortableFile(path, Managed("open", path, () => portable.OpenLockFile(path)), portable, isReadOnly: true)
            : PortableFile.Open(path, mode, portable);
    }

    public bool Exists(string path) => Path.Exists(path);

    public void CreateDirectory(string path)
    {
        string full = Path.GetFullPath(path);
        if (Directory.Exists(full))
            return;

        string? parent = Path.GetDirectoryName(full);
        if (parent is not null)
            CreateDirectory(parent);
        Managed("mkdir", full, () => Directory.CreateDirectory(full));
        if (parent is not null)
            SyncDirectory(parent);
    }

    public IReadOnlyList<DiskEntry> List(string directory) => Managed("list", directory, () =>
    {
        List<DiskEntry> entries = [];
        foreach (FileInfo file in new DirectoryInfo(directory).EnumerateFiles())
        {
            if (TryGetLength(file, out long length))
                entries.Add(new DiskEntry(file.Name, length));
        }

        return entries;
    });

    /// <summary>Reads a file's length, or returns false if the file was renamed or deleted while its directory was being listed.</summary>
    private static bool TryGetLength(FileInfo file, out long length)
    {
        length = 0;
        try
        {
            // On NTFS, the directory entry of a file that is open for writing can hold an outdated size.
            if (OperatingSystem.IsWindows())
                file.Refresh();
            length = file.Length;
            return true;
        }
        catch (FileNotFoundException)
        {
            return false;
        }
    }

    public void Rename(string from, string to)
    {
        if (portable is not null)
            Retried("rename", from, portable, () => File.Move(from, to, overwrite: true));
        else if (Posix.Rename(from, to) != 0)
            throw Posix.Failure("rename", from);
    }

    public void Delete(string path)
    {
        if (portable is not null)
            Retried("delete", path, portable, () => File.Delete(path));
        else if (Posix.Unlink(path) != 0)
            throw Posix.Failure("unlink", path);
    }

    public void SyncDirectory(string path)
    {
        if (portable is null)
            LinuxFile.SyncDirectory(path);
        else
            Managed("open", path, () => portable.SyncDirectory(path));
    }

    public DiskSpace Space(string directory) => Managed("statvfs", directory, () =>
        portable?.Space(directory) ?? (new UnixCalls().Space(directory) with { FreeFiles = Posix.FreeFiles(directory) }));

    public PathAnchor Anchor(string path) => new(path, isNative: portable is null);

    public IDisposable? TryLock(string path, string holder)
    {
        IDiskFile? file = portable is null ? LinuxFile.TryLock(path) : Managed("lock", path, () =>
            new FileInfo(path).LinkTarget is null ? portable.TryLock(path) : throw DataDirectoryLock.SymbolicLinkError(path));
        try
        {
            file?.SetLength(0);
            file?.Write(Encoding.UTF8.GetBytes(holder), 0);
            return file;
        }
        catch
        {
            file?.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Runs a rename or delete, and retries transient failures. On Windows, a virus scanner or an indexer briefly opens new files, which
    /// blocks those operations.
    /// </summary>
    private static void Retried(string call, string path, IFileSystemCalls system, Action action)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                action();
                return;
            }
            catch (Exception error) when (DiskErrors.IsFileFailure(error))
            {
                if (attempt == Attempts || !system.IsTransient(error))
                    throw new DiskException(call, path, error);
            }

            Thread.Sleep(RetryDelay);
        }
    }

    private static void Managed(string call, string path, Action action) => Managed(call, path, () =>
    {
        action();
        return true;
    });

    private static T Managed<T>(string call, string path, Func<T> action)
    {
        try
        {
            return action();
        }
        catch (Exception error) when (DiskErrors.IsFileFailure(error))
        {
            throw new DiskException(call, path, error);
        }
    }
}
