using System.Text;
using Coordination.Server.Storage;

namespace Coordination.Cli;

/// <summary>Writes files that may contain secrets. On Unix, they are created with mode 0600.</summary>
internal static class PrivateFile
{
    /// <summary>Creates or replaces the file in one step, and creates its directory if necessary.</summary>
    public static void Write(string path, string text) => Write(path, [text]);

    /// <summary>Writes a file that a running program may read. An existing file keeps its owner and mode, and a link keeps its target.</summary>
    public static void Replace(string path, string text) => Write(TargetOf(path), [text], keepsPermissions: true);

    /// <summary>Throws if <see cref="Replace"/> would fail. Call it before changing the servers. It leaves no file or directory behind.</summary>
    public static void RequireWritable(string path, string advice)
    {
        try
        {
            TryOut(TargetOf(path));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CliException(ExitCodes.DiskFailed, $"Cannot write {path}. {e.Message.TrimEnd('.')}. {advice}", e);
        }
    }

    /// <summary>Creates or replaces the file with the concatenated parts.</summary>
    public static void Write(string path, IEnumerable<string> parts, bool keepsPermissions = false)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        string temporary = TemporaryFor(path);
        try
        {
            using (FileStream stream = Create(temporary))
            {
                foreach (string part in parts)
                    stream.Write(Encoding.UTF8.GetBytes(part));
                if (keepsPermissions)
                    FilePermissions.Copy(path, stream.SafeFileHandle);
            }

            File.Move(temporary, path, overwrite: true);
        }
        finally
        {
            File.Delete(temporary);
        }
    }

    /// <summary>Creates a file that does not exist yet.</summary>
    public static FileStream Create(string path)
    {
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        return new(path, options);
    }

    private static string TargetOf(string path) => (File.Exists(path) ? File.ResolveLinkTarget(path, returnFinalTarget: true)?.FullName : null) ?? path;

    private static string TemporaryFor(string path) => $"{path}.{Guid.NewGuid():N}.tmp";

    /// <summary>Writes for real, because permissions do not show a read-only mount or a full disk.</summary>
    private static void TryOut(string path)
    {
        if (Directory.Exists(path))
            throw new IOException("It is a folder.");

        string first = path;
        while (Path.GetDirectoryName(first) is { } parent && !Directory.Exists(parent))
            first = File.Exists(parent) ? throw new IOException($"{parent} is a file.") : parent;

        // Windows can allow a new directory where it allows no new file.
        string trial = TemporaryFor(first);
        if (first != path)
        {
            Directory.CreateDirectory(trial).Delete();
            return;
        }

        using FileStream file = File.Create(trial, bufferSize: 1, FileOptions.DeleteOnClose);
        file.WriteByte(0);
    }
}
