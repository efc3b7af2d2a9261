using System.CommandLine;
using Coordination.Cli.Shell;
using static Coordination.Cli.Tests.Applications.SecuredServer;

namespace Coordination.Cli.Tests.Applications;

/// <summary>An empty answer says if its path does not exist, and names the application that has it.</summary>
public sealed class MissingPathTests(MissingPathTests.Fixture fixture) : IClassFixture<MissingPathTests.Fixture>
{
    private const string Owner = "The application 'orders' has it at /apps/orders/data, so pass --app orders.";

    /// <summary>The commands that take a path and can change something. Every other command that takes a path is tested.</summary>
    private static readonly string[] Writers =
    [
        "set", "create", "rm", "acl set", "import", "quota set", "quota rm", "config set", "config rm", "config import", "config revert",
        "config rollback", "break-lock", "handover", "jobs trigger", "jobs pause", "jobs resume", "jobs cancel", "jobs rerun", "app add",
        "cert issue", "restore", "ui",
    ];

    public static TheoryData<string> Readers => [.. CommandsWithPath().Keys.Except(Writers)];

    private SecuredServer Server => fixture.Server;

    [Theory]
    [MemberData(nameof(Readers))]
    public async Task Every_read_only_command_names_the_application_that_has_a_missing_path(string name)
    {
        RunningCommand command = Server.Tool.Start([.. name.Split(' '), .. CommandsWithPath()[name]]);

        await command.WaitForAsync("/data");
        CommandResult result = await (name.EndsWith("watch", StringComparison.Ordinal) ? command.InterruptAsync() : command.WaitAsync());

        Assert.Contains(Owner, result.Error, StringComparison.Ordinal);
        Assert.Matches("/data(, which)? does not exist|no configuration at /data", result.Error);
        Assert.DoesNotContain("--app", result.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void The_search_for_commands_finds_path_arguments_and_path_options() =>
        Assert.Empty(Writers.Concat(["ls", "locks", "quota list", "config history", "jobs show"]).Except(CommandsWithPath().Keys));

    [Theory]
    [InlineData("locks /data", ExitCodes.Success, "[]")]
    [InlineData("leaders /data --failing", ExitCodes.Success, "[]")]
    [InlineData("partitions /data", ExitCodes.Success, "[]")]
    [InlineData("config history --root /data", ExitCodes.Success, "[]")]
    [InlineData("config status --root /data", ExitCodes.CheckFailed, "[]")]
    [InlineData("config get --root /data", ExitCodes.NotFound, "")]
    [InlineData("get /data", ExitCodes.NotFound, "")]
    public async Task A_missing_path_changes_neither_the_exit_code_nor_the_JSON(string line, int exitCode, string json) =>
        Assert.Equal(json, (await Server.ExpectAsync($"{line} --json", exitCode, "so pass --app orders.")).Output.Trim());

    [Theory]
    [InlineData("leaders /dtaa --failing", "The znode /dtaa does not exist. If it is an application's path, pass --app with one of: billing, orders.")]
    [InlineData("locks /both", "warning: The znode /both does not exist. Several applications have it, so pass --app with one of: billing, orders.")]
    [InlineData("locks /dtaa --app orders", "The znode /apps/orders/dtaa does not exist.")]
    [InlineData("locks /apps/orders/dtaa", "The znode /apps/orders/dtaa does not exist.")]
    [InlineData($"locks /data {AsBilling}", "The znode /apps/billing/data does not exist.")]
    [InlineData($"locks /data {AsApp}", "The znode /data does not exist.")]
    public async Task The_advice_depends_on_the_applications_that_the_client_can_see(string line, string message) =>
        Assert.Contains(message, (await Server.SucceedAsync(line)).Error.Split('\n'));

    [Theory]
    [InlineData("locks")]
    [InlineData("locks /data --app orders")]
    [InlineData("leaders /apps/orders/data --failing")]
    [InlineData($"partitions /data {AsOrders}")]
    [InlineData("config history --root /data --app orders")]
    [InlineData("jobs --path /data --app orders")]
    [InlineData("quota list")]
    public async Task An_empty_answer_about_an_existing_path_has_no_remark(string line) =>
        Assert.DoesNotMatch("warning|exist|--app", (await Server.SucceedAsync(line)).Error);

    [Theory]
    [InlineData("")]
    [InlineData(" --app orders")]
    [InlineData(" --app billing")]
    [InlineData($" {AsOrders}")]
    public async Task The_path_that_the_tool_advises_for_a_service_name_finds_a_shared_service_once(string options)
    {
        string advice = (await Server.SucceedAsync($"services billing{options}")).Error.Split("try ")[1].Split(".\n")[0];

        CommandResult result = await Server.SucceedAsync($"services {advice}{options}");

        Assert.Matches("^billing +b1 ", Assert.Single(result.Lines.Skip(1)));
        Assert.Empty(result.Error);
        Assert.Empty((await Server.SucceedAsync($"services /services/stock{options}")).Lines);
        Assert.Empty((await Server.SucceedAsync($"services /services-old{options}")).Lines);
    }

    /// <summary>Returns each command that takes the path of a znode, with the arguments that name /data.</summary>
    private static Dictionary<string, string[]> CommandsWithPath()
    {
        Dictionary<string, string[]> found = [];
        Visit(new CommandTree().Root, inherited: []);
        return found;

        void Visit(Command command, Option[] inherited)
        {
            Option? option = command.Options.Concat(inherited).OfType<Option<string>>()
                .FirstOrDefault(static option => option.Name == "--path" || option.HelpName == "path");
            string[] arguments =
            [
                .. command.Arguments.Where(static argument => argument.Name == "path" || argument.Arity.MinimumNumberOfValues > 0)
                    .Select(static argument => argument.Name == "path" ? "/data" : "empty.json"),
                .. option is null ? [] : (string[])[option.Name, "/data"],
            ];
            if (command is CliCommand { UsesConnection: true } && arguments.Contains("/data"))
                found[CliCommand.FullName(command)["coordination ".Length..]] = arguments;
            foreach (Command child in command.Subcommands)
                Visit(child, [.. command.Options.Where(static option => option.Recursive)]);
        }
    }

    public sealed class Fixture : IAsyncLifetime
    {
        internal SecuredServer Server { get; private set; } = null!;

        public async ValueTask InitializeAsync()
        {
            const string Instance = """{"name":"billing","id":"b1","address":"h","port":81,"registrationTimeUTC":1}""";
            Server = await StartAsync();
            await File.WriteAllTextAsync(Server.PathOf("empty.json"), "{}");
            await Server.SucceedAsync(
                "app add orders", "app add billing", "create /apps/orders/data", "create /apps/orders/both", "create /apps/billing/both",
                $"create -p /apps/:services/billing/b1 {Instance}", $"create -p /apps/billing/services/billing/b1 {Instance}");
        }

        public ValueTask DisposeAsync() => Server.DisposeAsync();
    }
}
