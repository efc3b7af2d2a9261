using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes.Tests;

public sealed class ReadOnlyStartTests : HostFixture
{
    [Fact]
    public async Task Without_a_quorum_the_host_starts_with_the_servers_values_and_is_degraded_until_the_quorum_returns()
    {
        await using EmbeddedEnsemble ensemble = await EmbeddedEnsemble.StartAsync(3, new()
        {
            Configure = static (_, options) => options.Ensemble.ReadOnlyMode = options.Ensemble.LocalSessions = options.Ensemble.UpgradeLocalSessions = true,
        });
        long survivor = (await ensemble.WaitForLeaderAsync()).Id;
        string address = ensemble[survivor].ConnectionString;
        await using (CoordinationClient client = TestClient.Create(address))
            await client.CreateOrSetAsync("/config/Db", "stored");
        long[] others = [.. ensemble.Members.Select(static member => member.Id).Where(id => id != survivor)];
        foreach (long id in others)
            await ensemble.KillAsync(id);
        await ensemble.WaitAsync(static servers => servers.Leader is null);
        await File.WriteAllTextAsync(Fallback, """{"Db":"saved"}""");
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddCoordination(options => (options.ConnectionString, options.AllowReadOnly) = (address, true))
            .AddConfiguration("/config", source => (source.ConnectTimeout, source.FallbackFile, source.ReloadOnChange) = (Hang.Limit, Fallback, false));

        using IHost host = await Task.Run(builder.Build);

        Assert.Equal(("stored", HealthStatus.Degraded, "saved"), (builder.Configuration["Db"], await HealthAsync(host), Saved()["Db"]));
        await ensemble.RestartAsync(others[0]);
        await UntilAsync(() => Saved()["Db"] == "stored", "the values are confirmed and saved");
        Assert.Equal(HealthStatus.Healthy, await HealthAsync(host));
    }
}
