namespace Coordination.Server.Storage;

/// <summary>Finds out whether two paths lead to one directory, through symbolic links or bind mounts.</summary>
internal static class DirectoryIdentity
{
    /// <summary>The maximum number of symbolic links that Linux follows in one path.</summary>
    private const int MaxLinks = 40;

    /// <summary>Compares two paths. A directory that does not exist yet is identified by its parent and its name.</summary>
    public static bool AreSame(string left, string right)
    {
        try
        {
            int links = MaxLinks;
            return AreSameResolved(Resolve(Path.GetFullPath(left), ref links), Resolve(Path.GetFullPath(right), ref links));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or DiskException)
        {
            // Ignore the error here. The server hits it again when it opens the directories, and reports it with more context.
            return false;
        }
    }

    private static bool AreSameResolved(string? left, string? right)
    {
        if (left is null || right is null)
            return false;
        if (left.Equals(right, OperatingSystem.IsWindows() ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal))
            return true;
        if (Directory.Exists(left))
            return NativeLinux.IsEnabled && Posix.IdentityOf(left) is { } identity && identity == Posix.IdentityOf(right);
        return Path.GetFileName(left) == Path.GetFileName(right) && AreSameResolved(Path.GetDirectoryName(left), Path.GetDirectoryName(right));
    }

    /// <summary>Replaces every symbolic link in a full path by its target, even if the target does not exist.</summary>
    private static string Resolve(string path, ref int links)
    {
        path = Path.TrimEndingDirectorySeparator(path);
        if (Path.GetDirectoryName(path) is not { } parent)
            return path;

        parent = Resolve(parent, ref links);
        path = Path.Combine(parent, Path.GetFileName(path));
        return new DirectoryInfo(path).LinkTarget is { } target && --links >= 0 ? Resolve(Path.GetFullPath(target, parent), ref links) : path;
    }
}
