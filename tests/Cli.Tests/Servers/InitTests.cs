using System.Security.Cryptography.X509Certificates;
using Coordination.Cli.Certificates;
using Coordination.Server.Configuration;
using Microsoft.Extensions.Configuration;

namespace Coordination.Cli.Tests.Servers;

public sealed class InitTests
{
    [Fact]
    public async Task Init_writes_valid_server_settings_in_files_that_only_their_owner_can_read()
    {
        await using var tool = new TestTool();

        CommandResult result = await tool.SucceedAsync("init", "Zoë's ensemble");

        Assert.Contains("coordination serve 'Zoë'", result.Output, StringComparison.Ordinal);
        string directory = tool.Directory.Combine("Zoë's ensemble");
        for (int id = 1; id <= 3; id++)
        {
            ServerConfiguration read = ServerConfiguration.Read(
                Path.Combine(directory, $"member-{id}", "zoo.cfg"), [], new Dictionary<string, string>());
            Assert.Empty(read.Warnings);
            Assert.True(read.Options.Security.InheritAcls);
            Assert.EndsWith($"member-{id}/members-ca.pem", read.Options.Security.SuperUserTrustStore, StringComparison.Ordinal);
            Assert.Equal(["super"], read.Options.Admin.Users);
            Assert.Equal((id, 2280 + id, false), (read.Options.Ensemble.MyId, read.Options.Tls.Port, read.Options.PlainPort));
        }

        foreach (string file in Directory.GetFiles(directory, "*", SearchOption.AllDirectories))
        {
            if (!OperatingSystem.IsWindows())
                Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
        }
    }

    [Fact]
    public async Task Init_with_the_hosts_option_writes_each_hosts_certificate_and_a_config_with_the_paths_used_on_that_host()
    {
        await using var tool = new TestTool();

        CommandResult result = await tool.SucceedAsync(
            "init", "--hosts", "ZK1.example., 192.0.2.2,[2001:db8::3],", "--data-dir", "/srv/zk/", "--json");

        Assert.Equal("zk1.example:2281,192.0.2.2:2281,[2001:db8::3]:2281", result.Json.GetProperty("connectionString").GetString());
        string[] lines =
            await File.ReadAllLinesAsync(tool.Directory.Combine("ensemble/member-2/zoo.cfg"), TestContext.Current.CancellationToken);
        Assert.Contains("dataDir=/srv/zk", lines);
        Assert.Contains("ssl.keyStore.location=/etc/coordination/member.pem", lines);
        Assert.Contains("server.3=[2001:db8::3]:2888:3888", lines);
        using X509Certificate2 certificate = X509Certificate2.CreateFromPemFile(tool.Directory.Combine("ensemble/member-2/member.pem"));
        Assert.True(certificate.MatchesHostname("192.0.2.2"));
        Assert.False(certificate.MatchesHostname("zk1.example"));
    }

    [Fact]
    public async Task One_member_runs_from_its_folder_as_an_ensemble_that_can_grow()
    {
        await using var tool = new TestTool();

        CommandResult result = await tool.SucceedAsync("init", "--members", "1", "--hosts", "zk1.example");

        Assert.Contains("schedule a backup", result.Output, StringComparison.Ordinal);
        string file = Path.Combine(Assert.Single(Directory.GetDirectories(tool.Directory.Combine("ensemble"), "member-*")), "zoo.cfg");
        ServerConfiguration read = ServerConfiguration.Read(file, [], new Dictionary<string, string>());
        Assert.Empty(read.Warnings);
        Assert.Equal((1, 2281, false), (read.Options.Ensemble.MyId, read.Options.Tls.Port, read.Options.PlainPort));
        Assert.Contains("quorumListenOnAllIPs=true", await File.ReadAllLinesAsync(file, Cancellation));
        Assert.Equal(["standaloneEnabled=false", "server.1=zk1.example:2888:3888"], (await File.ReadAllLinesAsync(file, Cancellation))[^2..]);
    }

