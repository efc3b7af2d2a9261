using System.Diagnostics;
using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using static Coordination.Cli.Slow.Tests.Production.PageText;

namespace Coordination.Cli.Slow.Tests.Production;

/// <summary>
/// Takes the manual's programs through an outage that is longer than a session, and restarts them meanwhile. Those of the latest release's
/// manual run on the current SDK too.
/// </summary>
[Collection(nameof(Exclusive))]
public sealed class OutageTests
{
    // A health check that waited for a connection would take the whole ConnectTimeout, and so fail a readiness probe.
    private static readonly TimeSpan ProbeTimeout = new CoordinationOptions().ConnectTimeout * 0.8;
    private static readonly TimeSpan Outage = new CoordinationOptions().SessionTimeout * 1.25;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_production_guides_applications_serve_and_restart_without_their_server(bool isReleased)
    {
        await using var production = new ProductionEnsemble();
        await production.FollowAsync("Start with one server");
        await production.FollowAsync("Add the applications");
        await production.FollowAsync("Deploy them");
        string code = Block("production.md", "csharp", WebProgram, isReleased);
        await using var orders = new PageApplication(production.Directory.Combine("orders"), VariablesOf("orders", isReleased: isReleased));
        await using var billing = new PageApplication(production.Directory.Combine("billing"), VariablesOf("billing", isReleased: isReleased));
        await orders.BuildAsync(WithStartupWork(code, isReleased));
        await billing.BuildAsync(code.Replace("\"orders\"", "\"billing\"", StringComparison.Ordinal));
        ProductionApplication[] running = await Task.WhenAll(orders.StartAsync(), billing.StartAsync());
        await running[0].WaitForAsync("/health", "Healthy");
        await running[0].WaitForAsync("/billing", "Healthy");
        await production.FollowAsync("Check the result");

        Assert.True(await production.Members[1].StopAsync(Hang.Limit));
        await Task.WhenAll(OutlastSessionAsync(running[0], "/vat", "21"), OutlastSessionAsync(running[1], "/vat", "7"));
        Assert.Equal("Degraded", await running[0].GetAsync("/billing"));
        await AssertLockIsUnavailableAsync(running[0]);

        ProductionApplication[] restarted = await Task.WhenAll(orders.StartAsync(), billing.StartAsync());
        await AssertServesAsync(restarted[0], "/vat", "21");
        await AssertServesAsync(restarted[1], "/vat", "7");
        await AssertServesAsync(restarted[0], "/alive", "Healthy");
        await AssertLockIsUnavailableAsync(restarted[0]);
        Assert.Equal("imported", await File.ReadAllTextAsync(production.Directory.Combine("orders/catalog"), Cancellation));

        await production.RestartMemberAsync(1);
        await restarted[0].WaitForAsync("/health", "Healthy");
        await restarted[0].WaitForAsync("/billing", "Healthy");
        await production.SucceedAsync("config", "set", "Prices:Vat", "23", "--app", "orders", "--no-wait");
        await restarted[0].WaitForAsync("/vat", "23");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_Aspire_pages_project_serves_and_restarts_without_its_server(bool isReleased)
    {
        using var directory = new TempDirectory("aspire-page-");
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(cancellationToken: Cancellation);
        await using var stock = new PageApplication(directory.Path, new(StringComparer.Ordinal) { ["ConnectionStrings__zk"] = server.ConnectionString });
        await stock.BuildAsync(Block("integrations/aspire.md", "csharp", WebProgram, isReleased));
        ProductionApplication running = await stock.StartAsync();
        await running.WaitForAsync("/health", "Healthy");

        await server.KillAsync();
        await OutlastSessionAsync(running, "/", "stock");

        ProductionApplication restarted = await stock.StartAsync();
        await AssertServesAsync(restarted, "/", "stock");

        await server.RestartAsync(Cancellation);
        await restarted.WaitForAsync("/health", "Healthy");
    }

    [Fact]
    public async Task The_pipeline_keeps_run_time_values_and_its_application_restarts_without_a_server()
    {
        const string Page = "cli/config-pipeline.md";
        await using var production = new ProductionEnsemble();
        await production.FollowAsync("Start with one server");
        await production.FollowAsync("Add the applications");
        await production.FollowAsync("Deploy them");
        await using var orders = new PageApplication(production.Directory.Combine("orders"), VariablesOf("orders"));
        await orders.BuildAsync(BeforeRun(Block(Page, "csharp", WebProgram), """
            app.MapGet("/", (IConfiguration values) => $"{values["Rate"]},{values["Old"]},{values["Plan"]}");
            app.MapGet("/upgrade", async (IConfigurationWriter writer) => (await writer.SetAsync("Plan", "gold")).Revision);
            """));
        string file = production.Directory.Combine("orders.json");

        await File.WriteAllTextAsync(file, """{"Rate": 1, "Old": 1, "Plan": "free"}""", Cancellation);
        await FollowAsync("--no-wait");
        ProductionApplication running = await orders.StartAsync();
        await running.WaitForAsync("/", "1,1,free");
        await Eventually.HoldsAsync(() => Directory.GetFiles(production.Directory.Combine("state/orders"), "*.json").Length == 2, () => running.Process.Output);
        await Eventually.HoldsAsync(async () => await Record.ExceptionAsync(() => FollowAsync("config status")) is null, () => running.Process.Output);
        await running.GetAsync("/upgrade");

        await File.WriteAllTextAsync(file, """{"Rate": 2, "Plan": "free"}""", Cancellation);
        await FollowAsync("--prune");
        await running.WaitForAsync("/", "2,,gold");
        await FollowAsync("--prune");

        Assert.True(await production.Members[1].StopAsync(Hang.Limit));
        ProductionApplication restarted = await orders.StartAsync();
        Assert.Equal("2,,gold", await restarted.GetAsync("/"));

        async Task FollowAsync(string text)
        {
            foreach (string command in Block(Page, "sh", text).Split('\n', StringSplitOptions.RemoveEmptyEntries))
                await production.SucceedAsync(command.Split(' ')[1..]);
        }
    }

    /// <summary>Adds the lock page's example of work that runs once, with a file as its database.</summary>
    private static string WithStartupWork(string program, bool isReleased) => BeforeRun(program, $"""
        {Block("recipes/locks.md", "csharp", "import-catalog", isReleased)}
        static Task<bool> IsCatalogImportedAsync(CancellationToken ct) => Task.FromResult(File.Exists("catalog"));
        static Task ImportCatalogAsync(CancellationToken ct) => File.AppendAllTextAsync("catalog", "imported", ct);
        """);

    private static string BeforeRun(string program, string code) =>
        "using Coordination.Recipes;\n" + program.Replace("app.Run();", $"{code}\napp.Run();", StringComparison.Ordinal);

    private static async Task OutlastSessionAsync(ProductionApplication application, string path, string expected)
    {
        await application.WaitForAsync("/health", "Degraded");
        var outage = Stopwatch.StartNew();
        await Eventually.HoldsAsync(
            async () =>
            {
                await AssertServesAsync(application, path, expected);
                return outage.Elapsed > Outage;
            },
            () => application.Process.Output);
    }

    private static async Task AssertLockIsUnavailableAsync(ProductionApplication application) => Assert.Contains(
        "\"status\":503", (await Assert.ThrowsAsync<HttpRequestException>(() => application.GetAsync("/accounts/1"))).Message, StringComparison.Ordinal);

    private static async Task AssertServesAsync(ProductionApplication application, string path, string expected)
    {
        Assert.Equal("Degraded", await application.GetAsync("/health").WaitAsync(ProbeTimeout, Cancellation));
        Assert.Equal(expected, await application.GetAsync(path));
    }
}
