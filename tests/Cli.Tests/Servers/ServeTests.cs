using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Servers;

public sealed class ServeTests
{
    [Fact]
    public async Task A_development_server_listens_on_loopback_and_prints_how_to_connect()
    {
        await using var tool = new TestTool();
        tool.Variables["ZOO_SERVERS"] = "not a member list";

        RunningCommand server = tool.Start("serve", "--port", "0");
        await server.WaitForAsync("coordination ui --server 127.0.0.1:");

        Assert.Contains(tool.Directory.Combine("coordination-data"), server.Output, StringComparison.Ordinal);
        Assert.Contains("Serving 127.0.0.1:", server.Output, StringComparison.Ordinal);
        (await server.InterruptAsync()).Expect(ExitCodes.Success);
    }

    [Fact]
    public async Task A_configured_server_writes_JSON_lines_and_its_data_can_be_verified_and_dumped()
    {
        await using var tool = new TestTool();
        string data = tool.Directory.Combine("my data").Replace('\\', '/');
        await File.WriteAllTextAsync(
            tool.Directory.Combine("zoo.cfg"),
            $"\ufeffdataDir={data}\r\nclientPortAddress=127.0.0.1\r\npreAllocSize=64\r\n\"odd\"=1\r\n",
            TestContext.Current.CancellationToken);

        RunningCommand server = tool.Start("serve", "zoo.cfg", "-DclientPort=0", "--json");
        await server.WaitForAsync("\"listening\"");
        JsonElement listening = JsonSerializer.Deserialize<JsonElement>(
            server.Output.Split('\n').Single(static line => line.Contains("\"listening\"", StringComparison.Ordinal)));
        string address = $"127.0.0.1:{listening.GetProperty("port").GetInt32()}";
        await using (var client = CoordinationClient.Create(address, static options => options.OperationTimeout = Hang.Limit))
            await client.CreateAsync("/a\u202eb", "\u001b[2J"u8.ToArray());
        (await tool.RunAsync("serve", "zoo.cfg", "-DclientPort=0")).Expect(ExitCodes.DirectoryLocked);
        CommandResult result = (await server.InterruptAsync()).Expect(ExitCodes.Success);

        Assert.Equal(address, listening.GetProperty("connectionString").GetString());
        Assert.Contains(result.Lines.Select(static line => JsonSerializer.Deserialize<JsonElement>(line)).ToArray(), static line =>
            line.TryGetProperty("message", out JsonElement message) && message.GetString()!.Contains("\"odd\"", StringComparison.Ordinal));
        Assert.Contains("start state possible", (await tool.SucceedAsync("verify", "my data")).Output, StringComparison.Ordinal);
        Assert.DoesNotContain((await tool.SucceedAsync("dump", "my data")).Output, static c => c is '\u001b' or '\u202e');
        Assert.Contains((await tool.SucceedAsync("dump", "my data", "--json")).Lines, static line =>
            JsonSerializer.Deserialize<JsonElement>(line).TryGetProperty("path", out JsonElement path) && path.GetString() == "/a\u202eb");

        foreach (string snapshot in Directory.GetFiles(Path.Combine(data, "version-2"), "snapshot*"))
            await File.WriteAllTextAsync(snapshot, "damaged", TestContext.Current.CancellationToken);
        (await tool.RunAsync("verify", "my data")).Expect(ExitCodes.DataRefused, "damaged");
    }

    [Fact]
    public async Task Serve_returns_the_server_programs_exit_code_when_startup_fails()
    {
        await using var tool = new TestTool();
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();

        (await tool.RunAsync("serve", "missing.cfg")).Expect(ExitCodes.Usage, "missing.cfg");
        (await tool.RunAsync("serve", "--port", "70000")).Expect(ExitCodes.Usage, "--port");
        (await tool.RunAsync("serve", "--port", "0", "-DtickTime=soon")).Expect(ExitCodes.Usage, "tickTime");
        (await tool.RunAsync("serve", "--port", $"{((IPEndPoint)taken.LocalEndpoint).Port}")).Expect(ExitCodes.AddressRefused, "--port");
        (await tool.RunAsync("serve", $"-DclientPort={((IPEndPoint)taken.LocalEndpoint).Port}")).Expect(ExitCodes.AddressRefused, "--port");
        (await tool.RunAsync("verify", "nowhere")).Expect(ExitCodes.Usage, "does not exist");
    }

    [Fact]
    public async Task An_occupied_admin_port_is_named_without_a_stack_trace()
    {
        await using var tool = new TestTool();
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();

        CommandResult result = await tool.RunAsync(
            "serve", "--port", "0", "-Dadmin.enableServer=true", "-Dadmin.serverAddress=127.0.0.1",
            $"-Dadmin.serverPort={((IPEndPoint)taken.LocalEndpoint).Port}");

        result.Expect(ExitCodes.AddressRefused, "admin.serverPort");
        Assert.DoesNotContain("Exception", result.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("--port", result.Error, StringComparison.Ordinal);
    }
}
