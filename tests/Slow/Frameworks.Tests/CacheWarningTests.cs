using Coordination.Server;
using ZiggyCreatures.Caching.Fusion;

namespace Coordination.Frameworks.Tests;

/// <summary>This project lacks Coordination.Caching.Hybrid11, and the .NET 11 runtime brings HybridCache 11.</summary>
public sealed class CacheWarningTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Startup_warns_only_about_FusionCache_as_the_HybridCache_and_a_missing_package_for_version_11(bool wrapsFusionCache)
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        IFusionCacheBuilder fusion = builder.Services.AddFakeLogging().AddFusionCache();
        if (wrapsFusionCache)
            fusion.AsHybridCache();
        builder.Services.AddCoordination(server.ConnectionString).AddCacheInvalidation("/cache");
        using IHost host = builder.Build();

        await host.StartAsync();

        int[] events = [.. host.Services.GetFakeLogCollector().GetSnapshot().Select(static record => record.Id.Id)];
        Assert.Equal((Environment.Version.Major >= 11, wrapsFusionCache), (events.Contains(7003), events.Contains(7004)));
        await host.StopAsync();
    }
}
