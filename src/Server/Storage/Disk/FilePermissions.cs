using Microsoft.Win32.SafeHandles;

namespace Coordination.Server.Storage;

/// <summary>The Unix mode and owner of files. On Windows, a new file inherits the access rules of its directory instead.</summary>
internal static class FilePermissions
{
    /// <summary>The mode of every new file, because logs and snapshots contain all znode data.</summary>
    public const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private const UnixFileMode Group = UnixFileMode.GroupRead | UnixFileMode.GroupWrite | UnixFileMode.GroupExecute;
    private const UnixFileMode Everyone = UnixFileMode.OtherRead | UnixFileMode.OtherWrite | UnixFileMode.OtherExecute;
    private const uint Unchanged = uint.MaxValue;

    /// <summary>Creates a private, empty file unless the file exists.</summary>
    public static void CreatePrivate(string path)
    {
        if (OperatingSystem.IsWindows())
            return;

        FileStreamOptions options = new()
        {
            Mode = FileMode.OpenOrCreate,
            Access = FileAccess.Write,
            Share = FileShare.ReadWrite | FileShare.Delete,
            UnixCreateMode = Private,
        };
        new FileStream(path, options).Dispose();
    }

    /// <inheritdoc cref="IDiskFile.CopyPermissionsFrom"/>
    public static void Copy(string model, SafeFileHandle file)
    {
        if (OperatingSystem.IsWindows())
            return;

        try
        {
            UnixFileMode mode = File.GetUnixFileMode(model);
            int descriptor = (int)file.DangerousGetHandle();

            // Only the superuser can change a file's owner, so fall back to changing only its group. If that fails too, the file's group
            // gets no more access than other users have.
            bool hasGroup = Posix.OwnerOf(model) is { } owner
                && (Posix.ChangeOwner(descriptor, owner.User, owner.Group) == 0 || Posix.ChangeOwner(descriptor, Unchanged, owner.Group) == 0);
            File.SetUnixFileMode(file, hasGroup ? mode : (mode & ~Group) | (UnixFileMode)((int)(mode & Everyone) << 3));
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // The model file does not exist, or the file system has no Unix modes. The new file stays private.
        }
    }

    /// <summary>Describes which other users can access a file, ignoring read access for a group that this process belongs to.</summary>
    /// <returns>Null if only the owner has access.</returns>
    public static string? FindExposure(string path)
    {
        if (OperatingSystem.IsWindows())
            return null;

        // Kubernetes makes mounted secrets readable for the pod's fsGroup, and adds the process to that group.
        return (File.GetUnixFileMode(path) & (Group | Everyone)) switch
        {
            UnixFileMode.None => null,
            UnixFileMode.GroupRead when Posix.OwnerOf(path) is { } owner =>
                Posix.IsInGroup(owner.Group) ? null : $"readable by group {owner.Group}, to which the server does not belong",
            _ => "accessible to other users",
        };
    }
}
