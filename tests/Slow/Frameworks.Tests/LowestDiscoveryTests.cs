using Coordination.Client;
using Coordination.Server;

namespace Coordination.Frameworks.Tests;

/// <summary>This project gets Microsoft.Extensions.ServiceDiscovery only through our package, and so in the lowest version that it accepts.</summary>
public sealed class LowestDiscoveryTests
{
    private const int Services = 100;
    private const int Callers = 4;
    private const int Changes = 5_000;

    [Fact]
    public async Task HttpClient_keeps_following_services_that_change_during_calls()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new(), Cancellation);
        ServiceCollection services = new();
        services.AddCoordination(server.ConnectionString).AddServiceDiscovery(static options => options.InitialLookupTimeout = Hang.Limit);
        services.AddHttpClient("").AddServiceDiscovery().ConfigurePrimaryHttpMessageHandler(static () => new PortEcho()).RemoveAllLoggers();
        await using ServiceProvider provider = services.BuildServiceProvider();
        ICoordinationClient client = provider.GetRequiredService<ICoordinationClient>();
        using HttpClient http = provider.GetRequiredService<IHttpClientFactory>().CreateClient();

        for (int port = 1000; port < 1000 + Changes; port++)
        {
            (string service, string expected) = ($"service{port % Services}", $"{port}");

            // The deadlock needs callers that compete for the resolver's lock while it is notified, so each has its own thread.
            Task[] callers = [.. Enumerable.Range(0, Callers).Select(_ => Task.Factory.StartNew(
                () => CallUntilAsync(service, expected), Cancellation, TaskCreationOptions.LongRunning, TaskScheduler.Default).Unwrap())];
            await client.CreateOrSetAsync($"/services/{service}/one", $$"""{"address":"127.0.0.1","port":{{port}}}""", Cancellation);

            Exception? error = await Record.ExceptionAsync(() => Task.WhenAll(callers).WaitAsync(Hang.Limit, Cancellation));
            Assert.True(error is null, $"The callers never reached port {port}. {error}");
        }

        async Task CallUntilAsync(string service, string expected)
        {
            while (await http.GetStringAsync(new Uri($"http://{service}"), Cancellation) != expected)
                Thread.Yield();
        }
    }

    private sealed class PortEcho : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult(new HttpResponseMessage { Content = new StringContent($"{request.RequestUri!.Port}") });
    }
}
