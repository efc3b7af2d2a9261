using Coordination.Cli.Tests.Applications;
using Coordination.Cli.Tests.Authorities;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Ensembles;

/// <summary>A member's folder allows a start without data only until the tool has seen its ensemble serve.</summary>
public sealed class FirstStartTests
{
    private const string Initialize = "ensemble/member-1/data/initialize";
    private const string Deleted = "Deleted data/initialize";

    private static readonly string[] ForAnotherHost = ["--members", "1", "--config-dir", "/etc/coordination"];

    [Fact]
    public async Task Every_command_that_sees_the_ensemble_serve_deletes_initialize_even_if_it_fails()
    {
        await using ReloadingServer server = await StartAsync(ForAnotherHost);
        SecuredServer secured = server.Secured;
        File.Copy(secured.PathOf("ensemble/admin.pem"), secured.PathOf("admin.pem"));
        string[] lines =
        [
            "app add orders", "ls / --app orders", "ls / --app missing", "get /missing", "status", "doctor", "backup first.snapshot", "end-hold --yes",
            "app add orders --tls-cert admin.pem --directory ensemble", "ls / --tls-server-name localhost",
        ];

        foreach (string line in lines)
        {
            await File.WriteAllTextAsync(secured.PathOf(Initialize), "");

            CommandResult result = await secured.RunAsync(line);

            Assert.False(File.Exists(secured.PathOf(Initialize)), $"'{line}' kept the file.\n{result.Error}");
            Assert.Contains(Deleted, result.Error, StringComparison.Ordinal);
        }

        Assert.True(File.Exists(secured.PathOf("ensemble/member-1/data/myid")));
        Assert.Empty((await secured.SucceedAsync("ls /")).Error);
    }

    [Fact]
    public async Task Initialize_stays_while_the_members_run_without_a_quorum()
    {
        await using var tool = new TestTool();
        await tool.SucceedAsync(["init", .. ForAnotherHost]);
        int port = LoopbackPort.Free();
        await using EmbeddedEnsemble ensemble = await EmbeddedEnsemble.StartAsync(2, new()
        {
            Configure = (id, options) =>
            {
                options.Tls.Port = id == 1 ? port : 0;
                options.Tls.KeyStore.Location = tool.Directory.Combine("ensemble/member-1/member.pem");
                options.Tls.TrustStore.Location = tool.Directory.Combine("ensemble/member-1/clients-ca.pem");
            },
        });
        await ensemble.KillAsync(2);
        await ensemble.WaitAsync(static members => members[1].State == EmbeddedMemberState.Looking);

        CommandResult result = await tool.RunAsync(
            "status", "--context", "ensemble/context.json", "--server", $"127.0.0.1:{port}", "--connect-timeout", $"{Hang.Limit.TotalSeconds}s");

        result.Expect(ExitCodes.CheckFailed, "No server is part of a quorum");
        Assert.True(File.Exists(tool.Directory.Combine(Initialize)));
    }

    [Fact]
    public async Task Initialize_stays_in_the_folder_of_another_ensemble()
    {
        await using ReloadingServer server = await StartAsync(ForAnotherHost);
        SecuredServer secured = server.Secured;
        await secured.Tool.SucceedAsync(["init", "other", .. ForAnotherHost]);
        await secured.Tool.SucceedAsync(["init", "production", "--hosts", "zk1.example", .. ForAnotherHost]);

        // A test system can have the roots of production, whose members run on other hosts.
        File.Copy(secured.PathOf("ensemble/ca.pem"), secured.PathOf("production/ca.pem"), overwrite: true);

        foreach (string folder in (string[])["other", "production"])
        {
            await secured.RunAsync($"doctor --directory {folder}");
            Assert.True(File.Exists(secured.PathOf($"{folder}/member-1/data/initialize")), folder);
        }

        Assert.False(File.Exists(secured.PathOf(Initialize)));
    }

    [Fact]
    public async Task Initialize_stays_in_a_folder_from_which_a_server_runs()
    {
        await using ReloadingServer server = await StartAsync([]);

        Assert.Empty((await server.Secured.SucceedAsync("ls /")).Error);
        Assert.True(File.Exists(server.Secured.PathOf(Initialize)));
    }

    [Fact]
    public async Task A_folder_that_cannot_be_updated_is_reported_and_stops_neither_the_command_nor_the_other_folders()
    {
        await using ReloadingServer server = await StartAsync(ForAnotherHost);
        SecuredServer secured = server.Secured;
        Directory.CreateDirectory(secured.PathOf("ensemble/member-0/data"));
        await File.WriteAllTextAsync(secured.PathOf("ensemble/member-0/data/initialize"), "");
        await File.WriteAllBytesAsync(secured.PathOf("ensemble/member-0/zoo.cfg"), [1, 2, 3, 0, 4]);

        await secured.ExpectAsync("ls /", ExitCodes.Success, $"Delete {Path.GetFullPath(secured.PathOf("ensemble/member-0/data/initialize"))}");

        Assert.False(File.Exists(secured.PathOf(Initialize)));
    }

    private static async Task<ReloadingServer> StartAsync(string[] initOptions)
    {
        var tool = new TestTool();
        await tool.SucceedAsync(["init", .. initOptions]);
        return await ReloadingServer.OpenAsync(tool, dataDirectory: null);
    }
}
