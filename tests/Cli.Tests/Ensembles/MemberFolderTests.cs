using System.Text;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Ensembles;

/// <summary>The administrator's copy of each member's folder follows the changes of the members.</summary>
public sealed class MemberFolderTests
{
    private const string Finding = "\"member-folder\"";

    private static readonly string[] ForAnotherHost = ["--members", "1", "--config-dir", "/etc/coordination"];

    [Fact]
    public async Task Adding_and_removing_give_each_folder_the_current_members_and_its_own_line_and_keep_other_edits()
    {
        await using InitializedEnsemble ensemble = await InitializedEnsemble.StartAsync(ForAnotherHost);
        TestTool tool = ensemble.Tool;
        await File.AppendAllTextAsync(PathOf(tool, "member-1/zoo.cfg"), "# Größe\r\nmaxClientCnxns = 500\r\n");
        Prepare(tool, 2);
        Prepare(tool, 3);

        CommandResult added = await AddAsync(tool, 2);

        Assert.Equal(["1 2", "1 2", "1 2 3"], [Listed(tool, 1), Listed(tool, 2), Listed(tool, 3)]);
        Assert.False(File.Exists(PathOf(tool, "member-1/data/initialize")));
        Assert.Contains("# Größe\nmaxClientCnxns = 500\n", await File.ReadAllTextAsync(PathOf(tool, "member-1/zoo.cfg")), StringComparison.Ordinal);
        Assert.Contains("Replace your other copies", added.Error, StringComparison.Ordinal);
        Assert.DoesNotContain(Finding, await DoctorAsync(tool), StringComparison.Ordinal);

        await tool.SucceedAsync("members", "remove", "2", "--server", $"127.0.0.1:{ensemble.TlsPort}");

        Assert.Equal(["1", "1 2", "1 3"], [Listed(tool, 1), Listed(tool, 2), Listed(tool, 3)]);
    }

