using Coordination.Testing;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Coordination.Browser.Tests;

/// <summary>One LiveBoard process and its page in a browser window of its own.</summary>
internal sealed class Board : IAsyncDisposable
{
    public const string Elected = "This instance is elected";
    public const string HoldsLock = "Held by this instance";
    public const string WaitsForLock = "This instance is waiting";

    // The processes are short-lived and share the cores, so tiered recompilation, server GC and spinning are turned off.
    private static readonly ProcessOptions Options = new()
    {
        Environment = new Dictionary<string, string?>(StringComparer.Ordinal)
        {
            ["DOTNET_TieredPGO"] = "0",
            ["DOTNET_TC_CallCountThreshold"] = "FFFF",
            ["DOTNET_gcServer"] = "0",
            ["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0",
        },
    };

    private readonly RunningProcess _process;

    private Board(RunningProcess process, string server, IPage page)
    {
        _process = process;
        Server = server;
        Page = page;
    }

    public string Server { get; }

    public IPage Page { get; }

    public string Name => $"board-{_process.Id}";

    public string Output => _process.Output + _process.Error;

    public ILocator this[string id] => Page.Locator($"#{id}");

    public static Task<Board> HostAsync(Chromium chromium, string directory) =>
        StartAsync(chromium, "--port", "0", "--data", directory);

    public static Task<Board> HostEnsembleAsync(Chromium chromium, string directory, int servers) =>
        StartAsync(chromium, "--port", "0", "--data", directory, "--ensemble", $"{servers}");

    public static Task<Board> JoinAsync(Chromium chromium, string server) => StartAsync(chromium, "--connect", server);

    /// <summary>Starts the tour. It takes no arguments, so the environment sets its ports and its temporary directory.</summary>
    public static Task<Board> TourAsync(Chromium chromium, string directory, int port = 0) => StartAsync(chromium, [], new ProcessOptions
    {
        Environment = new Dictionary<string, string?>(Options.Environment!, StringComparer.Ordinal)
        {
            ["PORT"] = $"{port}",
            ["ASPNETCORE_URLS"] = "http://127.0.0.1:0",
            ["TMPDIR"] = directory,
        },
    });

    public static async Task<Board> FindElectedAsync(params Board[] boards)
    {
        Board? elected = null;
        await Eventually.HoldsAsync(
            async () =>
            {
                string?[] badges = await Task.WhenAll(boards.Select(static board => board["leader-badge"].TextContentAsync()));
                elected = boards.ElementAtOrDefault(Array.IndexOf(badges, Elected));
                return elected is not null;
            },
            Hang.Limit,
            static () => "No instance was elected.");
        return elected!;
    }

    public async Task KillAsync()
    {
        _process.Kill();
        await _process.WaitForExitAsync(CancellationToken.None);
    }

    /// <summary>Stops the process gracefully and returns its exit code.</summary>
    public async Task<int> StopAsync()
    {
        await _process.StopAsync(TimeSpan.FromSeconds(20));
        return _process.ExitCode;
    }

    public Task ClickAsync(string id) => this[id].ClickAsync();

    public Task SeesAsync(string id, string text) => Expect(this[id]).ToHaveTextAsync(text);

    public Task SeesInstancesAsync(int count) => Expect(this["instances"].Locator("tr")).ToHaveCountAsync(count);

    public async ValueTask DisposeAsync()
    {
        await Page.Context.DisposeAsync();
        await _process.DisposeAsync();
    }

    private static Task<Board> StartAsync(Chromium chromium, params string[] arguments) =>
        StartAsync(chromium, ["--urls", "http://127.0.0.1:0", .. arguments], Options);

    private static async Task<Board> StartAsync(Chromium chromium, string[] arguments, ProcessOptions options)
    {
        IPage page = await chromium.OpenWindowAsync();
        RunningProcess process = RunningProcess.Start("dotnet", [Assembly(), .. arguments], options);
        try
        {
            string line = await process.WaitForLineAsync(text => text.StartsWith("LiveBoard:", StringComparison.Ordinal), Hang.Limit);
            string[] words = line.Split(' ');
            await page.GotoAsync(words[1]);
            return new Board(process, words[^1], page);
        }
        catch
        {
            await page.Context.DisposeAsync();
            await process.DisposeAsync();
            throw;
        }
    }

    private static string Assembly()
    {
        var output = new DirectoryInfo(AppContext.BaseDirectory);
        DirectoryInfo root = output;
        while (!File.Exists(Path.Combine(root.FullName, "Recipes.sln")))
            root = root.Parent ?? throw new DirectoryNotFoundException("No parent directory contains Recipes.sln.");
        return Path.Combine(root.FullName, "samples", "LiveBoard", "bin", output.Parent!.Name, output.Name, "LiveBoard.dll");
    }

    public static string RepositoryFile(params string[] segments)
    {
        string assembly = Assembly();
        string root = assembly[..assembly.IndexOf("/samples/LiveBoard/", StringComparison.Ordinal)];
        return Path.Combine([root, .. segments]);
    }
}
