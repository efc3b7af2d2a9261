using Coordination.Testing;
using static Coordination.Cli.Slow.Tests.Production.PageText;

namespace Coordination.Cli.Slow.Tests.Production;

/// <summary>Runs the API and the worker of docs/production.md, or of the latest release's page, as one application.</summary>
[Collection(nameof(Exclusive))]
public sealed class WorkerTests
{
    private const string Registration = """.AddServiceRegistration("orders-worker", options => options.Port = 5003)""";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_guides_worker_excludes_its_API_and_registers_once_its_name_is_allowed(bool isReleased)
    {
        await using var production = new ProductionEnsemble();
        await production.FollowAsync("Start with one server");
        await production.FollowAsync("Add the applications");
        await production.FollowAsync("Deploy them");
        await using var api = new PageApplication(production.Directory.Combine("orders"), VariablesOf("orders", isReleased: isReleased));
        await using var worker = new PageApplication(production.Directory.Combine("worker"), VariablesOf("orders", "Worker.dll", isReleased));
        await api.BuildAsync(Block("production.md", "csharp", WebProgram, isReleased));
        await worker.BuildAsync(Block("production.md", "csharp", "Host.CreateApplicationBuilder", isReleased)
            .Replace(".AddCoordination()", $".AddCoordination(){Registration}", StringComparison.Ordinal));
        ProductionApplication orders = await api.StartAsync();
        await orders.WaitForAsync("/accounts/1", "Account 1");

        RunningProcess process = worker.StartWorker();

        await Eventually.HoldsAsync(
            async () => (await production.SucceedAsync("locks")).Contains("/locks/accounts/1", StringComparison.Ordinal), () => process.Output);
        Assert.Contains("\"status\":409", (await orders.SendAsync("/accounts/1")).Body, StringComparison.Ordinal);
        await Eventually.HoldsAsync(() => process.Output.Contains("--service orders-worker", StringComparison.Ordinal), () => process.Output);
        await production.FollowAsync("Add a worker");
        await Eventually.HoldsAsync(async () => await IsRegisteredAsync("orders") && await IsRegisteredAsync("orders-worker"), () => process.Output);

        async Task<bool> IsRegisteredAsync(string service) => (await production.SucceedAsync("ls", $"/apps/:services/{service}")).Length > 0;
    }
}