    [Theory]
    [InlineData("utf-8", "")]
    [InlineData("utf-16", "")]
    [InlineData("utf-8", "dynamicConfigFile=/etc/coordination/zoo.cfg.dynamic.100000000")]
    [InlineData("utf-8", "server.1=not a member")]
    public async Task Doctor_names_an_outdated_folder_and_the_command_that_repairs_it(string encoding, string members)
    {
        await using InitializedEnsemble ensemble = await InitializedEnsemble.StartAsync(ForAnotherHost);
        TestTool tool = ensemble.Tool;
        await tool.SucceedAsync("members", "refresh");
        string[] old = await File.ReadAllLinesAsync(PathOf(tool, "member-1/zoo.cfg"));
        await AddAsync(tool, 2);
        await File.WriteAllLinesAsync(PathOf(tool, "member-1/zoo.cfg"), members == "" ? old : [.. old[..^1], members], Encoding.GetEncoding(encoding));

        string findings = await DoctorAsync(tool);

        Assert.Contains("outdated in member-1", findings, StringComparison.Ordinal);
        Assert.Contains("coordination members refresh", findings, StringComparison.Ordinal);
        Assert.Contains("Updated member-1", (await tool.SucceedAsync("members", "refresh")).Output, StringComparison.Ordinal);
        Assert.Equal("1 2", Listed(tool, 1));
        Assert.DoesNotContain("dynamicConfigFile", await File.ReadAllTextAsync(PathOf(tool, "member-1/zoo.cfg")), StringComparison.Ordinal);
        Assert.DoesNotContain(Finding, await DoctorAsync(tool), StringComparison.Ordinal);
        Assert.Contains("No folder was changed", (await tool.SucceedAsync("members", "refresh")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Doctor_accepts_a_current_folder_that_still_has_its_initialize_file()
    {
        await using InitializedEnsemble ensemble = await InitializedEnsemble.StartAsync(ForAnotherHost);
        await ensemble.Tool.SucceedAsync("members", "refresh");
        await File.WriteAllTextAsync(PathOf(ensemble.Tool, "member-1/data/initialize"), "");

        Assert.DoesNotContain(Finding, await DoctorAsync(ensemble.Tool), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_folder_from_which_a_server_runs_is_left_alone()
    {
        await using InitializedEnsemble ensemble = await InitializedEnsemble.StartAsync();
        TestTool tool = ensemble.Tool;
        string before = await File.ReadAllTextAsync(PathOf(tool, "member-1/zoo.cfg"));

        await AddAsync(tool, 4);

        Assert.Contains("Skipped member-1", (await tool.SucceedAsync("members", "refresh")).Error, StringComparison.Ordinal);
        Assert.Equal(before, await File.ReadAllTextAsync(PathOf(tool, "member-1/zoo.cfg")));
        Assert.True(File.Exists(PathOf(tool, "member-1/data/initialize")));
        Assert.DoesNotContain(Finding, await DoctorAsync(tool), StringComparison.Ordinal);
    }

    /// <summary>A server may run from the folder through a mount, or the administrator may have copied its files back.</summary>
    [Fact]
    public async Task A_folder_with_the_servers_own_files_is_left_alone_only_while_they_are_current()
    {
        await using InitializedEnsemble ensemble = await InitializedEnsemble.StartAsync(ForAnotherHost);
        TestTool tool = ensemble.Tool;
        string file = PathOf(tool, "member-1/zoo.cfg");
        await tool.SucceedAsync("members", "refresh");
        string[] lines = await File.ReadAllLinesAsync(file);
        File.Copy(file, $"{file}.bak");
        await File.WriteAllTextAsync($"{file}.dynamic.100000000", lines[^1]);
        await File.WriteAllLinesAsync(file, [.. lines[..^1], "dynamicConfigFile=/etc/coordination/zoo.cfg.dynamic.100000000"]);

        Assert.Contains("No folder was changed", (await tool.SucceedAsync("members", "refresh")).Output, StringComparison.Ordinal);
        await AddAsync(tool, 2);

        Assert.Equal("1 2", Listed(tool, 1));
    }

    [Fact]
    public async Task The_administrators_heading_stays_and_a_last_line_with_a_backslash_does_not_swallow_a_member()
    {
        await using InitializedEnsemble ensemble = await InitializedEnsemble.StartAsync(ForAnotherHost);
        string file = PathOf(ensemble.Tool, "member-1/zoo.cfg");
        await File.WriteAllLinesAsync(file, ["# Member of the payments cluster", .. await File.ReadAllLinesAsync(file), @"dataLogDir=D:\logs\"]);

        await AddAsync(ensemble.Tool, 2);

        Assert.Contains("# Member of the payments cluster", await File.ReadAllLinesAsync(file));
        Assert.DoesNotContain(Finding, await DoctorAsync(ensemble.Tool), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_folders_of_another_ensemble_are_never_changed()
    {
        await using InitializedEnsemble ensemble = await InitializedEnsemble.StartAsync(ForAnotherHost);
        TestTool tool = ensemble.Tool;
        await tool.SucceedAsync(["init", "other", .. ForAnotherHost]);
        ContextFile.Write(tool.Directory.Combine("plain.json"), new() { Server = ensemble.PlainConnectionString });

        (await tool.RunAsync("members", "refresh", "--directory", "other")).Expect(ExitCodes.Usage, "another ensemble");
        (await tool.RunAsync("members", "refresh", "--directory", "other", "--context", "./plain.json")).Expect(ExitCodes.Usage, "no folder of a member");
        Assert.True(File.Exists(tool.Directory.Combine("other/member-1/data/initialize")));

        // A test system can have the roots of production, whose members run on other hosts.
        await tool.SucceedAsync("init", "production", "--members", "1", "--hosts", "zk1.example");
        File.Move(PathOf(tool, "member-1/member.pem"), PathOf(tool, "running.pem"));
        File.Copy(tool.Directory.Combine("production/member-1/member.pem"), PathOf(tool, "member-1/member.pem"));
        await AddAsync(tool, 2);
        Assert.Equal("1", Listed(tool, 1));
    }

    [Fact]
    public async Task A_folder_that_cannot_be_read_does_not_fail_the_change_and_is_reported()
    {
        await using InitializedEnsemble ensemble = await InitializedEnsemble.StartAsync(ForAnotherHost);
        TestTool tool = ensemble.Tool;
        Prepare(tool, 3);
        await File.WriteAllBytesAsync(PathOf(tool, "member-3/zoo.cfg"), [1, 2, 3, 0, 4]);

        Assert.Contains("Do not deploy them", (await AddAsync(tool, 2)).Error, StringComparison.Ordinal);
        (await tool.RunAsync("members", "refresh")).Expect(ExitCodes.Usage, "not a text file");
        Assert.Contains("folders were not checked", await DoctorAsync(tool), StringComparison.Ordinal);
    }

    private static string PathOf(TestTool tool, string name) => tool.Directory.Combine($"ensemble/{name}");

    private static string Listed(TestTool tool, int id)
    {
        IEnumerable<string> lines = File.ReadLines(PathOf(tool, $"member-{id}/zoo.cfg")).Where(static line => line.StartsWith("server.", StringComparison.Ordinal));
        return string.Join(' ', QuorumConfiguration.Parse(string.Join('\n', lines)).Members.Select(static member => member.Id));
    }

    /// <summary>Writes the <c>zoo.cfg</c> of a server that can join, which <c>members prepare</c> refuses on the host of a member.</summary>
    private static void Prepare(TestTool tool, int id)
    {
        Directory.CreateDirectory(PathOf(tool, $"member-{id}"));
        File.WriteAllLines(PathOf(tool, $"member-{id}/zoo.cfg"), [.. File.ReadLines(PathOf(tool, "member-1/zoo.cfg")), $"server.{id}=zk{id}.example:2888:3888"]);
    }

    private static Task<CommandResult> AddAsync(TestTool tool, int id)
    {
        int[] ports = LoopbackPort.Free(3);
        return tool.SucceedAsync("members", "add", $"{id}=127.0.0.1:{ports[0]}:{ports[1]}", "--observer", "--client-port", $"{ports[2]}");
    }

    private static async Task<string> DoctorAsync(TestTool tool) => (await tool.RunAsync("doctor", "--json")).Output;
}
