using System.Text;

namespace Coordination.Server.Storage;

/// <summary>
/// The exclusive lock on a data directory. Two servers on one directory would interleave their logs, so the second must stop before it
/// reads anything. The operating system releases the lock when the process ends. The file remains and holds the last owner's process ID.
/// </summary>
internal sealed class DataDirectoryLock : IDisposable
{
    public const string FileName = "coordination.lock";

    private readonly IDisposable _lock;

    private DataDirectoryLock(IDisposable taken) => _lock = taken;

    /// <exception cref="DataDirectoryLockedException">The lock is already held. The message names the process.</exception>
    public static DataDirectoryLock Take(IDisk disk, string directory)
    {
        string path = Path.Combine(directory, FileName);
        IDisposable? taken = disk.TryLock(path, Invariant($"{Environment.ProcessId}\n"));
        if (taken is not null)
            return new DataDirectoryLock(taken);

        string holder = ReadHolder(disk, path);
        string who = holder == Invariant($"{Environment.ProcessId}")
            ? $"this process (pid {holder})"
            : holder.Length > 0 ? $"process {holder}" : "another process";
        throw new DataDirectoryLockedException(
            $"The data directory '{directory}' is in use by {who}, which has locked '{path}'. Stop that server or use another directory.");
    }

    public static DataDirectoryException SymbolicLinkError(string path) =>
        new($"The lock file '{path}' is a symbolic link, and the server would overwrite its target. Remove the link.");

    /// <inheritdoc/>
    public void Dispose() => _lock.Dispose();

    private static string ReadHolder(IDisk disk, string path)
    {
        try
        {
            using IDiskFile file = disk.Open(path, DiskOpenMode.Read);
            Span<byte> text = stackalloc byte[32];
            return Encoding.UTF8.GetString(text[..file.Read(text, 0)]).Trim();
        }
        catch (DiskException)
        {
            return "";
        }
    }
}
