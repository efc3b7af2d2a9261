using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Coordination.Integrations.Tests;

/// <summary>
/// Under a test name from a variable, only the test server lets an embedded server replace a connection string. These tests run alone,
/// because they set variables of the process.
/// </summary>
[Collection(nameof(TestEnvironmentTests))]
[CollectionDefinition(nameof(TestEnvironmentTests), DisableParallelization = true)]
public sealed class TestEnvironmentTests : IDisposable
{
    private const string Name = "ASPNETCORE_ENVIRONMENT";
    private const string ContentRoot = "ASPNETCORE_TEST_CONTENTROOT_COORDINATION_INTEGRATIONS_TESTS";

    private readonly string? _earlier = Environment.GetEnvironmentVariable(Name);

    public TestEnvironmentTests()
    {
        Environment.SetEnvironmentVariable(Name, "Testing");
        Environment.SetEnvironmentVariable(ContentRoot, AppContext.BaseDirectory);
    }

    public void Dispose()
    {
        Environment.SetEnvironmentVariable(Name, _earlier);
        Environment.SetEnvironmentVariable(ContentRoot, null);
    }

    [Fact]
    public async Task A_factory_with_a_host_builder_uses_the_embedded_server()
    {
        await using var factory = new Factory();

        Assert.Empty(AddressOf(factory.Services));
    }

    [Fact]
    public async Task A_host_with_the_test_server_uses_the_embedded_server()
    {
        using IHost host = await Builder(static web => web.UseKestrel().UseTestServer()).StartAsync();

        Assert.Empty(AddressOf(host.Services));
        await host.StopAsync();
    }

    [Fact]
    public async Task A_host_that_serves_with_Kestrel_fails_its_start()
    {
        using IHost host = Builder(static web => web.UseTestServer().UseKestrel()).Build();

        var refusal = await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync());

        Assert.Contains(Name, refusal.Message, StringComparison.Ordinal);
    }

    private static string AddressOf(IServiceProvider services) => services.GetRequiredService<IOptions<CoordinationOptions>>().Value.ConnectionString;

    private static IHostBuilder Builder(Action<IWebHostBuilder> server) => new HostBuilder().ConfigureWebHost(web => server(web
        .UseEnvironment("Testing")
        .UseUrls("http://127.0.0.1:0")
        .ConfigureServices(static services => services.AddCoordination("127.0.0.1:1").UseTestClock().Services.AddEmbeddedCoordinationServer())
        .Configure(static _ => { })));

    private sealed class Factory : WebApplicationFactory<TestEnvironmentTests>
    {
        protected override IHostBuilder CreateHostBuilder() => Builder(static web => web.UseKestrel());
    }
}
