using System.Diagnostics;
using Coordination.Server;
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

    /// <summary>Records a server's data and the folder of <c>init</c>, with two applications, a person and a revoked certificate.</summary>
    public async Task WriteApplicationsAsync()
    {
        Directory.CreateDirectory(directory);
        await RunAsync("init");
        string folder = Path.Combine(directory, "ensemble");
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new()
        {
            DataDirectory = Path.Combine(directory, "data"),
            Configure = options =>
            {
                options.LogPreallocation = 4096;
                options.EnforceQuota = true;
                options.Tls.Port = 0;
                options.Tls.KeyStore.Location = Path.Combine(folder, "member-1/member.pem");
                options.Tls.TrustStore.Location = Path.Combine(folder, "member-1/clients-ca.pem");
                options.Security.SuperSubject = "CN=admin";
                options.Security.InheritAcls = true;
            },
        });

        await AdministerAsync("app add orders --service checkout --max-znodes 1000");
        await AdministerAsync("app add billing");
        await AdministerAsync("config set Vat 19 --app orders");
        await AdministerAsync("cert issue ann --read-only");
        File.Copy(Path.Combine(folder, "apps/orders/orders.pem"), Path.Combine(directory, "revoked.pem"));
        await AdministerAsync("cert renew orders");
        await AdministerAsync("cert revoke orders --previous --yes");
        await server.KillAsync();
        await Fixtures.HideDirectoryAsync(folder, "*");

        Task AdministerAsync(string command) => RunAsync($"{command} --context ensemble/context.json --server 127.0.0.1:{server.SecurePort}");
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
