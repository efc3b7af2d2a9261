using System.Formats.Tar;
using System.Runtime.InteropServices;

namespace Coordination.Testing;

/// <summary>Reads and changes the owner of a file, for which .NET has no direct API.</summary>
public static partial class UnixOwner
{
    /// <summary>Reads the owner of a file.</summary>
    /// <param name="path">The file.</param>
    /// <returns>The ids of its user and group.</returns>
    public static (int User, int Group) Of(string path)
    {
        using MemoryStream archive = new();
        using (TarWriter writer = new(archive, leaveOpen: true))
            writer.WriteEntry(path, "file");
        archive.Position = 0;
        using TarReader reader = new(archive);
        TarEntry entry = reader.GetNextEntry()!;
        return (entry.Uid, entry.Gid);
    }

    /// <summary>Changes the owner of a file, which only the superuser may do.</summary>
    /// <param name="path">The file.</param>
    /// <param name="user">The id of the user.</param>
    /// <param name="group">The id of the group.</param>
    /// <returns>Whether it was changed.</returns>
    public static bool TrySet(string path, int user, int group) => ChangeOwner(path, user, group) == 0;

    [LibraryImport("libc", EntryPoint = "chown", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int ChangeOwner(string path, int user, int group);
}
