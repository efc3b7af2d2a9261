using System.Security.Cryptography.X509Certificates;
using System.Text;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Contexts;

public sealed class ContextTests
{
    [Fact]
    public async Task Adding_a_current_context_names_a_variable_that_overrides_it()
    {
        await using var tool = new TestTool();
        tool.Variables["COORDINATION_SERVER"] = "127.0.0.1:1";

        (await tool.RunAsync("context", "add", "prod", "--server", "127.0.0.1:2", "--use")).Expect(ExitCodes.Success, "COORDINATION_SERVER is set");
    }

    [Fact]
    public async Task A_saved_password_is_used_stored_privately_and_never_shown()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await tool.Client.CreateAsync("/s", "1"u8.ToArray(), new() { Acl = [new(Permissions.All, "digest", DigestIdentity.Create("ann", "pä55 x"))] });
        tool.Variables.Remove("COORDINATION_SERVER");
        tool.IsTerminal = true;

        CommandResult added = await tool.WithInput("pä55 x\n").SucceedAsync(
            "context", "add", "prod", "--server", tool.Server.ConnectionString, "--user", "ann", "--save-password", "--use", "--json");

        Assert.Equal("1\n", (await tool.SucceedAsync("get", "/s")).Output);
        (await tool.RunAsync("get", "/s", "--server", tool.Server.ConnectionString)).Expect(ExitCodes.AccessDenied);
        foreach (string command in new[] { "list", "list --json", "show", "show prod", "show --json" })
        {
            string shown = (await tool.SucceedAsync(["context", .. command.Split(' ')])).Output;
            Assert.Contains("ann", shown, StringComparison.Ordinal);
            Assert.DoesNotContain("55 x", shown, StringComparison.Ordinal);
        }

        if (!OperatingSystem.IsWindows())
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(added.Json.GetProperty("file").GetString()!));
    }

    [Fact]
    public async Task Command_line_options_override_environment_variables_which_override_the_saved_context()
    {
        await using var tool = new TestTool();
        await tool.SucceedAsync("context", "add", "one", "--server", "one.invalid");
        await tool.SucceedAsync("context", "add", "two", "--server", "two.invalid");
        (await tool.RunAsync("context", "add", "two", "--server", "x.invalid")).Expect(ExitCodes.Conflict);
        Assert.Equal("127.0.0.1:2181", await ServerAsync());
        await tool.SucceedAsync("context", "use", "one");
        Assert.Equal("one.invalid", await ServerAsync());
        tool.Variables["COORDINATION_SERVER"] = "variable.invalid";
        Assert.Equal("variable.invalid", await ServerAsync());
        Assert.Equal("two.invalid", await ServerAsync("--context", "two"));
        Assert.Equal("option.invalid", await ServerAsync("--context", "two", "--server", "option.invalid"));

        tool.Variables.Remove("COORDINATION_SERVER");
        await tool.SucceedAsync("context", "rm", "one");
        Assert.Equal("127.0.0.1:2181", await ServerAsync());
        (await tool.RunAsync("context", "use", "one")).Expect(ExitCodes.NotFound);
        (await tool.RunAsync("context", "rm", "../two")).Expect(ExitCodes.Usage);
        (await tool.RunAsync("context", "show", "--server", "")).Expect(ExitCodes.Usage, "empty");

        async Task<string?> ServerAsync(params string[] options) =>
            (await tool.SucceedAsync(["context", "show", "--json", .. options])).Json.GetProperty("server").GetString();
    }

    [Fact]
    public async Task A_context_file_resolves_its_TLS_and_SASL_files_relative_to_its_folder()
    {
        using var authority = new TestAuthority();
        await using TestTool tool = await TestTool.StartAsync(new()
        {
            Configure = options =>
            {
                options.Tls.OnClientPort = true;
                options.Tls.Certificate = authority.Issue("CN=localhost", use: TestAuthority.ServerUse);
                options.Tls.TrustedRoots.Add(authority.Root);
                options.Security.RequireSasl = true;
                options.Security.SaslUsers["ann"] = "secret";
            },
        });
        string folder = Directory.CreateDirectory(tool.Directory.Combine("secure")).FullName;
        using X509Certificate2 certificate = authority.Issue("CN=ann", use: TestAuthority.ClientUse);
        TestAuthority.WritePem(Path.Combine(folder, "ann.pem"), certificate, "key");
        await File.WriteAllTextAsync(Path.Combine(folder, "ca.pem"), authority.Root.ExportCertificatePem());
        await File.WriteAllTextAsync(Path.Combine(folder, "password"), "secret\r\n", Encoding.Unicode);
        ContextFile.Write(Path.Combine(folder, "context.json"), new()
        {
            Server = tool.Server.ConnectionString,
            TlsCa = "ca.pem",
            TlsCert = "ann.pem",
            Auth = "sasl",
            User = "ann",
            PasswordFile = "password",
            ConnectTimeout = $"{Hang.Limit.TotalSeconds}s",
        });

        (await tool.RunAsync("ls", "--context", "secure/context.json")).Expect(ExitCodes.Usage, "ann.pem");
        tool.Variables["COORDINATION_TLS_KEY_PASSWORD"] = "key";
        await tool.SucceedAsync("context", "add", "copy", "--from", "secure/context.json");

        Assert.Equal(["zookeeper"], (await tool.SucceedAsync("ls", "--context", "secure/context.json")).Lines);
        Assert.Equal(["zookeeper"], (await tool.SucceedAsync("ls", "--context", "copy")).Lines);
        (await tool.WithInput("wrong").RunAsync("ls", "--context", "copy", "--password-file", "-")).Expect(ExitCodes.AccessDenied);
    }

    [Fact]
    public async Task An_unreachable_server_and_invalid_settings_are_reported()
    {
        await using var tool = new TestTool();
        string server = tool.Variables["COORDINATION_SERVER"] = $"127.0.0.1:{LoopbackPort.Free()}";
        await File.WriteAllTextAsync(tool.Directory.Combine("c.json"), """{ "sever": "x" }""");

        (await tool.RunAsync("ls", "--connect-timeout", "200ms")).Expect(ExitCodes.CannotConnect, $"Cannot connect to {server}");
        (await tool.RunAsync("ls", "--server", "127.0.0.1:port")).Expect(ExitCodes.Usage, "invalid");
        (await tool.RunAsync("ls", "--context", "c.json")).Expect(ExitCodes.Usage, "sever");
        (await tool.RunAsync("ls", "--user", "ann")).Expect(ExitCodes.Usage, "COORDINATION_PASSWORD");
        foreach (string mistake in new[] { "--user ann:secret", "--password secret", "--password=secret" })
            Assert.DoesNotContain("secret", (await tool.RunAsync(["ls", .. mistake.Split(' ')])).Expect(ExitCodes.Usage).Error, StringComparison.Ordinal);
    }
}
