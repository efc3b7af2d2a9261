using Microsoft.Win32.SafeHandles;

namespace Coordination.Server.Storage;

/// <summary>A file that is read and written through the .NET file APIs.</summary>
internal sealed class PortableFile(string path, SafeFileHandle handle, IFileSystemCalls system, bool isReadOnly = false) : IDiskFile
{
    public string Path { get; } = path;

    public long Length => Checked("length", () => RandomAccess.GetLength(handle));

    public static PortableFile Open(string path, DiskOpenMode mode, IFileSystemCalls system)
    {
        try
        {
            FileMode fileMode = mode == DiskOpenMode.Create ? FileMode.Create : FileMode.Open;
            FileAccess access = mode == DiskOpenMode.Read ? FileAccess.Read : FileAccess.ReadWrite;
            if (mode == DiskOpenMode.Create)
                FilePermissions.CreatePrivate(path);

            // Share all access, because the server reads a log while it appends to it, and deletes files that are still open.
            SafeFileHandle handle = File.OpenHandle(path, fileMode, access, FileShare.ReadWrite | FileShare.Delete);
            return new PortableFile(path, handle, system, isReadOnly: mode == DiskOpenMode.Read);
        }
        catch (Exception error) when (DiskErrors.IsFileFailure(error))
        {
            throw new DiskException("open", path, error);
        }
    }

    public int Read(Span<byte> buffer, long offset)
    {
        try
        {
            int total = 0;
            while (total < buffer.Length)
            {
                int count = RandomAccess.Read(handle, buffer[total..], offset + total);
                if (count == 0)
                    break;
                total += count;
            }

            return total;
        }
        catch (Exception error) when (DiskErrors.IsFileFailure(error))
        {
            throw new DiskException("read", Path, error);
        }
    }

    public void Write(ReadOnlySpan<byte> bytes, long offset)
    {
        try
        {
            RandomAccess.Write(handle, bytes, offset);
        }
        catch (Exception error) when (DiskErrors.IsFileFailure(error))
        {
            throw new DiskException("write", Path, error);
        }
    }

    public void SetLength(long length) => Checked("set length", () =>
    {
        RandomAccess.SetLength(handle, length);
        return length;
    });

    public void CopyPermissionsFrom(string model) => FilePermissions.Copy(model, handle);

    // .NET has no portable call for this operation. Skipping it is safe, because the next fsync writes the data.
    public void WriteOut(long offset, long length)
    {
    }

    public void SyncData() => Sync();

    public void Sync()
    {
        if (!isReadOnly || !system.SyncNeedsWriteAccess)
        {
            system.Sync(handle, Path);
            return;
        }

        using PortableFile? writable = TryReopenForWriting();
        writable?.Sync();
    }

    public void Dispose() => handle.Dispose();

    /// <summary>
    /// Reopens the file with write access, which Windows requires for a flush. Returns null for a read-only file, such as a snapshot
    /// restored from a backup. Such a file cannot be flushed, and refusing to start would not make it more durable.
    /// </summary>
    private PortableFile? TryReopenForWriting()
    {
        try
        {
            return Open(Path, DiskOpenMode.ReadWrite, system);
        }
        catch (DiskException error) when (error.IsDenied)
        {
            return null;
        }
    }

    private long Checked(string call, Func<long> action)
    {
        try
        {
            return action();
        }
        catch (Exception error) when (DiskErrors.IsFileFailure(error))
        {
            throw new DiskException(call, Path, error);
        }
    }
}
