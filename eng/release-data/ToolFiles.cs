using System.Diagnostics;
using Coordination.Server.Tests.Releases;

namespace Coordination.ReleaseData;

/// <summary>Runs the released tool to write a backup, an export, two contexts and the files of an ensemble.</summary>
/// <param name="directory">The tool's working directory and configuration directory.</param>
internal sealed class ToolFiles(string directory)
{
    public async Task WriteAsync(string server, string admin)
    {
        Directory.CreateDirectory(directory);
        await RunAsync($"context add plain --server {server} --user {RecordedState.SuperUser} --save-password --use");
        await RunAsync($"backup backup.snapshot --admin {admin}");
        await RunAsync("export /in-log --output export.json");

        // A context stores only the paths of these files, but the tool requires them to exist when it saves the context.
        string[] named = ["ca.pem", "ann.pem", "ann.key", "key.password", "ann.password"];
        foreach (string file in named)
            await File.WriteAllTextAsync(Path.Combine(directory, file), "");
        await RunAsync(
            $"context add secure --server {server}/app --admin https://{admin} --tls --tls-ca ca.pem --tls-cert ann.pem --tls-key ann.key "
            + "--tls-key-password-file key.password --tls-server-name zk.example --auth kerberos --kerberos-service zk/zk.example "
            + "--user ann --password-file ann.password --connect-timeout 30s --max-request-size 2097152");
        foreach (string file in named)
            File.Delete(Path.Combine(directory, file));
        await Fixtures.HideDirectoryAsync(directory, "secure.json");
    }

    public async Task WriteEnsembleAsync()
    {
        Directory.CreateDirectory(directory);
        await RunAsync("init .");
        await Fixtures.HideDirectoryAsync(directory, "*");
    }

    private async Task RunAsync(string arguments)
    {
        ProcessStartInfo start = new("dotnet", [Path.Combine(AppContext.BaseDirectory, "tool", "Coordination.Cli.dll"), .. arguments.Split(' ')])
        {
            WorkingDirectory = directory,
        };

        // Remove inherited COORDINATION_ variables, which would override the context and could point to another server.
        foreach (string name in start.Environment.Keys.Where(static name => name.StartsWith("COORDINATION_", StringComparison.Ordinal)).ToArray())
            start.Environment.Remove(name);
        start.Environment["COORDINATION_CONFIG_DIR"] = directory;
        start.Environment["COORDINATION_PASSWORD"] = RecordedState.SuperPassword;
        using Process tool = Process.Start(start)!;
        await tool.WaitForExitAsync();
        if (tool.ExitCode != 0)
            throw new InvalidOperationException($"'coordination {arguments}' failed with exit code {tool.ExitCode}.");
    }
}
