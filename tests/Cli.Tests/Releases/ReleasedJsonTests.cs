using System.CommandLine;
using System.Text;
using System.Text.Json;
using Coordination.Cli.Shell;
using Coordination.Cli.Tests.Applications;
using Coordination.Cli.Tests.Authorities;
using Coordination.Cli.Tests.Ensembles;
using Coordination.Cli.Tests.Recipes;
using Coordination.Client;
using Coordination.Recipes.Inspection;
using Coordination.Recipes.Tests;
using Coordination.Server;
using Coordination.Server.Tests.Releases;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Releases;

/// <summary>
/// Runs every command with <c>--json</c>, and compares the names and types of the fields with those that the latest release's user docs
/// name. Their list was recorded with the command lines in this class, so add new command lines instead of changing existing ones.
/// </summary>
public sealed class ReleasedJsonTests : IAsyncDisposable
{
    private const string Listing = "tool/json-fields.txt";
    private const string StandardError = "standard error";

    /// <summary>
    /// The JSON fields whose values scripts branch on. For these fields the test compares the values as well as the types.
    /// </summary>
    private static readonly string[] Enumerations = ["change", "event", "kind", "mode", "naming", "role", "type"];

    private readonly TestTool _tool = new();
    private readonly CommandTree _tree = new();
    private readonly SortedSet<string> _fields = new(StringComparer.Ordinal);
    private readonly HashSet<Command> _covered = [];

    public ValueTask DisposeAsync() => _tool.DisposeAsync();

    [Fact]
    public async Task JSON_output_keeps_its_documented_fields_or_the_changelog_has_an_upgrade_step()
    {
        _tool.Variables["COORDINATION_USER"] = RecordedState.SuperUser;
        _tool.Variables["COORDINATION_PASSWORD"] = RecordedState.SuperPassword;
        _tool.Directory.CopyFrom(ReleasedFiles.PathOf("0.1.0", "standalone"));
        await RunOfflineCommandsAsync();
        await RunDataCommandsAsync();
        await RunEnsembleCommandsAsync();
        await RunApplicationCommandsAsync();
        await RunAuthorityCommandsAsync();

        // The 'lock' command is exempt, because it prints only the output of the program that it runs.
        string[] uncovered = [.. Commands(_tree.Root).OfType<CliCommand>().Except(_covered).Select(CliCommand.FullName).Except(["coordination lock"])];
        Assert.True(uncovered.Length == 0, $"Run these commands in this test, so that the next release records them: {string.Join(", ", uncovered)}");

        if (ReleasedFiles.VersionToFreeze is { } version && ReleasedFiles.PathOf(version, Listing) is var file && !File.Exists(file))
        {
            Directory.CreateDirectory(Path.GetDirectoryName(file)!);
            await File.WriteAllTextAsync(file, string.Join('\n', NameListing.Documented(_fields, ShownNames.InUserDocs())) + "\n");
        }

        // A field that was null in a release may have any type in a later version.
        HashSet<string> present = [.. _fields, .. _fields.Select(static field => $"{field[..field.LastIndexOf(' ')]} {JsonValueKind.Null}")];

        // The step for a removed command covers its fields. ReleaseTests checks that step.
        HashSet<string> sources = [StandardError, .. _covered.Select(CliCommand.FullName)];
        string[] released = [.. File.ReadLines(ReleasedFiles.PathOf(ReleasedFiles.Latest, Listing))
            .Where(field => sources.Contains(field.Split(':', '(')[0].TrimEnd()))];
        Assert.NotEmpty(released);
        string[] missing = [.. NameListing.Breaks(released, present, ShownNames.InUpgradeSteps())];
        Assert.True(missing.Length == 0, string.Join('\n', missing));
    }

    private static IEnumerable<Command> Commands(Command parent) => parent.Subcommands.SelectMany(Commands).Prepend(parent);

    private async Task RunOfflineCommandsAsync()
    {
        await RunAsync("--version", "init secure", "verify .", "dump .", "dump version-2/snapshot.1d", "dump version-2/log.1e");
        await File.WriteAllTextAsync(_tool.Directory.Combine("snapshot.1"), "damaged");
        await RunAsync(ExitCodes.DataRefused, "verify snapshot.1");
        await RunAsync(
            "context add prod --from secure/context.json", "context use prod", "context list", "context show prod", "context rm prod");
        await RunAsync("completion bash");
        await RunUntilAsync("serve --port 0", "\"listening\"");
    }

