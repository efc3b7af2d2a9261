using System.Collections.Concurrent;
using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using System.Text;
using System.Text.Json;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Cli.Slow.Tests;

public sealed class InstalledToolTests
{
    [Fact]
    public async Task The_installed_CLI_runs_a_secure_ensemble_and_restores_deleted_znodes_under_load()
    {
        await using var tool = new InstalledTool();
        await tool.InstallAsync();
        await StartEnsembleAsync(tool);
        using IHost application = await StartApplicationAsync(tool);

        await ImportConfigurationAsync(tool, application);
        await RunTwoCommandsUnderOneLockAsync(tool);
        await UndoDeleteAsync(tool, application.Services.GetRequiredService<ICoordinationClient>());
        await application.StopAsync(Cancellation);
    }

    private static async Task StartEnsembleAsync(InstalledTool tool)
    {
        static string Ports() => string.Join(',', LoopbackPort.Free(3));
        await tool.SucceedAsync("init", "--client-port", Ports(), "--quorum-port", Ports(), "--election-port", Ports(), "--admin-port", Ports());
        RunningProcess[] members =
            [.. Enumerable.Range(1, 3).Select(id => tool.Start(["serve", $"ensemble/member-{id}/zoo.cfg", .. RelaxedTimeouts.Arguments]))];
        tool.Variables["COORDINATION_CONTEXT"] = "ensemble/context.json";
        await Eventually.HoldsAsync(
            async () => (await tool.RunAsync("status")).ExitCode == ExitCodes.Success,
            () => string.Join('\n', members.Select(static member => member.Output + member.Error)));
        tool.Variables["COORDINATION_CONNECT_TIMEOUT"] = "1m";
    }

    private static async Task<IHost> StartApplicationAsync(InstalledTool tool)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddJsonFile(tool.PathOf("ensemble/app/appsettings.json")).AddInMemoryCollection(
            new Dictionary<string, string?> { ["Coordination:SessionTimeout"] = "00:00:40", ["Coordination:OperationTimeout"] = "00:01:00" });
        builder.AddCoordination().AddConfiguration("/config", static source => source.Optional = true).AddLiveOptions<Prices>("Prices");
        IHost application = builder.Build();
        await application.StartAsync(Cancellation);
        return application;
    }

    private static async Task ImportConfigurationAsync(InstalledTool tool, IHost application)
    {
        Task<Prices> changed = application.Services.GetRequiredService<IObservable<Prices>>()
            .FirstAsync(static prices => prices.Vat != 0 || prices.Currency is not null).ToTask(Cancellation);
        await File.WriteAllTextAsync(
            tool.PathOf("appsettings.json"),
            "{\r\n  // Saved on Windows.\r\n  \"Prices\": { \"Vat\": 21, \"Currency\": \"€\", }\r\n}\r\n",
            new UTF8Encoding(encoderShouldEmitUTF8Identifier: true),
            Cancellation);

        await tool.SucceedAsync("config", "import", "appsettings.json");

        Prices received = await changed.WaitAsync(Hang.Limit, Cancellation);
        Assert.Equal((21, "€"), (received.Vat, received.Currency));
    }

    /// <summary>Runs two <c>lock</c> commands that compete for one lock. Each holds the lock until its standard input is closed.</summary>
    private static async Task RunTwoCommandsUnderOneLockAsync(InstalledTool tool)
    {
        RunningProcess Start(string name) => tool.Start(
            "lock", "migrations", "--session-timeout", "40s", "--",
            "sh", "-c", $"echo start {name} >> order; echo $COORDINATION_FENCING_TOKEN; cat; echo end {name} >> order");
        RunningProcess first = Start("first");
        long firstToken = long.Parse(await first.WaitForLineAsync(static line => line.Length > 0, Hang.Limit, Cancellation));
        RunningProcess second = Start("second");
        second.CloseInput();
        await Eventually.HoldsAsync(
            async () => (await tool.SucceedAsync("ls", "/locks/migrations")).Split('\n', StringSplitOptions.RemoveEmptyEntries).Length == 2,
            () => second.Error);

        first.CloseInput();
        await Task.WhenAll(first.WaitForExitAsync(Cancellation), second.WaitForExitAsync(Cancellation)).WaitAsync(Hang.Limit, Cancellation);

        Assert.Equal((0, 0), (first.ExitCode, second.ExitCode));
        Assert.Equal(["start first", "end first", "start second", "end second"], await File.ReadAllLinesAsync(tool.PathOf("order"), Cancellation));
        Assert.True(long.Parse(second.Output) > firstToken, $"The tokens are {firstToken} and {second.Output}.");
    }

    private static async Task UndoDeleteAsync(InstalledTool tool, ICoordinationClient client)
    {
        await tool.SucceedAsync("create", "/orders");
        await tool.SucceedAsync("create", "-p", "/catalog/Äpfel und Birnen/price", "3");
        await Task.WhenAll(Enumerable.Range(0, 300).Select(i => client.CreateOrSetAsync($"/catalog/items/{i}", $"item {i}", Cancellation).AsTask()));
        DateTimeOffset complete = DateTimeOffset.UtcNow;
        string catalog = await tool.SucceedAsync("tree", "/catalog", "--values");

        ConcurrentQueue<string> orders = new();
        using var stop = new CancellationTokenSource();
        Task load = Task.WhenAll(Enumerable.Range(0, 4).Select(_ => Task.Run(async () =>
        {
            while (!stop.IsCancellationRequested)
                orders.Enqueue((await client.CreateAsync("/orders/o-", default, new() { Kind = CreateKind.PersistentSequential })).Path.Name);
        })));
        try
        {
            await Eventually.HoldsAsync(() => !orders.IsEmpty && DateTimeOffset.UtcNow > complete.AddSeconds(1.1), static () => "no load");
            DateTimeOffset mistake = DateTimeOffset.UtcNow;
            await tool.SucceedAsync("rm", "-r", "/catalog", "--yes");
            Assert.Equal(ExitCodes.NotFound, (await tool.RunAsync("ls", "/catalog")).ExitCode);

            // A follower may lag, so restore from the leader's data directory.
            using var status = JsonDocument.Parse(await tool.SucceedAsync("status", "--json"));
            string history = $"ensemble/member-{status.RootElement.GetProperty("leaderId")}/data";
            await tool.SucceedAsync("restore", history, "--to", $"{mistake.AddSeconds(-1):O}", "--subtree", "/catalog");
        }
        finally
        {
            await stop.CancelAsync();
            await load;
        }

        Assert.Equal(catalog, await tool.SucceedAsync("tree", "/catalog", "--values"));
        Assert.Equal(orders.Order(StringComparer.Ordinal), (await client.GetChildrenAsync("/orders", Cancellation)).Names.Order(StringComparer.Ordinal));
        Assert.Equal("21", (await tool.SucceedAsync("config", "get", "Prices:Vat")).Trim());
    }

    private sealed class Prices
    {
        public int Vat { get; set; }

        public string? Currency { get; set; }
    }
}
