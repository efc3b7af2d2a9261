using System.Text;

namespace Coordination.Server.Storage;

/// <summary>
/// Reads and writes short text files that operators and Apache servers also read. Each file is replaced atomically, so a crash leaves
/// either the old or the new content.
/// </summary>
internal static class SmallFile
{
    public const int MaxLength = 1024 * 1024;

    /// <summary>The text of a file, or null if there is none.</summary>
    /// <exception cref="DataDirectoryException">The file exceeds the maximum size.</exception>
    public static string? TryRead(IDisk disk, string path)
    {
        if (!disk.Exists(path))
            return null;

        using IDiskFile file = disk.Open(path, DiskOpenMode.Read);
        if (file.Length > MaxLength)
            throw new DataDirectoryException($"'{path}' is {file.Length} bytes long; the limit is {MaxLength}.");

        byte[] bytes = new byte[file.Length];
        return EditedText.Decode(bytes.AsSpan(0, file.Read(bytes, 0)));
    }

    /// <summary>Writes and syncs the file <c>unfinished</c>, and durably renames it to <c>path</c> in the same directory.</summary>
    /// <remarks>
    /// Permissions and owner are copied from the file <c>model</c>, or else from the replaced file. If there is no file to copy them from,
    /// only the owner has access.
    /// </remarks>
    /// <exception cref="DiskException">The old content remains. After a <see cref="DiskSyncException"/>, it may be old or new.</exception>
    public static void Replace(IDisk disk, string unfinished, string path, string text, string? model = null)
    {
        // Delete a temporary file left by a crash. If it were reused, it would keep its mode, which may be too permissive or read-only.
        if (disk.Exists(unfinished))
            disk.Delete(unfinished);
        using (IDiskFile file = disk.Open(unfinished, DiskOpenMode.Create))
        {
            file.CopyPermissionsFrom(model ?? path);
            file.Write(Encoding.UTF8.GetBytes(text), 0);
            file.Sync();
        }

        disk.Rename(unfinished, path);
        disk.SyncDirectory(Path.GetDirectoryName(path)!);
    }

    /// <summary>Removes a file, durably, if it exists.</summary>
    public static void Remove(IDisk disk, string path)
    {
        if (!disk.Exists(path))
            return;

        disk.Delete(path);
        disk.SyncDirectory(Path.GetDirectoryName(path)!);
    }
}