    private async Task RunDataCommandsAsync()
    {
        // This data directory contains a lock, an election, a service and configuration keys.
        using TempDirectory data = ReleasedFiles.Copy("0.1.0", "standalone");
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { DataDirectory = data.Path, Configure = Configure });
        _tool.Variables["COORDINATION_SERVER"] = server.ConnectionString;
        await File.WriteAllTextAsync(_tool.Directory.Combine("settings.json"), """{ "Shop": { "Vat": 21, "City": "Oslo" } }""");
        await File.WriteAllTextAsync(_tool.Directory.Combine("script.txt"), "pwd");

        await RunAsync(
            "ls /in-log", "ls -l /in-log", "tree /in-log --values", "get /in-log/ephemeral", "get /in-log/binary", "stat /in-log/ephemeral",
            "find /in-log --name multi", "create /new one", "create /new/ephemeral --ephemeral", "set /new two", "acl /new", "acl get /new",
            "acl set /new world:anyone:cdrwa", "export /in-log", "export /new --output new.json", "rm --recursive --yes /new",
            "import new.json", "rm /new", "shell --file script.txt", "locks", "leaders", "services", "status",
            "restore . --subtree /in-log/multi --into /in-log/binary");
        await RunAsync("du /in-log", "create /sized", "quota set /sized --count 100 --bytes 1MiB", "quota list", "quota rm /sized");
        _tool.WithInput("password");
        await RunAsync("acl digest ann");
        await RunAsync(ExitCodes.NotFound, "get /missing");
        await RunAsync(ExitCodes.CheckFailed, "doctor --strict", "config diff settings.json --root /config");
        await RunAsync(
            "config get --root /config", "config import settings.json --root /config", "config set Shop:Vat 7 --root /config",
            "config rm Shop:City --root /config");
        await RunAsync("config history", "config rollback 1", "config history Shop", "config revert 4", "config history --purge --yes");
        await RunAsync(ExitCodes.CheckFailed, "config status");
        await RunAsync("create /scheduled-jobs", "create /scheduled-jobs/report");
        await _tool.SucceedAsync("create", "/scheduled-jobs/report/state", JobsCommandTests.Record);
        await RunAsync("jobs", "jobs show report", "jobs trigger report", "jobs pause report", "jobs resume report");
        await RunAsync("""create /scheduled-jobs/report/attempts {"pending":[]}""", "jobs rerun report 2030-01-01T01:00:00Z", "jobs cancel report");
        await RunUntilAsync("config watch --root /config", "}\n");
        await RunUntilAsync("watch /in-log/multi --initial", "}\n");
        await RunUntilAsync("ui --port 0", "}\n");

        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        Znode holder = await client.CreateAsync(
            "/stuck/_c_a-lock-",
            "web-1/412 application=Shop 00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01 _c_job=report"u8.ToArray(),
            new() { Kind = CreateKind.EphemeralSequential, CreateParents = true });
        await RunAsync("locks /stuck", FormattableString.Invariant($"break-lock /stuck --token {holder.Stat.Czxid} --yes"));

