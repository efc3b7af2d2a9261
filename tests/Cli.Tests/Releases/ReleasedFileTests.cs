using System.Text.Json;
using Coordination.Client;
using Coordination.Server.Tests.Releases;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Releases;

/// <summary>The tool reads the files in tests/Releases. See eng/release-data/ToolFiles.cs for how they were written.</summary>
public sealed class ReleasedFileTests
{
    public static TheoryData<string> Releases => [.. ReleasedFiles.Since("0.1.1")];

    public static TheoryData<string> ReleasesWithInit => [.. ReleasedFiles.Since("0.2.0")];

    public static MatrixTheoryData<string, string> Restores =>
        new(ReleasedFiles.Since("0.1.1"), ["restore backup.snapshot --subtree /in-log", "import export.json"]);

    /// <summary>The commands authenticate with the password in a context file that an earlier release saved.</summary>
    [Theory]
    [MemberData(nameof(Restores))]
    public async Task A_backup_and_an_export_written_by_an_earlier_release_restore_their_values_and_ACLs(string release, string command)
    {
        await using TestTool tool = await TestTool.StartAsync(new()
        {
            Configure = static options =>
            {
                options.ExtendedTypes = true;
                options.ContainerCheckInterval = TimeSpan.FromDays(1);
                options.Security.SuperDigest = RecordedState.SuperDigest;
            },
        });
        CopyFiles(release, tool);
        await using CoordinationClient client = RecordedState.Connect(tool.Server.ConnectionString);
        string[] connection = ["--context", "plain", "--server", tool.Server.ConnectionString, "--connect-timeout", $"{Hang.Limit.TotalSeconds}s"];

        await tool.SucceedAsync([.. command.Split(' '), .. connection]);

        string[] recorded = await File.ReadAllLinesAsync(ReleasedFiles.PathOf(release, "expected", "standalone.tree.txt"));
        Assert.Equal(PersistentZnodes(recorded), PersistentZnodes(await RecordedState.TreeAsync(client)));
        Assert.Equal("ann only", (await tool.SucceedAsync(["get", "/in-log/private", .. connection])).Output);

        static IEnumerable<string> PersistentZnodes(IEnumerable<string> tree) =>
            from line in tree
            where line.StartsWith("/in-log", StringComparison.Ordinal) && line.Contains(" owner=0 ", StringComparison.Ordinal)
            select line.Split(" czxid=")[0];
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Contexts_saved_by_an_earlier_release_keep_their_settings_and_the_current_selection(string release)
    {
        await using TestTool tool = new();
        CopyFiles(release, tool);
        string file = tool.Directory.Combine("contexts/secure.json");
        string saved = (await File.ReadAllTextAsync(file))
            .Replace("{directory}/", JsonEncodedText.Encode(tool.Directory.Path + Path.DirectorySeparatorChar).Value, StringComparison.Ordinal);
        await File.WriteAllTextAsync(file, saved);

        JsonElement secure = (await tool.SucceedAsync("context", "show", "secure", "--json")).Json;
        JsonElement current = (await tool.SucceedAsync("context", "show", "--json")).Json;

        Assert.Superset(Settings(JsonSerializer.Deserialize<JsonElement>(saved)), Settings(secure));
        Assert.Contains($"user={RecordedState.SuperUser}", Settings(current));

        static HashSet<string> Settings(JsonElement context) => [.. context.EnumerateObject().Select(static pair => $"{pair.Name}={pair.Value}")];
    }

    [Theory]
    [MemberData(nameof(ReleasesWithInit))]
    public async Task The_context_from_the_init_command_of_an_earlier_release_names_its_servers_and_certificate(string release)
    {
        await using TestTool tool = new();
        tool.Directory.CopyFrom(ReleasedFiles.PathOf(release, "init"));

        JsonElement context = (await tool.SucceedAsync("context", "show", "--context", "context.json", "--json")).Json;

        Assert.Equal("127.0.0.1:2281,127.0.0.1:2282,127.0.0.1:2283", context.GetProperty("server").GetString());
        Assert.Equal(tool.Directory.Combine("admin.pem"), context.GetProperty("tlsCert").GetString());
    }

    private static void CopyFiles(string release, TestTool tool)
    {
        tool.Directory.CopyFrom(ReleasedFiles.PathOf(release, "tool"));
        tool.Variables["COORDINATION_CONFIG_DIR"] = tool.Directory.Path;
    }
}