    [Fact]
    public async Task One_member_with_a_directory_option_gets_the_paths_of_a_service()
    {
        await using var tool = new TestTool();

        CommandResult result = await tool.SucceedAsync("init", "--members", "1", "--hosts", "zk1.example", "--config-dir", "/etc/coordination");

        Assert.Contains("to /etc/coordination on zk1.example", result.Output, StringComparison.Ordinal);
        Assert.Contains("dataDir=/var/lib/coordination", await File.ReadAllLinesAsync(tool.Directory.Combine("ensemble/member-1/zoo.cfg"), Cancellation));
    }

    [Theory]
    [InlineData("ConnectionStrings:Coordination")]
    [InlineData("Coordination:ConnectionString")]
    public async Task The_application_settings_override_a_development_address(string key)
    {
        await using var tool = new TestTool();

        await tool.SucceedAsync("init", "--hosts", "a,b,c");

        IConfiguration configuration = new ConfigurationBuilder().AddInMemoryCollection([new(key, "localhost:2181")])
            .AddJsonFile(tool.Directory.Combine("ensemble/app/appsettings.json")).Build();
        Assert.Equal("a:2281,b:2281,c:2281", configuration[key]);
    }

    [Fact]
    public async Task An_existing_gitignore_keeps_its_rules_and_gains_only_the_keys()
    {
        await using var tool = new TestTool();
        PrivateFile.Write(tool.Directory.Combine(".gitignore"), "bin/");

        await tool.SucceedAsync("init", ".");
        KeyFile.Replace(tool.Directory.Combine("admin.pem"), "");
        KeyFile.Replace(tool.Directory.Combine("a[1].pem"), "");

        Assert.Equal("bin/\n/admin.pem*\n/a\\[1].pem*\n", CertificateFile.ReadText(tool.Directory.Combine(".gitignore")));
    }

    [Fact]
    public async Task An_existing_file_stops_init_before_it_writes_anything()
    {
        await using var tool = new TestTool();
        string existing = Path.Combine(Directory.CreateDirectory(tool.Directory.Combine("ensemble")).FullName, "admin.pem");
        await File.WriteAllTextAsync(existing, "mine", TestContext.Current.CancellationToken);

        (await tool.RunAsync("init")).Expect(ExitCodes.Conflict, "admin.pem already exists");

        Assert.Equal([existing], Directory.GetFileSystemEntries(tool.Directory.Combine("ensemble")));
        Assert.Equal("mine", await File.ReadAllTextAsync(existing, TestContext.Current.CancellationToken));
    }

    [Theory]
    [InlineData("three different hosts", "--hosts", "a,b")]
    [InlineData("three different hosts", "--hosts", "a,b,A")]
    [InlineData("1 or 3", "--members", "2")]
    [InlineData("1 or 3", "--members", "0")]
    [InlineData("needs one host", "--members", "1", "--hosts", "a,b,c")]
    [InlineData("needs one port from", "--members", "1", "--client-port", "1,2,3")]
    [InlineData("its own port", "--members", "1", "--client-port", "2888")]
    [InlineData("loopback", "--hosts", "localhost,b,c")]
    [InlineData("--client-port", "--hosts", "a:2181,b:2181,c:2181")]
    [InlineData("others can reach", "--hosts", "0.0.0.0")]
    [InlineData("used twice", "--client-port", "2887")]
    [InlineData("65535", "--admin-port", "65535")]
    [InlineData("65535", "--quorum-port", "1,2")]
    [InlineData("only to members on three other hosts", "--data-dir", "/srv")]
    [InlineData("absolute path", "--hosts", "a,b,c", "--config-dir", "etc")]
    [InlineData("cannot name the directory", "ensemble #2")]
    public async Task An_invalid_option_is_reported_and_nothing_is_written(string message, params string[] arguments)
    {
        await using var tool = new TestTool();

        (await tool.RunAsync(["init", .. arguments])).Expect(ExitCodes.Usage, message);

        Assert.Empty(Directory.GetFileSystemEntries(tool.Directory.Path));
    }
}
