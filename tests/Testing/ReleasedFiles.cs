namespace Coordination.Testing;

/// <summary>Locates the data directories of past releases in tests/Releases.</summary>
public static class ReleasedFiles
{
    private static readonly string Root = RepositoryRoot.Combine("tests", "Releases");

    /// <summary>The released versions, such as <c>0.1.0</c>.</summary>
    public static IReadOnlyList<string> Versions =>
        [.. new DirectoryInfo(Root).EnumerateDirectories().Select(static release => release.Name).OrderBy(Version.Parse)];

    /// <summary>
    /// The latest release before this build, whose own data is recorded before it is released. The tests run no programs of earlier ones.
    /// </summary>
    public static string Latest => Versions.Last(static release => release != typeof(ReleasedFiles).Assembly.GetName().Version!.ToString(3));

    /// <summary>Returns the given release and all later ones.</summary>
    public static IEnumerable<string> Since(string first) => Versions.Where(release => Version.Parse(release) >= Version.Parse(first));

    /// <summary>Returns the absolute path of a release's file or directory. To modify the files, use <see cref="Copy"/>.</summary>
    public static string PathOf(string release, params string[] parts) => Path.Combine([Root, release, .. parts]);

    /// <summary>Copies a data directory of a release, so that a server can open it.</summary>
    public static TempDirectory Copy(string release, string name)
    {
        TempDirectory copy = new("released-");
        copy.CopyFrom(PathOf(release, name));

        // Restrict the permissions: Git does not preserve them, and the server rejects a secret file that other users can read.
        foreach (string secret in Directory.EnumerateFiles(copy.Path, "*secret", SearchOption.AllDirectories))
        {
            if (!OperatingSystem.IsWindows())
                File.SetUnixFileMode(secret, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }

        return copy;
    }
}
