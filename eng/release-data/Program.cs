using System.Formats.Tar;
using System.IO.Compression;
using Coordination.ReleaseData;

if (args is not [var archive] || !archive.EndsWith(".tar.gz", StringComparison.Ordinal))
{
    await Console.Error.WriteLineAsync("Usage: dotnet run --project eng/release-data -- tests/Releases/<version>.tar.gz");
    return 2;
}

if (File.Exists(archive))
{
    await Console.Error.WriteLineAsync($"'{archive}' already exists. The fixtures of a release must not be regenerated.");
    return 2;
}

// After a failure, the directory stays for inspection.
string output = Directory.CreateTempSubdirectory("release-data-").FullName;
Directory.CreateDirectory(Path.Combine(output, "expected"));
Fixtures fixtures = new(output);
await fixtures.WriteStandaloneAsync();
await fixtures.WriteEnsembleAsync();
await fixtures.WriteEmbeddedEnsembleAsync();
await fixtures.WriteRepairAsync();
await new ToolFiles(Path.Combine(output, "init")).WriteEnsembleAsync();
await new ToolFiles(Path.Combine(output, "secured")).WriteApplicationsAsync();
await new ToolFiles(Path.Combine(output, "replacement")).WriteReplacementAsync();
await new ToolFiles(Path.Combine(output, "cross-signed")).WriteSwitchedReplacementAsync();
await new ToolFiles(Path.Combine(output, "chart")).WriteChartAsync();
await new ToolFiles(Path.Combine(output, "prepared")).WritePreparedMemberAsync();
await new ToolFiles(Path.Combine(output, "one-member")).WriteEnsembleAsync("--members 1 --hosts zk1.example --config-dir /etc/coordination");
await new ToolFiles(Path.Combine(output, "grown")).WriteGrownAsync();

using MemoryStream packed = new();
await using (TarWriter tar = new(new GZipStream(packed, CompressionLevel.SmallestSize)))
{
    // TarFile.CreateFromDirectory would skip hidden files, such as .generated-servers.
    foreach (string path in Directory.GetFileSystemEntries(output, "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal))
        await tar.WriteEntryAsync(path, Path.GetRelativePath(output, path));
}

await File.WriteAllBytesAsync(archive, packed.ToArray());
Directory.Delete(output, recursive: true);
return 0;
