using System.Text;
using Coordination.Server.Storage;

namespace Coordination.Cli;

/// <summary>Writes files that may contain secrets. On Unix, they are created with mode 0600.</summary>
internal static class PrivateFile
{
    /// <summary>Creates or replaces the file in one step, and creates its directory if necessary.</summary>
    public static void Write(string path, string text) => Write(path, [text]);

    /// <summary>Writes a file that a running program may read. An existing file keeps its owner and mode, and a link keeps its target.</summary>
    public static void Replace(string path, string text)
    {
        string? target = File.Exists(path) ? File.ResolveLinkTarget(path, returnFinalTarget: true)?.FullName : null;
        Write(target ?? path, [text], keepsPermissions: true);
    }

    /// <summary>Creates or replaces the file with the concatenated parts.</summary>
    public static void Write(string path, IEnumerable<string> parts, bool keepsPermissions = false)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        string temporary = $"{path}.{Guid.NewGuid():N}.tmp";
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
}
