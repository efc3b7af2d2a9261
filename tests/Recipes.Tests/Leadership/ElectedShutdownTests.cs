using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Worker = Coordination.Recipes.Tests.HandoverTests.Worker;

namespace Coordination.Recipes.Tests;

public sealed class ElectedShutdownTests
{
    [Fact]
    public async Task Grace_periods_begin_together_and_a_service_without_one_leads_until_the_host_stops_it()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddFakeLogging();
        builder.AddCoordination(server.ConnectionString).UseTestClock()
            .AddElectedService<Worker>("/plain")
            .AddElectedService<Worker>("/first", static options => options.GracePeriod = Hang.Limit)
            .AddElectedService<Worker>("/second", static options => options.GracePeriod = Hang.Limit);
        using IHost host = builder.Build();
        await host.StartAsync();
        (LeaderTerm plain, CancellationToken plainStopping) = await WorkerAt("/plain").NextTermAsync();
        (LeaderTerm first, CancellationToken firstStopping) = await WorkerAt("/first").NextTermAsync();
        (LeaderTerm second, CancellationToken secondStopping) = await WorkerAt("/second").NextTermAsync();

        host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();

        await RecipeFixture.UntilCancelledAsync(first.EndRequestedToken);
        await RecipeFixture.UntilCancelledAsync(second.EndRequestedToken);
        Assert.True(await first.ConfirmAsync() && await second.ConfirmAsync());
        Assert.False(firstStopping.IsCancellationRequested || secondStopping.IsCancellationRequested);
        WorkerAt("/first").Finish();
        WorkerAt("/second").Finish();
        await RecipeFixture.UntilChildrenAsync(host.Services.GetRequiredService<ICoordinationClient>(), "/first", 0);
        Assert.False(plain.EndRequestedToken.IsCancellationRequested);

        await host.StopAsync();

        Assert.True(plainStopping.IsCancellationRequested);
        Assert.Empty(host.Services.GetFakeLogCollector().Problems());

        Worker WorkerAt(string path) => host.Services.GetRequiredKeyedService<Worker>(path);
    }
}
