using Coordination.Cli.Applications;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli.Tests.Servers;

public sealed class ChartInitTests
{
    private const string Pod = "zk-coordination-1.zk-coordination-headless.shop.svc.cluster.local";

    private static readonly string[] Init = ["init", "--helm-release", "zk", "--namespace", "shop"];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Secrets_are_only_in_private_files_that_Git_ignores(bool json)
    {
        await using var tool = new TestTool();

        CommandResult result = await tool.SucceedAsync([.. Init, .. json ? (string[])["--json"] : []]);

        string secret = (await File.ReadAllTextAsync(tool.Directory.Combine("ensemble/member-all/secret"), Cancellation)).Trim();
        bool HasSecret(string text) => text.Contains("PRIVATE KEY", StringComparison.Ordinal) || text.Contains(secret, StringComparison.Ordinal);
        Assert.False(HasSecret(result.Output + result.Error));
        string[] files = Directory.GetFiles(tool.Directory.Combine("ensemble"), "*", SearchOption.AllDirectories);
        string[] withSecrets = Array.FindAll(files, file => HasSecret(File.ReadAllText(file)));
        Assert.Equal(
            ["admin.pem", "clients.pem", "cronjob.pem", "member.pem", "members.pem", "secret"], withSecrets.Select(Path.GetFileName).Order(StringComparer.Ordinal));
        foreach (string file in withSecrets)
        {
            Assert.Contains($"/{Path.GetFileName(file)}*", await File.ReadAllLinesAsync(Path.Combine(Path.GetDirectoryName(file)!, ".gitignore"), Cancellation));
            if (!OperatingSystem.IsWindows())
                Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
        }
    }

    [Fact]
    public async Task One_member_gets_one_replica_and_one_forward()
    {
        await using var tool = new TestTool();

        CommandResult result = await tool.SucceedAsync([.. Init, "--members", "1"]);

        Assert.Contains("replicas: 1", await File.ReadAllLinesAsync(tool.Directory.Combine("ensemble/values.yaml"), Cancellation));
        Assert.Single(result.Output.Split('\n'), static line => line.Contains("port-forward", StringComparison.Ordinal));
    }

    [Fact]
    public async Task An_existing_values_file_is_not_overwritten()
    {
        await using var tool = new TestTool();
        PrivateFile.Write(tool.Directory.Combine("ensemble/values.yaml"), "replicas: 5");

        (await tool.RunAsync(Init)).Expect(ExitCodes.Conflict, "values.yaml");

        Assert.Single(Directory.GetFileSystemEntries(tool.Directory.Combine("ensemble")));
    }

    [Theory]
    [InlineData("--helm-release zk", "needs --namespace")]
    [InlineData("--namespace shop", "Also pass --helm-release")]
    [InlineData("--cluster-domain example.test", "Also pass --helm-release")]
    [InlineData("--helm-release zk --namespace shop --hosts a,b,c", "--hosts does not apply")]
    [InlineData("--helm-release zk --namespace shop --quorum-port 2888", "--quorum-port does not apply")]
    [InlineData("--helm-release Zk --namespace shop", "not a release name")]
    [InlineData("--helm-release z.k --namespace shop", "not a release name")]
    [InlineData("--helm-release 1zk --namespace shop", "not a release name")]
    [InlineData("--helm-release zk --namespace shop-", "not a namespace")]
    [InlineData("--helm-release zk --namespace shop --cluster-domain cluster.local.", "not a cluster domain")]
    [InlineData("--helm-release zk --namespace shop --admin-port 2283", "used twice")]
    public async Task Invalid_options_write_nothing(string options, string message)
    {
        await using var tool = new TestTool();

        (await tool.RunAsync(["init", .. options.Split(' ')])).Expect(ExitCodes.Usage, message);

        Assert.False(Path.Exists(tool.Directory.Combine("ensemble")));
    }

    [Theory]
    [InlineData("member-all")]
    [InlineData("member-2")]
    public async Task Renewing_a_member_renews_the_shared_certificate_and_says_how_to_deploy_it(string name)
    {
        await using var tool = new TestTool();
        await tool.SucceedAsync(Init);
        string file = tool.Directory.Combine("ensemble/member-all/member.pem");
        string before = await File.ReadAllTextAsync(file, Cancellation);

        (await tool.RunAsync("cert", "renew", name, "--context", "ensemble/context.json")).Expect(ExitCodes.Success, "kubectl apply --server-side -k");

        Assert.NotEqual(before, await File.ReadAllTextAsync(file, Cancellation));
        Assert.True(Cli.Certificates.CertificateFile.Read(file).MatchesHostname(Pod));
    }

    [Theory]
    [InlineData("member-1")]
    [InlineData("member-4")]
    public async Task A_certificate_that_no_pod_would_use_is_not_issued(string name)
    {
        await using var tool = new TestTool();
        await tool.SucceedAsync(Init);

        CommandResult result = await tool.RunAsync("cert", "issue", name, "--host", "zk.example", "--context", "ensemble/context.json");

        result.Expect(ExitCodes.Usage, "cert renew member-all");
        Assert.False(Path.Exists(tool.Directory.Combine($"ensemble/{name}")));
    }

    [Theory]
    [InlineData(Pod, "127.0.0.1:2281,localhost:2282", $"{Pod}:2181")]
    [InlineData(Pod, "zk.example:443", null)]
    [InlineData("zk1", "127.0.0.1:2281", null)]
    [InlineData("127.0.0.1", "127.0.0.1:2281", null)]
    public void Only_ports_that_are_forwarded_to_pods_are_replaced_in_an_applications_settings(string member, string own, string? expected)
    {
        var status = new EnsembleStatus
        {
            Configuration = QuorumConfiguration.Parse($"server.1={member}:2888:3888:participant\nversion=0"),
            Servers = [new() { Address = own, Diagnostics = new Dictionary<string, string> { ["secure_client_port"] = "2181" } }],
        };

        Assert.Equal(expected, ApplicationServers.InCluster(new() { Server = own, Tls = true }, status)?.Server);
    }
}
