using Coordination.ReleaseData;

if (args is not [var output])
{
    await Console.Error.WriteLineAsync("Usage: dotnet run --project eng/release-data -- tests/Releases/<version>");
    return 2;
}

output = Path.GetFullPath(output);
if (Directory.Exists(Path.Combine(output, "standalone")))
{
    await Console.Error.WriteLineAsync($"'{output}' already contains data. The fixtures of a release must not be regenerated.");
    return 2;
}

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

// The tool hides its keys from Git, but the tests need them.
foreach (string file in Directory.GetFiles(output, ".gitignore", SearchOption.AllDirectories))
    File.Delete(file);
return 0;
