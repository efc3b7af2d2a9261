namespace Coordination.Testing;

/// <summary>Finds the API listings and the data that each release left in tests/Releases.</summary>
public static class ReleasedFiles
{
    private static readonly string Root = RepositoryRoot.Combine("tests", "Releases");

    /// <summary>The released versions, such as <c>0.1.0</c>.</summary>
    public static IReadOnlyList<string> Versions =>
        [.. new DirectoryInfo(Root).EnumerateDirectories().Select(static release => release.Name).Order(StringComparer.Ordinal)];

    /// <summary>The version to record, from <c>FREEZE_RELEASE</c>. It is null in an ordinary test run.</summary>
    public static string? VersionToFreeze => Environment.GetEnvironmentVariable("FREEZE_RELEASE") is { Length: > 0 } release ? release : null;

    /// <summary>Returns the releases that have a feature.</summary>
    /// <param name="first">The version that introduced the feature.</param>
    /// <returns>That version and all later ones.</returns>
    public static IEnumerable<string> Since(string first) => Versions.Where(release => Version.Parse(release) >= Version.Parse(first));

    /// <summary>Returns the path of a file or directory of a release. Do not change it: use <see cref="Copy"/>.</summary>
    /// <param name="release">The version.</param>
    /// <param name="parts">The path within the release's directory.</param>
    /// <returns>The absolute path.</returns>
    public static string PathOf(string release, params string[] parts) => Path.Combine([Root, release, .. parts]);

    /// <summary>Copies a data directory of a release.</summary>
    /// <param name="release">The version.</param>
    /// <param name="name">The name of the directory.</param>
    /// <returns>The copy, which a server can open.</returns>
    public static TempDirectory Copy(string release, string name)
    {
        TempDirectory copy = new("released-");
        copy.CopyFrom(PathOf(release, name));

        // Git does not keep file modes, and the server rejects a secret that other users can read.
        foreach (string secret in Directory.EnumerateFiles(copy.Path, "*.secret", SearchOption.AllDirectories))
        {
            if (!OperatingSystem.IsWindows())
                File.SetUnixFileMode(secret, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }

        return copy;
    }
}
