namespace Coordination.Simulation.Disk;

/// <summary>Compares the paths of in-memory disks. On Windows, the server joins a path such as <c>/data</c> with backslashes.</summary>
internal static class DiskPaths
{
    /// <summary>On Windows, treats slashes and backslashes as equal.</summary>
    public static IEqualityComparer<string> Comparer { get; } = OperatingSystem.IsWindows()
        ? EqualityComparer<string>.Create(
            static (left, right) => Normalize(left!) == Normalize(right!), static path => StringComparer.Ordinal.GetHashCode(Normalize(path)))
        : StringComparer.Ordinal;

    /// <summary>Whether the path is a direct child of the directory.</summary>
    public static bool IsIn(string path, string directory)
    {
        (path, directory) = (Normalize(path), Normalize(directory));
        return path.LastIndexOf('/') == directory.Length && path.StartsWith(directory, StringComparison.Ordinal);
    }

    private static string Normalize(string path) => OperatingSystem.IsWindows() ? path.Replace('\\', '/') : path;
}