        await using WorkInstance one = await WorkInstance.StartAsync(client, "web-1");
        await Eventually.HoldsAsync(async () => (await WorkInspector.ReadFailuresAsync(client, "/")).Count == 2, static () => "a report is missing.");
        await RunAsync("partitions", "leaders --failing");
        await using WorkInstance two = await WorkInstance.StartAsync(client, "web-2");
        await RunAsync($"handover {WorkInstance.Healthy}");
    }

    private async Task RunEnsembleCommandsAsync()
    {
        int[] ports = LoopbackPort.Free(4);
        await using EmbeddedEnsemble ensemble = await EmbeddedEnsemble.StartAsync(1, new()
        {
            Configure = (_, options) =>
            {
                Configure(options);
                options.Admin.Port = ports[0];
            },
        });
        _tool.Variables["COORDINATION_SERVER"] = ensemble.ConnectionString;
        _tool.Variables["COORDINATION_ADMIN"] = $"127.0.0.1:{ports[0]}";

        await RunAsync(
            "status", "transfer 1", "backup backup.snapshot", "restore backup.snapshot --data-dir restored --skip-running-check",
            "members list", $"members add 2=127.0.0.1:{ports[1]}:{ports[2]} --client-port {ports[3]} --observer", "members remove 2");
        await RunAsync("end-hold --yes");

        await using InitializedEnsemble initialized = await InitializedEnsemble.StartAsync();
        string prepare = $"members prepare 4=127.0.0.1:{ports[1]}:{ports[2]} --tls-port {ports[3]} --json";
        Record(prepare, await initialized.Tool.SucceedAsync(prepare.Split(' ')));
        Record("members refresh", await initialized.Tool.SucceedAsync("members", "refresh", "--json"));
    }

    private async Task RunApplicationCommandsAsync()
    {
        await using SecuredServer server = await SecuredServer.StartAsync();
        string[] commands =
        [
            "app add orders --max-znodes 100 --max-bytes 1MiB", "app list", "cert issue ann --read-only", "cert renew ann",
            "cert revoke ann --previous --yes", "cert list", "app remove orders --yes",
        ];
        foreach (string command in commands)
            Record(command, await server.SucceedAsync($"{command} --json"));
    }

    private async Task RunAuthorityCommandsAsync()
    {
        await using ReloadingServer server = await ReloadingServer.StartAsync();
        Record("authority start", await server.StepAsync("authority start --json"));
        foreach (string command in (string[])["authority issue", "authority status"])
            Record(command, await server.Secured.SucceedAsync($"{command} --json"));
        foreach (string command in (string[])["authority switch", "authority finish"])
            Record(command, await server.StepAsync($"{command} --force --json"));
    }

    private static void Configure(CoordinationServerOptions options)
    {
        options.LogPreallocation = 4096;
        options.ExtendedTypes = true;
        options.ReconfigEnabled = true;
        options.ContainerCheckInterval = TimeSpan.FromDays(1);
        options.Security.SuperDigest = RecordedState.SuperDigest;
    }

    private Task RunAsync(params string[] commands) => RunAsync(ExitCodes.Success, commands);

    private async Task RunAsync(int exitCode, params string[] commands)
    {
        foreach (string command in commands)
            Record(command, (await _tool.RunAsync([.. command.Split(' '), "--json"])).Expect(exitCode));
    }

    private async Task RunUntilAsync(string command, string output)
    {
        RunningCommand running = _tool.Start([.. command.Split(' '), "--json"]);
        await running.WaitForAsync(output);
        Record(command, await running.InterruptAsync());
    }

    private void Record(string line, CommandResult result)
    {
        Command command = _tree.Parse(line.Split(' ')).Parsed.CommandResult.Command;
        _covered.Add(command);
        AddDocuments(CliCommand.FullName(command), result.Output);

        // Notes, warnings and errors have the same fields for all commands.
        AddDocuments(StandardError, result.Error);
    }

    private void AddDocuments(string source, string text)
    {
        Utf8JsonReader reader = new(Encoding.UTF8.GetBytes(text), new JsonReaderOptions { AllowMultipleValues = true });
        while (reader.Read())
        {
            JsonElement document = JsonElement.ParseValue(ref reader);

            // Record the fields separately for each value of "kind", because each kind has different fields.
            bool hasKind = document.ValueKind == JsonValueKind.Object && document.TryGetProperty("kind", out _);
            Add(hasKind ? $"{source} ({document.GetProperty("kind")}): $" : $"{source}: $", document);
        }
    }

    private void Add(string path, JsonElement value)
    {
        _fields.Add(value.ValueKind switch
        {
            JsonValueKind.True or JsonValueKind.False => $"{path} Boolean",
            JsonValueKind.String when Enumerations.Contains(path.Split('.')[^1]) => $"{path} \"{value}\"",
            var kind => $"{path} {kind}",
        });
        if (value.ValueKind == JsonValueKind.Array)
        {
            foreach (JsonElement item in value.EnumerateArray())
                Add($"{path}[]", item);
        }
        else if (value.ValueKind == JsonValueKind.Object)
        {
            foreach (JsonProperty property in value.EnumerateObject())
                Add($"{path}.{property.Name}", property.Value);
        }
    }
}
