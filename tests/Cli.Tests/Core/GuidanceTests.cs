using System.Security.Cryptography.X509Certificates;
using Coordination.Cli.Shell;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Core;

public sealed class GuidanceTests
{
    [Theory]
    [InlineData("confg get", "Unknown command 'confg'. Did you mean 'coordination config'?")]
    [InlineData("--server zk1 confg get --root /x", "Did you mean 'coordination config'?")]
    [InlineData("config improt a.json", "Did you mean 'coordination config import'?")]
    [InlineData("jobs puase report", "Did you mean 'coordination jobs pause'?")]
    [InlineData("STATUS", "Did you mean 'coordination status'?")]
    [InlineData("doc", "Did you mean 'coordination doctor'?")]
    [InlineData("rm /a --recursve", "Unknown option --recursve. Did you mean '--recursive'?")]
    [InlineData("get /a -server zk1", "Did you mean '--server'?")]
    [InlineData("get /a --password=secret", "Unknown option --password. Did you mean '--password-file'?")]
    public async Task A_typo_fails_and_suggests_the_closest_name(string line, string advice)
    {
        await using var tool = new TestTool();

        (await tool.RunAsync(line.Split(' '))).Expect(ExitCodes.Usage, advice);
    }

    [Theory]
    [InlineData("frobnicate", "Unknown command 'frobnicate'. Run")]
    [InlineData("get /a /b", "too many arguments")]
    [InlineData("config set A 5 --wait --root /a", "--wait")]
    [InlineData("set /a -hello", "Put '--' before")]
    public async Task An_argument_that_resembles_no_known_name_gets_no_suggestion(string line, string message)
    {
        await using var tool = new TestTool();

        (await tool.RunAsync(line.Split(' '))).Expect(ExitCodes.Usage, message);
    }

    [Fact]
    public async Task The_help_lists_every_command_once_under_a_heading()
    {
        await using var tool = new TestTool();

        string[] lines = (await tool.SucceedAsync("--help")).Lines;

        Assert.StartsWith("  ls ", lines[Array.IndexOf(lines, "Znodes:") + 1], StringComparison.Ordinal);
        Assert.All(
            new CommandTree().Root.Subcommands,
            command => Assert.Single(lines, line => line.StartsWith($"  {command.Name} ", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("coordination conf", "config")]
    [InlineData("coordination --server zk1 config ro", "rollback")]
    [InlineData("coordination rm /a --rec", "--recursive")]
    [InlineData("coordination config get --tls-c", "--tls-ca --tls-cert")]
    [InlineData("coordination lock a --naming K", "Kazoo")]
    [InlineData("coordination ls --context ", "prod")]
    [InlineData("coordination import ", "")]
    [InlineData("coordination serve --tls-c", "")]
    [InlineData("coordination lock a -- ls --j", "")]
    public async Task Tab_completion_offers_the_arguments_that_the_command_accepts(string line, string choices)
    {
        await using var tool = new TestTool();
        await tool.SucceedAsync("context", "add", "prod", "--server", "zk1");

        Assert.Equal(choices, string.Join(' ', (await tool.SucceedAsync("completion", "bash", "--line", line)).Lines));
    }

    [Fact]
    public async Task A_TLS_mismatch_with_the_server_fails_with_advice_on_the_TLS_options()
    {
        using var authority = new TestAuthority();
        using X509Certificate2 certificate = authority.Issue("CN=localhost", TestAuthority.AddLocalNames);
        await using TestTool tool = await TestTool.StartAsync(new()
        {
            Configure = options =>
            {
                (options.Tls.Port, options.Tls.Certificate) = (0, certificate);
                options.Tls.TrustedRoots.Add(authority.Root);
            },
        });
        await File.WriteAllTextAsync(tool.Directory.Combine("ca.pem"), authority.Root.ExportCertificatePem());
        string secure = $"127.0.0.1:{tool.Server.SecurePort}";

        (await tool.RunAsync("ls", "/", "--server", secure)).Expect(ExitCodes.CannotConnect, "accepts only TLS. Pass --tls")
            .Expect(ExitCodes.CannotConnect, "also requires a client certificate");
        (await tool.RunAsync("ls", "/", "--server", secure + "/app", "--tls-ca", "ca.pem")).Expect(ExitCodes.CannotConnect, "Pass --tls-cert");
        (await tool.RunAsync("ls", "/", "--tls")).Expect(ExitCodes.CannotConnect, "does not use TLS on this port");
        (await tool.RunAsync("status", "--tls")).Expect(ExitCodes.CannotConnect, "does not use TLS on this port");
        (await tool.RunAsync("doctor", "--server", secure, "--tls-ca", "ca.pem")).Expect(ExitCodes.CannotConnect, "Pass --tls-cert");
    }
}
