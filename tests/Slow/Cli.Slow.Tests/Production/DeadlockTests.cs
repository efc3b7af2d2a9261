using System.Text.Json;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Production;

/// <summary>Two processes serve opposite transfers, and wait for each other.</summary>
public sealed class DeadlockTests : IAsyncDisposable
{
    private const string Deadlock = "Possible deadlock";

    private readonly ProductionEnsemble _production = new() { RelaxesTimeouts = true };

    [Fact]
    public async Task The_logs_and_the_tool_name_the_deadlock_on_three_members_with_TLS()
    {
        (ProductionApplication first, _) = await _production.StartAsync();
        ProductionApplication second = await _production.StartApplicationAsync("orders");

        Task<(bool IsSuccess, string Body)>[] transfers = await DeadlockAsync(first, second);

        ProcessResult locks = await _production.RunAsync("locks");
        Assert.Contains("holds /apps/orders/locks/accounts/1 and waits for /apps/orders/locks/accounts/2", locks.Error, StringComparison.Ordinal);
        Assert.Contains(Deadlock, (await _production.RunAsync("doctor")).Output, StringComparison.Ordinal);
        Assert.Equal("Healthy", await first.GetAsync("/ready"));

        const string Lock = "/apps/orders/locks/accounts/1";
        JsonElement queue = JsonSerializer.Deserialize<JsonElement>(await _production.SucceedAsync("locks", Lock, "--json"))[0];
        await _production.SucceedAsync("break-lock", Lock, "--token", queue.GetProperty("holders")[0].GetProperty("fencingToken").GetString()!, "--yes");
        Assert.Equal((true, "from 2 to 1"), await transfers[1].WaitAsync(Hang.Limit));
    }

    [Fact]
    public async Task The_logs_name_the_deadlock_on_Apache_and_the_tool_of_the_latest_release_reads_its_waiters()
    {
        string released = ReleasedBuild.Tool;
        await using ApacheServer apache = await ApacheServer.StartAsync();
        Directory.CreateDirectory(_production.Directory.Combine("orders"));
        await _production.SucceedAsync("create", "-p", "/shop/config", "--server", apache.ConnectionString);
        string[] connection = ["--ConnectionStrings:coordination", $"{apache.ConnectionString}/shop"];
        ProductionApplication first = await _production.StartApplicationAsync("orders", program: null, connection);
        ProductionApplication second = await _production.StartApplicationAsync("orders", program: null, connection);

        await DeadlockAsync(first, second);

        _production.Tool = released;
        string[] rows = (await _production.SucceedAsync("locks", "/shop/locks/accounts", "--server", apache.ConnectionString)).Split('\n');
        Assert.Equal(2, rows.Count(static row => row.Contains(" waiter ", StringComparison.Ordinal)));
        Assert.Equal(2, rows.Count(row => row.Contains($" {IdentityOf(first)} ", StringComparison.Ordinal)));
        Assert.DoesNotContain(rows, static row => row.Contains("_c_", StringComparison.Ordinal));
    }

    public ValueTask DisposeAsync() => _production.DisposeAsync();

    private static string IdentityOf(ProductionApplication application) => $"{Environment.MachineName}/{application.Process.Id}";

    private static async Task<Task<(bool IsSuccess, string Body)>[]> DeadlockAsync(ProductionApplication first, ProductionApplication second)
    {
        Task<(bool IsSuccess, string Body)>[] transfers = [first.SendAsync("/transfer/1/2"), second.SendAsync("/transfer/2/1")];
        foreach (ProductionApplication application in (ProductionApplication[])[first, second])
        {
            string warning = await application.Process.WaitForLineAsync(
                static line => line.Contains(Deadlock, StringComparison.Ordinal), Hang.Limit, CurrentTest.Cancellation);
            TestContext.Current.TestOutputHelper?.WriteLine(warning);
            Assert.Matches($"{IdentityOf(first)}[^;]* holds /locks/accounts/1 and waits for /locks/accounts/2", warning);
            Assert.Matches($"{IdentityOf(second)}[^;]* holds /locks/accounts/2 and waits for /locks/accounts/1", warning);
        }

        return transfers;
    }
}
