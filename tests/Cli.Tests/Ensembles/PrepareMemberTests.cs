using Coordination.Cli.Certificates;
using Coordination.Cli.Ensembles;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Ensembles;

public sealed class PrepareMemberTests
{
    private const string ThreeHosts = "--hosts zk1.example,zk2.example,zk3.example --config-dir /opt/zk --data-dir /srv/zk";

    [Fact]
    public async Task A_new_member_gets_its_own_key_and_the_context_has_its_addresses_only_while_it_is_a_member()
    {
        await using InitializedEnsemble ensemble = await InitializedEnsemble.StartAsync();
        TestTool tool = ensemble.Tool;
        int[] ports = LoopbackPort.Free(4);
        string line = $"4=127.0.0.1:{ports[0]}:{ports[1]}";
        File.AppendAllText(tool.Directory.Combine("ensemble/member-1/clients-ca.pem"), Read(tool, "authority/clients.pem"));
        Dictionary<string, string> before = Files(tool);

        CommandResult prepared = await tool.SucceedAsync("members", "prepare", line, "--tls-port", $"{ports[2]}");

        Dictionary<string, string> written = Files(tool).Except(before).ToDictionary();
        Assert.Equal(
            ((string[])[".gitignore", "clients-ca.pem", "data/myid", "member.pem", "members-ca.pem", "secret", "zoo.cfg"]).Select(static name => $"member-4/{name}"),
            written.Keys.Order(StringComparer.Ordinal));
        Assert.Equal(("4\n", before["member-1/secret"]), (written["member-4/data/myid"], written["member-4/secret"]));
        string key = Assert.Single(written.Values, static text => text.Contains("PRIVATE KEY", StringComparison.Ordinal)).Split("PRIVATE KEY")[1];
        Assert.DoesNotContain(before.Values, text => text.Contains(key, StringComparison.Ordinal));
        Assert.DoesNotContain("member-1", written["member-4/zoo.cfg"], StringComparison.Ordinal);
        Assert.Contains($"members add '{line}'", prepared.Output, StringComparison.Ordinal);
        Assert.Empty(prepared.Error);

        (await tool.RunAsync("members", "add", $"4=127.0.0.1:{ports[1]}:{ports[0]}", "--observer", "--client-port", $"{ports[3]}"))
            .Expect(ExitCodes.CheckFailed, "The ports are swapped");
        for (int i = 0; i < 2; i++)
            await tool.SucceedAsync("members", "add", line, "--observer", "--client-port", $"{ports[3]}", "--server", $"127.0.0.1:{ensemble.TlsPort}");

        ConnectionContext expected = new()
        {
            Server = $"127.0.0.1:{ensemble.TlsPort},127.0.0.1:{ports[2]}",
            Admin = "https://127.0.0.1:8443,https://127.0.0.1:8446",
            TlsCa = "ca.pem",
            TlsCert = "admin.pem",
        };
        Assert.Equal(ContextFile.Format(expected), Read(tool, "context.json"));

        await tool.SucceedAsync("members", "remove", "4", "--server", $"127.0.0.1:{ensemble.TlsPort}");

        Assert.Equal(before["context.json"], Read(tool, "context.json"));
    }

    [Fact]
    public async Task A_slip_is_refused_before_any_file_changes()
    {
        await using InitializedEnsemble ensemble = await InitializedEnsemble.StartAsync();
        TestTool tool = ensemble.Tool;
        await tool.SucceedAsync("init", "other");
        await tool.SucceedAsync("init", "chart", "--helm-release", "zk", "--namespace", "zk");

        await RefuseAsync("1=127.0.0.1:2891:3891", ExitCodes.Conflict, "Member 1 already exists");
        await RefuseAsync("2=127.0.0.1:2891:3891", ExitCodes.Conflict, "member-2 already exists");
        await RefuseAsync($"4=localhost:2891:{ensemble.TlsPort}", ExitCodes.Conflict, $"Member 1 already uses port {ensemble.TlsPort}");
        await RefuseAsync("4=127.0.0.1:2891:3891 --authority missing", ExitCodes.Usage, "members.pem does not exist");
        await RefuseAsync("4=127.0.0.1:2891:3891 --authority other/authority", ExitCodes.Usage, "another ensemble");
        await RefuseAsync("4=127.0.0.1:2891:3891 --directory other", ExitCodes.Usage, "another ensemble");
        await RefuseAsync("4=127.0.0.1:2891:3891 --context chart/context.json", ExitCodes.Usage, "'replicas'");
        ContextFile.Write(tool.Directory.Combine("plain.json"), new() { Server = ensemble.PlainConnectionString });
        await RefuseAsync("4=127.0.0.1:2891:3891 --context ./plain.json --directory other", ExitCodes.Usage, "Connect with TLS");
        Cli.Authorities.Replacement.Create(FolderOf(tool), TrustFile.Read(tool.Directory.Combine("ensemble/ca.pem")), predecessor: null);
        await RefuseAsync("4=127.0.0.1:2891:3891", ExitCodes.Conflict, "authority finish");

        async Task RefuseAsync(string arguments, int exitCode, string message)
        {
            Dictionary<string, string> before = Files(tool, "");
            (await tool.RunAsync(["members", "prepare", .. arguments.Split(' ')])).Expect(exitCode, message);
            Assert.Equal(before, Files(tool, ""));
        }
    }

