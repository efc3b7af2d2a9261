using System.Text;
using System.Text.Json;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Tests.Settings;

/// <summary>Input that cannot fit into a request is refused before it is turned into keys, which takes far more memory than the text.</summary>
public sealed class OversizedInputTests : IAsyncLifetime
{
    private const string TooLarge = "does not fit into a request";

    private TestTool _tool = null!;

    public async ValueTask InitializeAsync() => _tool = await TestTool.StartAsync();

    public ValueTask DisposeAsync() => _tool.DisposeAsync();

    [Theory]
    [InlineData("import - --layout keys")]
    [InlineData("import - --layout json --prune --dry-run")]
    [InlineData("set S --section --file - --layout spring")]
    [InlineData("set S --section --file - --layout json")]
    public async Task The_tool_refuses_a_list_that_exceeds_the_limit_and_accepts_it_under_a_higher_one(string command)
    {
        (await RunAsync(command, Document(600), limit: 4096)).Expect(ExitCodes.Rejected, TooLarge).Expect(ExitCodes.Rejected, "--max-request-size");
        Assert.Null(await _tool.Client.ExistsAsync("/config"));

        (await RunAsync(command, Document(600), limit: 100_000)).Expect(ExitCodes.Success);
    }

    [Theory]
    [InlineData(ConfigurationLayout.KeyPerZnode)]
    [InlineData(ConfigurationLayout.JsonDocument)]
    public async Task The_writer_refuses_it_too(ConfigurationLayout layout)
    {
        await using var client = CoordinationClient.Create(_tool.Server.ConnectionString, static options => options.MaxRequestSize = 4096);
        StoredConfiguration stored = await new ConfigurationWriter(client, "/config", layout).ReadAsync();
        Dictionary<string, string?> keys = Enumerable.Range(0, 600).ToDictionary(static i => $"L:{i}", static string? (_) => "a-host-name", StringComparer.Ordinal);
        byte[] document = Encoding.UTF8.GetBytes(Document(600));

        Assert.All(
            (Action[])[() => stored.PlanImport(Document(600)), () => stored.PlanSetSection("L", keys), () => stored.PlanSetZnode("/config", document)],
            static plan => Assert.Contains(TooLarge, Assert.Throws<CoordinationException>(plan).Message, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("keys")]
    [InlineData("json")]
    public async Task Large_input_is_accepted_if_it_is_already_stored(string layout)
    {
        (await RunAsync($"import - --layout {layout}", Document(600), limit: 100_000)).Expect(ExitCodes.Success);

        (await RunAsync("import -", Document(600), limit: 4096)).Expect(ExitCodes.Success, "0 keys");
    }

    [Fact]
    public async Task Large_input_is_accepted_if_it_is_stored_compressed_or_is_mostly_comments_and_escapes()
    {
        await _tool.Client.CreateAsync("/packed", ZnodeData.Gzip("{}"u8.ToArray()));
        (await RunAsync("import - --root /packed --layout json", Document(600), limit: 4096)).Expect(ExitCodes.Success, "600 keys");

        string escaped = $"/* {new string('c', 5000)} */ {JsonSerializer.Serialize(new { A = new string('<', 3900) })}";
        (await RunAsync("import -", escaped, limit: 4096)).Expect(ExitCodes.Success, "1 key");
    }

    private static string Document(int count) => JsonSerializer.Serialize(new { L = Enumerable.Repeat("a-host-name", count) });

    private Task<CommandResult> RunAsync(string command, string input, int limit) =>
        _tool.WithInput(input).RunAsync(["config", .. command.Split(' '), "--max-request-size", $"{limit}"]);
}
