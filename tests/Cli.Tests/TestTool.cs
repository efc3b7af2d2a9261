using System.Text;
using System.Text.Json;
using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Cli.Tests;

/// <summary>Runs commands in process, with a private home and working directory, and optionally against an embedded server.</summary>
internal sealed class TestTool : IAsyncDisposable
{
    private readonly List<RunningCommand> _started = [];
    private EmbeddedServer? _server;
    private CoordinationClient? _client;

    /// <summary>Creates a tool without a server. Set <c>COORDINATION_SERVER</c> or pass <c>--server</c> before a command connects.</summary>
    public TestTool()
    {
        Variables["HOME"] = Directory.Combine("home");
        Variables["COORDINATION_CONNECT_TIMEOUT"] = $"{Hang.Limit.TotalSeconds}s";
    }

    /// <summary>The working directory of the CLI commands.</summary>
    public TempDirectory Directory { get; } = new();

    /// <summary>The only environment variables that the CLI commands see.</summary>
    public Dictionary<string, string> Variables { get; } = [];

    /// <summary>Whether the commands treat standard input, output and error as a terminal.</summary>
    public bool IsTerminal { get; set; }

    /// <summary>The standard input of the next command.</summary>
    public byte[] Input { get; set; } = [];

    public EmbeddedServer Server => _server ?? throw new InvalidOperationException("Use TestTool.StartAsync to get a server.");

    /// <summary>A client of the embedded server, to arrange and check data.</summary>
    public CoordinationClient Client => _client ??= TestClient.Create(Server.ConnectionString);

    /// <summary>Starts an embedded server whose sessions never expire, and points <c>COORDINATION_SERVER</c> at it.</summary>
    public static async Task<TestTool> StartAsync(EmbeddedServerOptions? options = null)
    {
        options ??= new();
        options.TimeProvider ??= new FakeTimeProvider(DateTimeOffset.UtcNow);
        var tool = new TestTool { _server = await EmbeddedServer.StartAsync(options) };
        tool.Variables["COORDINATION_SERVER"] = tool.Server.ConnectionString;
        return tool;
    }

    public TestTool WithInput(string text)
    {
        Input = Encoding.UTF8.GetBytes(text);
        return this;
    }

    public Task<CommandResult> RunAsync(params string[] arguments) => Start(arguments).WaitAsync();

    public async Task<CommandResult> SucceedAsync(params string[] arguments) => (await RunAsync(arguments)).Expect(ExitCodes.Success);

    /// <summary>Starts a command that keeps running, such as <c>watch</c>. It is interrupted when the tool is disposed.</summary>
    public RunningCommand Start(params string[] arguments)
    {
        var command = new RunningCommand(arguments, Input, new Dictionary<string, string>(Variables), Directory.Path, IsTerminal);
        Input = [];
        lock (_started)
            _started.Add(command);
        return command;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (RunningCommand command in _started)
            await command.DisposeAsync();
        if (_client is not null)
            await _client.DisposeAsync();
        if (_server is not null)
            await _server.DisposeAsync();
        Directory.Dispose();
    }
}

/// <summary>A command's exit code and output. <see cref="Output"/> and <see cref="Error"/> always have LF line endings.</summary>
internal sealed record CommandResult(int ExitCode, byte[] Bytes, string Error)
{
    public string Output => Encoding.UTF8.GetString(Bytes).Replace(Environment.NewLine, "\n", StringComparison.Ordinal);

    public string[] Lines => Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);

    public JsonElement Json => JsonSerializer.Deserialize<JsonElement>(Bytes);

    /// <summary>Asserts the exit code, and that standard error contains <paramref name="inError"/>.</summary>
    public CommandResult Expect(int exitCode, string inError = "")
    {
        Assert.True(ExitCode == exitCode, $"Expected exit code {exitCode}, but got {ExitCode}.\n{Error}\n{Output}");
        Assert.Contains(inError, Error, StringComparison.Ordinal);
        return this;
    }
}