    [Theory]
    [InlineData(ThreeHosts, "ZK2.example:2891:3891", "already runs a member")]
    [InlineData(ThreeHosts, "127.0.0.1:2891:3891", "cannot reach each other")]
    [InlineData(ThreeHosts, "0.0.0.0:2888:3888", "that others can reach")]
    [InlineData(ThreeHosts, "zk4.example:2281:3888", "must differ")]
    [InlineData("--hosts 127.0.0.1", "zk4.example:2888:3888", "cannot reach each other")]
    [InlineData("--hosts 127.0.0.1", "127.0.0.1:2891:3889", "Member 2 already uses port 3889")]
    [InlineData("--hosts 127.0.0.1", "127.0.0.1:2891:8445", "Member 3 already uses port 8445")]
    public async Task An_address_that_cannot_work_is_refused(string init, string address, string message)
    {
        await using var tool = new TestTool();
        await tool.SucceedAsync(["init", .. init.Split(' ')]);

        Assert.Contains(message, Assert.Throws<CliException>(() => Plan(tool, address)).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(ThreeHosts, "zk4.example:2888:3888", "/opt/zk", "/srv/zk", 2281, null)]
    [InlineData("--hosts box.example", "zk4.example:2888:3888", "/etc/coordination", "/var/lib/coordination", 2281, null)]
    [InlineData("--hosts box.example", "box.example:2891:3891", "/ensemble/member-4", "/ensemble/member-4/data", 2284, null)]
    [InlineData("--hosts 127.0.0.1,127.0.0.2,127.0.0.3", "127.0.0.4:2888:3888", "/ensemble/member-4", "/ensemble/member-4/data", 2281, "127.0.0.4")]
    public async Task A_new_member_gets_the_directories_and_ports_that_suit_its_host(string init, string address, string keys, string data, int port, string? bound)
    {
        await using var tool = new TestTool();
        await tool.SucceedAsync(["init", .. init.Split(' ')]);

        Dictionary<string, string> settings = Settings(tool, Plan(tool, address));

        Assert.EndsWith($"{keys}/member.pem", settings["ssl.quorum.keyStore.location"], StringComparison.Ordinal);
        Assert.EndsWith(data, settings["dataDir"], StringComparison.Ordinal);
        Assert.Equal(($"{port}", bound), (settings["secureClientPort"], settings.GetValueOrDefault("secureClientPortAddress")));
        Assert.Equal($"{address}:participant", settings["server.4"]);
    }

    [Fact]
    public async Task A_replacement_takes_a_removed_members_address_and_a_current_members_edited_settings()
    {
        await using var tool = new TestTool();
        await tool.SucceedAsync("init");
        string model = tool.Directory.Combine("ensemble/member-2").Replace('\\', '/');
        File.AppendAllText(
            $"{model}/zoo.cfg",
            $"jute.maxbuffer=\\\r\n  4194304\r\ndataLogDir=/mnt/log\nssl.crl.file={model}/extra.pem\ndynamicConfigFile={model}/zoo.cfg.dynamic.1\n");
        var current = QuorumConfiguration.Parse("server.2=127.0.0.1:2889:3889;;2282\nserver.3=127.0.0.1:2890:3890;;2283");

        var member = new NewMember(FolderOf(tool), current, QuorumMember.Parse(4, "127.0.0.1:2888:3888;;2281"), adminPort: 8443);

        Dictionary<string, string> settings = Settings(tool, member);
        Assert.Equal(("4194304", "127.0.0.1:2888:3888:participant;;0.0.0.0:2281"), (settings["jute.maxbuffer"], settings["server.4"]));
        Assert.Empty(settings.Keys.Intersect(["server.1", "dataLogDir", "dynamicConfigFile"]));
        Assert.Equal(["extra.pem"], member.MissingFiles);
    }

    [Theory]
    [InlineData("metricsProvider.httpHost", "ZK1.example.", "zk4.example", false)]
    [InlineData("metricsProvider.httpHost", "127.0.0.1", "127.0.0.1", false)]
    [InlineData("admin.serverAddress", "0.0.0.0", "0.0.0.0", false)]
    [InlineData("admin.serverAddress", "192.0.2.1", "192.0.2.1", true)]
    [InlineData("ensembleAuthName", "zk1.example", "zk1.example", false)]
    public async Task A_listening_address_of_the_models_host_is_replaced_or_reported(string key, string value, string expected, bool isReported)
    {
        await using var tool = new TestTool();
        await tool.SucceedAsync(["init", .. ThreeHosts.Split(' ')]);
        File.AppendAllText(tool.Directory.Combine("ensemble/member-1/zoo.cfg"), $"{key}={value}\n");

        NewMember member = Plan(tool, "zk4.example:2888:3888");

        Assert.Equal((expected, isReported), (Settings(tool, member)[key], member.ForeignAddresses.Any()));
    }

    private static EnsembleFolder FolderOf(TestTool tool) => new(new(), tool.Directory.Combine("ensemble"), tool.Directory.Combine("ensemble/authority"));

    private static NewMember Plan(TestTool tool, string address) => new(
        FolderOf(tool),
        QuorumConfiguration.Parse(JavaProperties.Parse(Read(tool, "member-1/zoo.cfg")).Where(static entry => QuorumConfiguration.IsKey(entry.Key))),
        QuorumMember.Parse(4, address),
        adminPort: null);

    private static Dictionary<string, string> Settings(TestTool tool, NewMember member)
    {
        using CertificateAuthority authority = FolderOf(tool).OpenMemberAuthority();
        return JavaProperties.Parse(member.Compose(authority)["member-4/zoo.cfg"]).ToDictionary(static entry => entry.Key, static entry => entry.Value);
    }

    private static string Read(TestTool tool, string file) => File.ReadAllText(tool.Directory.Combine($"ensemble/{file}"));

    private static Dictionary<string, string> Files(TestTool tool, string folder = "ensemble") =>
        Directory.GetFiles(tool.Directory.Combine(folder), "*", SearchOption.AllDirectories)
            .ToDictionary(file => Path.GetRelativePath(tool.Directory.Combine(folder), file).Replace('\\', '/'), File.ReadAllText);
}
