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

    public async Task WriteEnsembleAsync(string options = "")
    {
        Directory.CreateDirectory(directory);
        await RunAsync($"init . {options}".TrimEnd());
        await Fixtures.HideDirectoryAsync(directory, "*");
    }

    public async Task WriteChartAsync()
    {
        Directory.CreateDirectory(directory);
        await RunAsync("init . --helm-release zk --namespace shop");
        await Fixtures.HideDirectoryAsync(directory, "*");
    }

    /// <summary>Records the folder of <c>init</c> with a fourth member that has not joined. The default ports must be free.</summary>
    public async Task WritePreparedMemberAsync()
    {
        Directory.CreateDirectory(directory);
        await RunAsync("init");
        string[] members = Directory.GetDirectories(InEnsemble(""), "member-*");
        Process[] servers = [.. members.Select(StartServer)];
        try
        {
            await RunAsync("members prepare 4=127.0.0.1:2891:3891 --context ensemble/context.json --connect-timeout 1m");
        }
        finally
        {
            await KillAsync(servers);
        }

        foreach (string member in members)
            Directory.Delete(Path.Combine(member, "data"), recursive: true);
        await Fixtures.HideDirectoryAsync(directory, "*");
    }

    /// <summary>
    /// Records the administrator's folder and the three hosts after one server has grown. The hosts are 127.0.0.1 to 127.0.0.3, and their
    /// default ports must be free.
    /// </summary>
    public async Task WriteGrownAsync()
    {
        const string Administrator = "--context ensemble/context.json --connect-timeout 1m";
        Directory.CreateDirectory(directory);
        await RunAsync($"init --members 1 --config-dir {directory}/host --data-dir {directory}/host/data");
        List<Process> servers = [await DeployAsync(1)];
        try
        {
            await RunAsync($"create /before-growth one {Administrator}");
            for (int id = 2; id <= 3; id++)
                await RunAsync($"members prepare {id}=127.0.0.{id}:2888:3888 {Administrator}");
            for (int id = 2; id <= 3; id++)
            {
                servers.Add(await DeployAsync(id));
                await RunAsync($"members add {id}=127.0.0.{id}:2888:3888 {Administrator}");
            }

            await RunAsync($"create /after-growth three {Administrator}");

            // Lets every member write its log and its commit record.
            await Task.Delay(TimeSpan.FromSeconds(2));
        }
        finally
        {
            await KillAsync(servers);
        }

        await Fixtures.HideDirectoryAsync(InEnsemble(""), "*");
        await Fixtures.HideDirectoryAsync(directory, "zoo.cfg*");
        await Fixtures.HideOriginAsync(directory);
    }

    /// <summary>Records a server's data and the folder of <c>init</c>, with two applications, two people and a revoked certificate.</summary>
    public Task WriteApplicationsAsync() => WriteSecuredAsync(async administer =>
    {
        await administer("app add orders --service checkout --max-znodes 1000");
        string added = await administer("app add billing --json");
        await File.WriteAllTextAsync(Path.Combine(directory, "billing-added.json"), added.Replace(directory, "{directory}", StringComparison.Ordinal));
        await administer("config set Vat 19 --app orders");
        await administer("cert issue ann --read-only");
        await administer("cert issue bob --full --app billing");
        File.Copy(InEnsemble("apps/orders/orders.pem"), Path.Combine(directory, "revoked.pem"));
        await administer("cert renew orders");
        await administer("cert revoke orders --previous --yes");
    });

    /// <summary>Records an application and a backup job after the first two steps of a replacement of the authorities.</summary>
    public Task WriteReplacementAsync() => WriteSecuredAsync(BeginReplacementAsync);

    /// <summary>Records the same after the third step, when the member presents a cross-certificate.</summary>
    public Task WriteSwitchedReplacementAsync() => WriteSecuredAsync(async administer =>
    {
        File.Copy(InEnsemble("ca.pem"), Path.Combine(directory, "old-ca.pem"));
        await BeginReplacementAsync(administer);
        await administer("authority switch --force --yes --wait 1m");
    });

    private async Task BeginReplacementAsync(Func<string, Task<string>> administer)
    {
        await administer("app add orders");
        await administer("cert issue nightly --backup");
        foreach (string file in (string[])["authority/members.pem", "authority/clients.pem", "apps/orders/orders.pem"])
            File.Copy(InEnsemble(file), Path.Combine(directory, $"old-{Path.GetFileName(file)}"));
        await administer("authority start --wait 1m");
        await administer("authority issue --wait 1m");
    }

    /// <param name="fill">Receives a function that runs a command as the administrator and returns its output.</param>
    private async Task WriteSecuredAsync(Func<Func<string, Task<string>>, Task> fill)
    {
        Directory.CreateDirectory(directory);
        await RunAsync("init");
        int adminPort = Fixtures.FreePorts(1)[0];
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new()
        {
            DataDirectory = Path.Combine(directory, "data"),
            Configure = options =>
            {
                options.LogPreallocation = 4096;
                options.EnforceQuota = true;
                (options.Tls.Port, options.Admin.Port) = (0, adminPort);
                options.Tls.KeyStore.Location = options.QuorumTls.KeyStore.Location = InEnsemble("member-1/member.pem");
                options.Tls.TrustStore.Location = InEnsemble("member-1/clients-ca.pem");
                options.Security.SuperUserTrustStore = options.QuorumTls.TrustStore.Location = InEnsemble("member-1/members-ca.pem");
                options.Tls.ReloadCertificates = options.QuorumTls.ReloadCertificates = true;
                options.Admin.ForceHttps = options.Admin.RequireClientCertificate = true;
                options.Admin.Users = ["super"];
                options.Security.SuperSubject = "CN=admin";
                options.Security.InheritAcls = true;
            },
        });

        await fill(command => RunAsync($"{command} --context ensemble/context.json --server 127.0.0.1:{server.SecurePort} --admin 127.0.0.1:{adminPort}"));
        await server.KillAsync();
        await Fixtures.HideDirectoryAsync(InEnsemble(""), "*");
    }

    /// <summary>Copies a member's folder and starts it. Real hosts would all use the same path, but these share a machine.</summary>
    private async Task<Process> DeployAsync(int id)
    {
        string host = Path.Combine(directory, $"host-{id}");
        using Process copy = Process.Start("cp", ["-R", InEnsemble($"member-{id}"), host]);
        await copy.WaitForExitAsync();
        string file = Path.Combine(host, "zoo.cfg");
        string text = await File.ReadAllTextAsync(file);
        await File.WriteAllTextAsync(file, text.Replace($"{directory}/host/", $"{host}/", StringComparison.Ordinal));
        return StartServer(host);
    }

    private static Process StartServer(string folder) => Process.Start(
        "dotnet",
        [Path.Combine(AppContext.BaseDirectory, "server", "Coordination.Server.dll"), Path.Combine(folder, "zoo.cfg"), "-Dzookeeper.preAllocSize=4"]);

    private static async Task KillAsync(IEnumerable<Process> servers)
    {
        foreach (Process server in servers)
            server.Kill();
        foreach (Process server in servers)
            await server.WaitForExitAsync();
    }

    private string InEnsemble(string file) => Path.Combine(directory, "ensemble", file);

    private async Task<string> RunAsync(string arguments)
    {
        ProcessStartInfo start = new("dotnet", [Path.Combine(AppContext.BaseDirectory, "tool", "Coordination.Cli.dll"), .. arguments.Split(' ')])
        {
            WorkingDirectory = directory,
            RedirectStandardOutput = true,
            UseShellExecute = false,
        };

        // Remove inherited COORDINATION_ variables, which would override the context and could point to another server.
        foreach (string name in start.Environment.Keys.Where(static name => name.StartsWith("COORDINATION_", StringComparison.Ordinal)).ToArray())
            start.Environment.Remove(name);
        start.Environment["COORDINATION_CONFIG_DIR"] = directory;
        start.Environment["COORDINATION_PASSWORD"] = RecordedState.SuperPassword;
        using Process tool = Process.Start(start)!;
        string output = await tool.StandardOutput.ReadToEndAsync();
        await tool.WaitForExitAsync();
        if (tool.ExitCode != 0)
            throw new InvalidOperationException($"'coordination {arguments}' failed with exit code {tool.ExitCode}.");
        return output;
    }
}
