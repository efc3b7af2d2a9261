using Coordination.Client;
using Coordination.Sdk.Slow.Tests;
using Coordination.Server;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes.Tests;

[Collection(nameof(Exclusive))]
public sealed class ParallelHostTests
{
    [Theory]
    [InlineData(42, false)]
    [InlineData(42, true)]
    [InlineData(200, false)]
    public async Task Hosts_that_are_built_at_once_on_pool_threads_all_start(int count, bool hasOwnServer)
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync();
        await using var client = CoordinationClient.Create(server.ConnectionString);
        await client.CreateAsync("/config/a", "1"u8.ToArray(), new() { CreateParents = true });
        ThreadPool.GetMinThreads(out int before, out _);

        string?[] values = await Task.WhenAll(Enumerable.Range(0, count).Select(_ => Task.Factory.StartNew(
            BuildAsync, CancellationToken.None, TaskCreationOptions.PreferFairness, TaskScheduler.Default).Unwrap()));

        Assert.All(values, value => Assert.Equal(hasOwnServer ? null : "1", value));
        ThreadPool.GetMinThreads(out int after, out _);
        Assert.Equal(before, after);

        async Task<string?> BuildAsync()
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = "Testing" });
            builder.Configuration["ConnectionStrings:Coordination"] = server.ConnectionString;
            builder.AddCoordination().AddConfiguration("/config");
            if (hasOwnServer)
                builder.Services.AddEmbeddedCoordinationServer();
            await using var host = (IAsyncDisposable)builder.Build();
            return builder.Configuration["a"];
        }
    }
}
