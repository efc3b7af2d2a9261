using System.Security.Cryptography;
using Coordination.Cli.Applications;
using Coordination.Cli.Certificates;
using Coordination.Cli.Slow.Tests.Servers;
using Coordination.Cli.Tests;
using Coordination.Protocol;

namespace Coordination.Cli.Slow.Tests.Access;

public sealed class ChartAccessTests
{
    [Fact]
    public async Task One_address_of_the_chart_is_enough_to_manage_applications_and_people_from_another_authority()
    {
        await using var pods = new ChartPods();
        WriteSecrets(pods.Tool);
        await pods.RenderAsync(
            "tls.client.enabled=true,tls.client.existingSecret=a,tls.client.trustBundle.existingConfigMap=b",
            "sessionSecret.existingSecret=c,inheritAcls=true,enforceQuota=true");
        await pods.StartAndWaitAsync(1, 2, 3);
        const string Add = "app add orders --identity apps/orders/orders.pem --max-znodes 2";
        string all = string.Join(',', Enumerable.Range(1, 3).Select(pod => $"127.0.0.1:{pods.Port(pod, "2181")}"));

        (await AdministerAsync(Add)).Expect(ExitCodes.Rejected, "member 2, 3");
        (await AdministerAsync($"{Add} --skip-unreachable")).Expect(ExitCodes.Success, "member 2, 3").Expect(ExitCodes.Success, "--app-servers");
        (await AdministerAsync($"{Add} --skip-unreachable --app-servers {all}")).Expect(ExitCodes.Success);
        (await AdministerAsync($"{Add} --skip-unreachable")).Expect(ExitCodes.Success, all);
        (await RunAsync("ls / --context apps/orders/context.json --tls-cert operator.pem")).Expect(ExitCodes.AccessDenied);
        string settings = await File.ReadAllTextAsync(pods.Tool.Directory.Combine("apps/orders/appsettings.Production.json"), Cancellation);
        Assert.Contains($"{all}/apps/orders", settings, StringComparison.Ordinal);
        (await RunAsync("create /a --context apps/orders/context.json")).Expect(ExitCodes.Success);
        Assert.Contains("quota", (await RunAsync("create /b --context apps/orders/context.json")).Error, StringComparison.OrdinalIgnoreCase);

        (await AdministerAsync("cert issue ann --full --skip-unreachable")).Expect(ExitCodes.Usage, "pass it as --identity");
        (await AdministerAsync("cert issue ann --full --app orders --identity people/ann/ann.pem --skip-unreachable")).Expect(ExitCodes.Success);
        (await RunAsync("set /a 1 --context people/ann/context.json")).Expect(ExitCodes.Success);
        (await AdministerAsync("cert revoke ann --yes --skip-unreachable")).Expect(ExitCodes.Success, "member 2, 3");
        (await RunAsync("get /a --context people/ann/context.json")).Expect(ExitCodes.AccessDenied);
        (await AdministerAsync("cert revoke --file people/ann/ann.pem --yes --skip-unreachable")).Expect(ExitCodes.Success);
        (await RunAsync("status --context people/ann/context.json")).Expect(ExitCodes.CannotConnect);

        Task<CommandResult> RunAsync(string line) => pods.Tool.RunAsync(line.Split(' '));

        Task<CommandResult> AdministerAsync(string line) => RunAsync($"{line} {pods.Server(1)} --tls-ca secrets/client-tls/ca.crt --tls-cert operator.pem");
    }

    [Theory]
    [InlineData("zk-1:2888:3888 zk-2:2888:3888", true, "zk-1:2281,zk-2:2281")]
    [InlineData("zk-1:2888:3888;2181 zk-2:2888:3888;2182", false, "zk-1:2181,zk-2:2182")]
    [InlineData("zk:2888:3888 zk:2889:3889", true, null)]
    public void An_application_gets_the_addresses_of_the_members_instead_of_the_forwarded_one(string members, bool tls, string? expected) =>
        Assert.Equal(expected, ApplicationServers.AddressesOf(
            members.Split(' ').Select(static (line, i) => QuorumMember.Parse(i + 1, line)), new() { Server = "127.0.0.1:2281", Tls = tls }));

    private static void WriteSecrets(TestTool tool)
    {
        using CertificateAuthority servers = new("Servers"), clients = new("Clients");
        string member = servers.Issue("CN=member", "127.0.0.1");
        Index end = PemEncoding.Find(member).Location.End;
        Write("secrets/client-tls/tls.crt", member[..end]);
        Write("secrets/client-tls/tls.key", member[end..]);
        Write("secrets/client-tls/ca.crt", servers.RootPem);
        Write("secrets/client-trust/ca.crt", clients.RootPem);
        Write("secrets/session/secret", "sixteen bytes or more");
        Write("operator.pem", clients.Issue("CN=operator"));
        Write("apps/orders/orders.pem", clients.Issue("CN=orders, O=Acme"));
        Write("people/ann/ann.pem", clients.Issue("CN=Ann Lee, O=Acme"));

        void Write(string file, string text) => PrivateFile.Write(tool.Directory.Combine(file), text);
    }
}
