using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Settings;

public enum WriterKind
{
    Tool,
    Dashboard,
    Code,
}

internal sealed record WriteOutcome(bool IsRefused, string Message);

/// <summary>A configuration root in a new chroot. The user ann changes it through one kind of writer, and an outsider reads what it can.</summary>
internal sealed class ProtectedRoot : IAsyncDisposable
{
    private readonly WriterKind _kind;
    private HttpClient? _dashboard;

    public ProtectedRoot(string server, TimeProvider? clock, WriterKind kind)
    {
        _kind = kind;
        server += $"/{Guid.NewGuid():N}";
        Tool.Variables["COORDINATION_SERVER"] = server;
        (Tool.Variables["COORDINATION_USER"], Tool.Variables["COORDINATION_PASSWORD"]) = ("ann", "p");
        Ann = TestClient.Create(server, static options => options.Credentials.Add(CoordinationCredential.Digest("ann", "p")), clock);
        Outsider = TestClient.Create(server, clock: clock);
        Writer = new(Ann, "/config");
    }

    public TestTool Tool { get; } = new();

    public CoordinationClient Ann { get; }

    public CoordinationClient Outsider { get; }

    public string Server => Tool.Variables["COORDINATION_SERVER"]!;

    public ConfigurationWriter Writer { get; }

    /// <summary>Runs a step such as <c>set KEY VALUE</c>. The dashboard has no import, section or null, so code runs those for it.</summary>
    public Task<WriteOutcome> RunAsync(string step) => (_kind, step.Split(' ')) switch
    {
        (_, ["protect", var path]) => RunToolAsync("acl", "set", $"/config/{path}", "auth::cdrwa", "--recursive", "--yes"),
        (WriterKind.Tool, ["import", var json, .. var options]) => ImportWithToolAsync(json, options),
        (WriterKind.Tool, var words) => RunToolAsync(["config", .. words]),
        (WriterKind.Dashboard, (["set", _, not "--null"] or ["rm" or "rollback", _]) and var words) => RunDashboardAsync(words),
        (_, var words) => RunCodeAsync(words),
    };

    /// <summary>Lists the znodes, including those of the history, in which the outsider finds a secret.</summary>
    public async Task<List<ZnodePath>> FindLeaksAsync()
    {
        List<ZnodePath> leaks = [];
        for (Queue<ZnodePath> paths = new([ZnodePath.Root]); paths.TryDequeue(out ZnodePath path);)
        {
            foreach (string name in (await Ann.GetChildrenAsync(path)).Names)
                paths.Enqueue(path / name);
            try
            {
                if (ZnodeData.Gunzip((await Outsider.TryGetAsync(path))!.Data).Span.IndexOf("hunter"u8) >= 0)
                    leaks.Add(path);
            }
            catch (AccessDeniedException)
            {
                // The znode is protected.
            }
        }

        return leaks;
    }

    public async Task<WriteOutcome> PostAsync(string action, object body)
    {
        if (_dashboard is null)
        {
            RunningCommand ui = Tool.Start("ui", "--port", "0", "--json", "--allow-writes");
            await ui.WaitForAsync("}");
            var url = new Uri((string)JsonNode.Parse(ui.Output)!["url"]!);
            _dashboard = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = url };
            _dashboard.DefaultRequestHeaders.Add("X-Coordination-Dashboard", "1");
            _dashboard.DefaultRequestHeaders.Add("X-Coordination-Token", url.Fragment["#token=".Length..]);
        }

        using HttpResponseMessage response = await _dashboard.PostAsJsonAsync($"api/{action}", body);
        string text = await response.Content.ReadAsStringAsync();
        return response.IsSuccessStatusCode ? new(false, (string?)JsonNode.Parse(text)!["warning"] ?? "") : new(true, text);
    }

    public async ValueTask DisposeAsync()
    {
        _dashboard?.Dispose();
        await Tool.DisposeAsync();
        await Ann.DisposeAsync();
        await Outsider.DisposeAsync();
    }

    private static long Number(string text) => long.Parse(text, System.Globalization.CultureInfo.InvariantCulture);

    private Task<WriteOutcome> ImportWithToolAsync(string json, string[] options)
    {
        Tool.WithInput(json);
        return RunToolAsync(["config", "import", "-", "--yes", .. options]);
    }

    private async Task<WriteOutcome> RunToolAsync(params string[] arguments)
    {
        CommandResult result = await Tool.RunAsync(arguments);
        return result.ExitCode == ExitCodes.Success
            ? new(false, string.Concat(result.Error.Split('\n').Where(static line => line.StartsWith("warning", StringComparison.Ordinal))))
            : new(true, result.Error);
    }

    private async Task<WriteOutcome> RunCodeAsync(string[] words)
    {
        try
        {
            ConfigurationCommit commit = await (words switch
            {
                ["set", var key, var value] => Writer.SetAsync(key, value == "--null" ? null : value),
                ["set", var key, "{}", "--section", ..] =>
                    Writer.CommitAsync((await Writer.ReadAsync()).PlanSetSection(key, new Dictionary<string, string?>())),
                ["rm", var key] => Writer.RemoveAsync(key),
                ["import", var json] => Writer.ImportAsync(json),
                ["import", var json, "--prune"] => Writer.CommitAsync((await Writer.ReadAsync()).PlanImport(json, prune: true)),
                ["rollback", var revision] => Writer.CommitAsync(await Writer.PlanRollbackAsync(Number(revision))),
                _ => throw new ArgumentException("The step is unknown.", nameof(words)),
            });
            return new(false, commit.Warning ?? "");
        }
        catch (CoordinationException e) when (e.Code == ErrorCode.InvalidAcl)
        {
            return new(true, e.Message);
        }
    }

    private async Task<WriteOutcome> RunDashboardAsync(string[] words)
    {
        StoredConfiguration stored = await Writer.ReadAsync();
        if (words[0] == "rollback")
            return await PostAsync("rollback", new { path = "/config", revision = Number(words[1]), created = $"0x{stored.Zxid:x}" });
        if (stored.Snapshot.GetPaths(words[1]) is not [.., var path])
            return await PostAsync("save", new { path = "/config", key = words[1], text = words[2] });
        if (words[0] == "set")
            return await EditAsync("save", path, stored.Snapshot.GetKey(path) is null ? words[1] : null, words[2]);

        // The dashboard deletes one znode at a time, so a viewer deletes the empty section next.
        WriteOutcome outcome = await EditAsync("delete", path);
        return (await Ann.GetChildrenAsync(path.Parent)).Names.Count == 0 ? await EditAsync("delete", path.Parent) : outcome;
    }

    private async Task<WriteOutcome> EditAsync(string action, ZnodePath path, string? key = null, string? text = null)
    {
        ZnodeStat stat = (await Ann.TryGetAsync(path))!.Stat;
        return await PostAsync(action, new { path = path.Value, key, text, version = stat.Version, created = $"0x{stat.Czxid:x}" });
    }
}
