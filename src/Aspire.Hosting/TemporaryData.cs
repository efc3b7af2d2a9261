namespace Coordination.Aspire.Hosting;

/// <summary>
/// A temporary data directory. Debuggers kill the AppHost before it can clean up, so creating a directory also deletes abandoned ones. A
/// directory is in use for as long as its owner file is locked.
/// </summary>
internal sealed class TemporaryData : IDisposable
{
    private const string Prefix = "coordination-aspire-";
    private const string OwnerFile = "owner";

    // Creating a file and locking it are two steps on Unix, so a new owner file may be unlocked although it is in use.
    private static readonly TimeSpan MinimumAge = TimeSpan.FromMinutes(1);

    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory(Prefix);
    private readonly FileStream _owner;

    public TemporaryData()
    {
        _owner = new(Path.Combine(_root.FullName, OwnerFile), FileMode.CreateNew, FileAccess.ReadWrite, FileShare.None);
        DataDirectory = _root.CreateSubdirectory("data").FullName;
        foreach (DirectoryInfo other in _root.Parent!.EnumerateDirectories($"{Prefix}*", new EnumerationOptions()))
            DeleteIfAbandoned(other);
    }

    public string DataDirectory { get; }

    public void Dispose()
    {
        _owner.Dispose();
        try
        {
            _root.Delete(recursive: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The directory is already gone, or another program has a file open. The next AppHost tries again.
        }
    }

    private static void DeleteIfAbandoned(DirectoryInfo directory)
    {
        try
        {
            FileInfo owner = new(Path.Combine(directory.FullName, OwnerFile));
            if (directory.LinkTarget is not null || !owner.Exists || DateTime.UtcNow - owner.LastWriteTimeUtc < MinimumAge)
                return;

            owner.Open(FileMode.Open, FileAccess.ReadWrite, FileShare.None).Dispose();
            directory.Delete(recursive: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The directory is in use, or belongs to another user.
        }
    }
}
