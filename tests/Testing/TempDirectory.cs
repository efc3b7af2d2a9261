namespace Coordination.Testing;

public sealed class TempDirectory : IDisposable
{
    public TempDirectory(string prefix = "coordination-") => Path = Directory.CreateTempSubdirectory(prefix).FullName;

    public string Path { get; }

    public string Combine(string name) => System.IO.Path.Combine(Path, name.Replace('/', System.IO.Path.DirectorySeparatorChar));

    /// <summary>Copies another directory's content into this one, except the lock file of a running server.</summary>
    public void CopyFrom(string source)
    {
        foreach (string directory in Directory.EnumerateDirectories(source, "*", SearchOption.AllDirectories))
            Directory.CreateDirectory(Combine(System.IO.Path.GetRelativePath(source, directory)));
        foreach (string file in Directory.EnumerateFiles(source, "*", SearchOption.AllDirectories))
        {
            if (!file.EndsWith(".lock", StringComparison.Ordinal))
                File.Copy(file, Combine(System.IO.Path.GetRelativePath(source, file)), overwrite: true);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        try
        {
            Directory.Delete(Path, recursive: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A killed process may still be writing a file, and Windows does not delete read-only files. Leave the directory.
        }
    }
}
