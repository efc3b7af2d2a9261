using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.Json;

namespace Coordination.Cli.Tests.Ui;

public sealed class UiTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_dashboard_listens_on_loopback_requires_a_token_and_is_read_only_by_default(bool allowsWrites)
    {
        await using TestTool tool = await TestTool.StartAsync();
        RunningCommand ui = tool.Start(["ui", "--port", "0", "--json", .. allowsWrites ? (string[])["--allow-writes"] : []]);
        await ui.WaitForAsync("}");
        var url = new Uri(JsonSerializer.Deserialize<JsonElement>(ui.Output).GetProperty("url").GetString()!);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = url };
        http.DefaultRequestHeaders.Add("X-Coordination-Dashboard", "1");

        using HttpResponseMessage anonymous = await http.GetAsync("api/znode");
        Assert.Equal(HttpStatusCode.Unauthorized, anonymous.StatusCode);
        http.DefaultRequestHeaders.Add("X-Coordination-Token", url.Fragment["#token=".Length..]);
        string page = await http.GetStringAsync("");
        using HttpResponseMessage saved = await http.PostAsJsonAsync("api/save", new { path = "/greeting", text = "hello" });
        http.DefaultRequestHeaders.Host = "rebound.example";
        using HttpResponseMessage rebound = await http.GetAsync("api/znode");
        CommandResult result = (await ui.InterruptAsync()).Expect(ExitCodes.Success);

        Assert.Equal("127.0.0.1", url.Host);
        Assert.Contains("<title>Coordination</title>", page, StringComparison.Ordinal);
        Assert.Equal(allowsWrites ? HttpStatusCode.OK : HttpStatusCode.Forbidden, saved.StatusCode);
        Assert.Equal(allowsWrites ? "hello" : null, (await tool.Client.TryGetAsync("/greeting"))?.ReadText());
        Assert.Equal(allowsWrites, result.Error.Contains("created /greeting", StringComparison.Ordinal));
        Assert.Equal(allowsWrites, result.Error.Contains($"{Environment.UserName}@", StringComparison.Ordinal));
        Assert.Equal(HttpStatusCode.Forbidden, rebound.StatusCode);
    }

    [Fact]
    public async Task The_login_token_can_be_disabled()
    {
        await using TestTool tool = await TestTool.StartAsync();
        RunningCommand ui = tool.Start(["ui", "--port", "0", "--json", "--no-token"]);
        await ui.WaitForAsync("}");
        string url = JsonSerializer.Deserialize<JsonElement>(ui.Output).GetProperty("url").GetString()!;
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });

        Assert.Contains("canWrite", await http.GetStringAsync(url + "api/znode"), StringComparison.Ordinal);
        (await ui.InterruptAsync()).Expect(ExitCodes.Success);
    }

    [Fact]
    public async Task A_port_that_is_invalid_or_in_use_is_reported()
    {
        await using TestTool tool = await TestTool.StartAsync();
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();

        (await tool.RunAsync("ui", "--port", $"{((IPEndPoint)taken.LocalEndpoint).Port}")).Expect(ExitCodes.AddressRefused, "Choose another --port");
        (await tool.RunAsync("ui", "--port", "70000")).Expect(ExitCodes.Usage, "--port must be");
    }
}
