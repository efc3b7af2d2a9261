using Coordination.Cli.Certificates;
using Coordination.Protocol;
using Coordination.Server;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Cli.Tests.Applications;

public sealed class KubernetesPageTests
{
    private const string Pod = "zk-coordination-1.zk-coordination-headless.default.svc.cluster.local";

    [Fact]
    public async Task The_commands_that_add_applications_and_people_work_as_written()
    {
        await using var tool = new TestTool();
        using var authority = new CertificateAuthority("Cluster");
        PrivateFile.Write(tool.Directory.Combine("ca.crt"), authority.RootPem);
        PrivateFile.Write(tool.Directory.Combine("roots.pem"), authority.RootPem);
        PrivateFile.Write(tool.Directory.Combine("server.pem"), authority.Issue("CN=server", Pod));
        foreach (string file in (string[])["operator.pem", "orders.crt", "ann.crt", "stolen.crt"])
            PrivateFile.Write(tool.Directory.Combine(file), authority.Issue($"CN={Path.GetFileNameWithoutExtension(file)}"));
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new()
        {
            TimeProvider = new FakeTimeProvider(DateTimeOffset.UtcNow),
            Configure = options =>
            {
                options.Tls.Port = 0;
                (options.Tls.KeyStore.Location, options.Tls.TrustStore.Location) = (tool.Directory.Combine("server.pem"), tool.Directory.Combine("roots.pem"));
                (options.Security.SuperDigest, options.Security.InheritAcls) = (DigestIdentity.Create("super", "secret"), true);
            },
        });
        string forwarded = $"127.0.0.1:{server.SecurePort}";
        (tool.Variables["COORDINATION_PASSWORD"], tool.IsTerminal) = ("secret", true);
        string[] asOrders = ["--server", $"{forwarded}/apps/orders", "--tls-ca", "ca.crt", "--tls-cert", "orders.crt", "--tls-server-name", Pod];
        await tool.SucceedAsync(["create", "/early", .. asOrders]);

        foreach (string line in await ReadCommandsAsync())
        {
            await tool.WithInput("y\n").SucceedAsync(
                line.Replace("127.0.0.1:2181", forwarded, StringComparison.Ordinal).Split(' ', StringSplitOptions.RemoveEmptyEntries)[1..]);
        }

        await tool.SucceedAsync(["set", "/early", "1", .. asOrders]);
        await tool.SucceedAsync("get", "/apps/orders/early", "--context", "people/ann/context.json", "--tls-cert", "ann.crt");
        Assert.True(File.Exists(tool.Directory.Combine("apps/orders/appsettings.Production.json")));
    }

    private static async Task<IEnumerable<string>> ReadCommandsAsync()
    {
        string page = (await File.ReadAllTextAsync(Path.Combine(AppContext.BaseDirectory, "kubernetes-passwords.md"))).ReplaceLineEndings("\n");
        string block = page.Split("## Add applications and people")[1].Split("```")[1];
        return block.Replace("\\\n", "", StringComparison.Ordinal).Split('\n')
            .Where(static line => line.StartsWith("coordination ", StringComparison.Ordinal));
    }
}
