using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using System.Text.Json.Nodes;
using Coordination.Cli.Tests.Applications;
using Coordination.Testing;
using static Coordination.Cli.Tests.Applications.SecuredServer;

namespace Coordination.Cli.Tests.Ui;

/// <summary>The dashboard with a person's certificate, on a server whose ACLs hide znodes from that person.</summary>
public sealed class SecuredUiTests : IAsyncLifetime
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private SecuredServer _server = null!;
    private OrdersInstance _instance = null!;
    private RunningCommand? _ui;

    public async ValueTask InitializeAsync()
    {
        _server = await StartAsync();
        await _server.SucceedAsync("app add orders", "config set Shop:Limit 1 --app orders", "config set Key hidden-value --root /secrets --app orders");
        await _server.SucceedAsync("acl set /secrets x509:CN=orders:r --app orders", "create -p /queues/mails/queue-0000000000 mail --app orders");
        _instance = new(_server);
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await (_ui?.DisposeAsync() ?? ValueTask.CompletedTask);
        await _instance.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task An_editor_changes_and_rolls_back_one_root_and_sees_its_rollout()
    {
        await _server.SucceedAsync("cert issue sam --config --app orders");
        await OpenAsync(AsSam);

        JsonNode page = await ReadAsync(
            "configuration",
            static data => data["roots"] is JsonArray and [{ } root] && (int)root["applied"]! == 1 && data["keys"]?["items"] is JsonArray and [_, ..]);
        Assert.Equal("1", (string?)page["keys"]!["items"]![0]!["preview"]);
        JsonNode value = (await ReadAsync("value?path=/config/Shop/Limit"))["value"]!;
        JsonNode saved = await WriteAsync("save", new { path = "/config/Shop/Limit", text = "2", version = value["version"], created = value["created"] });
        await WriteAsync("save", new { path = "/config", key = "Shop:Name", text = "a" });

        Assert.Equal((2, null, null), ((int?)saved["revision"], (string?)saved["warning"], (string?)saved["rollout"]!["problem"]));
        Assert.StartsWith("CN=sam", (string?)(await ReadAsync("history"))["revisions"]![0]!["author"], StringComparison.Ordinal);
        await Eventually.HoldsAsync(() => _instance.Limit == 2, static () => "The instance did not apply the change.");
        await WriteAsync("rollback", new { path = "/config", revision = 1, created = (await ReadAsync("revision?item=1"))["seen"] });
        await Eventually.HoldsAsync(() => _instance.Limit == 1, static () => "The instance did not apply the rollback.");

        await AssertHiddenAsync("/secrets/Key", "/queues/mails/queue-0000000000", "/:config-status/%2Fsecrets");
        await AssertForbiddenAsync("/secrets/Other", "/queues/mails/queue-0000000001");
        JsonNode overview = await ReadAsync("overview", static data => data["areas"]!.AsArray().Skip(1).All(static area => (bool)area!["isChecked"]!));
        Assert.All(overview["areas"]!.AsArray().Skip(1), static area => Assert.NotNull(area!["note"]));
        Assert.Equal("1 instance reporting", (string?)overview["areas"]!.AsArray()[^1]!["summary"]);
    }

    [Fact]
    public async Task A_reader_sees_the_application_without_its_restricted_root_and_changes_nothing()
    {
        await _server.SucceedAsync("cert issue ann --read-only --app orders");
        await OpenAsync(AsAnn);

        Assert.Equal("mail", (string?)(await ReadAsync("value?path=/queues/mails/queue-0000000000"))["value"]!["text"]);
        JsonNode search = await ReadAsync("search?text=hidden-value&values=true", static data => (bool)data["scan"]!["isComplete"]!);

        Assert.Equal(0, (int)search["results"]!["total"]!);
        await AssertHiddenAsync("/secrets/Key");
        await AssertForbiddenAsync("/config/Other", "/other");
    }

    private async Task OpenAsync(string context)
    {
        _ui = _server.Tool.Start(["ui", "--port", "0", "--json", "--allow-writes", .. context.Split(' ')]);
        await _ui.WaitForAsync("}");
        _http.BaseAddress = new(JsonSerializer.Deserialize<JsonElement>(_ui.Output).GetProperty("url").GetString()!);
        _http.DefaultRequestHeaders.Add("X-Coordination-Dashboard", "1");
        _http.DefaultRequestHeaders.Add("X-Coordination-Token", _http.BaseAddress.Fragment["#token=".Length..]);
    }

    private async Task<JsonNode> ReadAsync(string view, Func<JsonNode, bool>? isReady = null)
    {
        JsonNode? reply = null;
        await Eventually.HoldsAsync(
            async () => (reply = JsonNode.Parse(await _http.GetStringAsync($"api/{view}")))!["data"] is { } data && isReady?.Invoke(data) != false,
            () => $"{view} returned {reply}");
        return reply!["data"]!;
    }

    private async Task<JsonNode> WriteAsync(string action, object change)
    {
        using HttpResponseMessage response = await _http.PostAsJsonAsync($"api/{action}", change);
        string body = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode, body);
        return JsonNode.Parse(body)!;
    }

    private async Task AssertHiddenAsync(params string[] paths)
    {
        foreach (string path in paths)
        {
            JsonNode znode = await ReadAsync($"znode?path={Uri.EscapeDataString(path)}");
            Assert.Equal((true, null), ((bool?)znode["isDenied"], znode["value"]));
        }
    }

    private async Task AssertForbiddenAsync(params string[] paths)
    {
        foreach (string path in paths)
        {
            using HttpResponseMessage response = await _http.PostAsJsonAsync("api/save", new { path, text = "a" });
            Assert.Equal(HttpStatusCode.Forbidden, response.StatusCode);
        }
    }
}
