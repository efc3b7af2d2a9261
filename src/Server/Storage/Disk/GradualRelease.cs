using System.Diagnostics;

namespace Coordination.Server.Storage;

/// <summary>
/// Deletes files while keeping them open, and then frees their space in small steps. Freeing a large file at once occupies the file system
/// for tens of milliseconds, which delays every fsync of the log.
/// </summary>
internal sealed class GradualRelease : IDisposable
{
    private const int Step = 2 << 20;
    private const int PausePerWork = 3;
    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(100);

    private readonly List<IDiskFile> _files = [];

    /// <summary>Deletes a file. Its space is freed by <see cref="Run"/>, or at the latest on disposal.</summary>
    /// <exception cref="DiskException">The file was not deleted.</exception>
    public void Delete(IDisk disk, string path)
    {
        Hold(disk, path);
        disk.Delete(path);
    }

    /// <summary>Frees the space. The deletions must be durable first, or a crash could bring back a truncated file.</summary>
    /// <param name="pause">Sleeps between two steps. It may return early if the caller needs to finish.</param>
    /// <exception cref="DiskException">A file operation failed. Disposal frees the remaining space at once.</exception>
    public void Run(Action<TimeSpan> pause)
    {
        foreach (IDiskFile file in _files)
        {
            // Do not truncate a file that a backup may have hard-linked or may be reading.
            if (!file.IsLastReference)
                continue;
            for (long length = file.Length; length > 0;)
            {
                long start = Stopwatch.GetTimestamp();
                length = Math.Max(0, length - Step);
                file.SetLength(length);
                TimeSpan wait = Stopwatch.GetElapsedTime(start) * PausePerWork;
                if (length > 0)
                    pause(wait < ShortestPause ? ShortestPause : wait > LongestPause ? LongestPause : wait);
            }
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (IDiskFile file in _files)
            file.Dispose();
        _files.Clear();
    }

    private void Hold(IDisk disk, string path)
    {
        try
        {
            _files.Add(disk.Open(path, DiskOpenMode.ReadWrite));
        }
        catch (StorageException e) when (e is not DiskSyncException)
        {
            // The file could not be opened, so deleting it frees all of its space at once.
        }
    }
}
