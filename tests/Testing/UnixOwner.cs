using System.Formats.Tar;
using System.Runtime.InteropServices;

namespace Coordination.Testing;

/// <summary>Reads and changes the owner of a file, for which .NET has no direct API.</summary>
public static partial class UnixOwner
{
    /// <summary>Returns the user and group IDs of a file's owner.</summary>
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

    /// <summary>Tries to change the owner of a file, which requires root.</summary>
    public static bool TrySet(string path, int user, int group) => ChangeOwner(path, user, group) == 0;

    [LibraryImport("libc", EntryPoint = "chown", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int ChangeOwner(string path, int user, int group);
}
