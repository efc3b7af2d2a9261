using System.Collections.Concurrent;
using System.Formats.Tar;
using System.IO.Compression;

namespace Coordination.Testing;

/// <summary>Extracts the data of past releases from the archives in tests/Releases, once for each test process.</summary>
public static class ReleasedFiles
{
    private const string Extension = ".tar.gz";

    private static readonly string Root = RepositoryRoot.Combine("tests", "Releases");
    private static readonly ConcurrentDictionary<string, Lazy<string>> Extracted = new(StringComparer.Ordinal);

    /// <summary>The released versions, such as <c>0.1.0</c>.</summary>
    public static IReadOnlyList<string> Versions =>
        [.. new DirectoryInfo(Root).EnumerateFiles("*" + Extension).Select(static file => file.Name[..^Extension.Length]).OrderBy(Version.Parse)];

    /// <summary>
    /// The latest release before this build, whose own data is recorded before it is released. The tests run no programs of earlier ones.
    /// </summary>
    public static string Latest => Versions.Last(static release => release != typeof(ReleasedFiles).Assembly.GetName().Version!.ToString(3));

    /// <summary>Returns the given release and all later ones.</summary>
    public static IEnumerable<string> Since(string first) => Versions.Where(release => Version.Parse(release) >= Version.Parse(first));

    /// <summary>Returns the absolute path of a release's file or directory. To modify the files, use <see cref="Copy"/>.</summary>
    public static string PathOf(string release, params string[] parts) =>
        Path.Combine([Extracted.GetOrAdd(release, static name => new(() => Extract(name))).Value, .. parts]);

    /// <summary>Copies a data directory of a release, so that a server can open it.</summary>
    public static TempDirectory Copy(string release, string name)
    {
        TempDirectory copy = new("released-");
        copy.CopyFrom(PathOf(release, name));

        // Archives up to 0.10.0 lack the original permissions, and the server rejects a secret file that other users can read.
        foreach (string secret in Directory.EnumerateFiles(copy.Path, "*secret", SearchOption.AllDirectories))
        {
            if (!OperatingSystem.IsWindows())
                File.SetUnixFileMode(secret, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }

        return copy;
    }

    private static string Extract(string release)
    {
        TempDirectory directory = new("release-");
        AppDomain.CurrentDomain.ProcessExit += (_, _) => directory.Dispose();
        using GZipStream archive = new(File.OpenRead(Path.Combine(Root, release + Extension)), CompressionMode.Decompress);
        TarFile.ExtractToDirectory(archive, directory.Path, overwriteFiles: false);
        return directory.Path;
    }
}
