using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes.Tests;

/// <summary>A test never reaches the application's real servers, and a deployed instance never replaces them with its own.</summary>
public sealed class EmbeddedServerRuleTests
{
    private const string Address = "production.invalid:2281/orders";

    private static readonly string[] Registrations = ["default", "section", "named", "keyed", "code", "code over default"];

    [Theory]
    [InlineData("Development")]
    [InlineData("Test")]
    [InlineData("testing")]
    [InlineData("IntegrationTests")]
    [InlineData("E2E-TEST")]
    public void Every_client_uses_the_embedded_server_in_development_and_tests(string environment) => Assert.All(Registrations, registration =>
    {
        HostApplicationBuilder builder = Builder(environment);
        string? name = Register(builder, registration);
        builder.Services.AddEmbeddedCoordinationServer();
        using IHost host = builder.Build();

        Assert.Empty(AddressOf(host.Services, name));
    });

    [Theory]
    [InlineData("Production")]
    [InlineData("Staging")]
    [InlineData("eu-west")]
    [InlineData("Latest")]
    public Task Elsewhere_a_client_with_an_address_fails_the_start(string environment) => Assert.AllAsync(Registrations, async registration =>
    {
        HostApplicationBuilder builder = Builder(environment);
        Register(builder, registration);
        builder.Services.AddEmbeddedCoordinationServer();
        using IHost host = builder.Build();

        string message = (await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync())).Message;

        Assert.All([Address, "AddEmbeddedCoordinationServer", environment], part => Assert.Contains(part, message, StringComparison.Ordinal));
    });

    [Fact]
    public void A_configuration_source_fails_the_build_of_such_a_host()
    {
        HostApplicationBuilder builder = Builder("Production");
        builder.AddCoordination().AddConfiguration("/config").Services.AddEmbeddedCoordinationServer();

        Assert.Contains("AddEmbeddedCoordinationServer", Assert.ThrowsAny<Exception>(builder.Build).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_container_without_an_environment_refuses_an_address_too()
    {
        await using ServiceProvider services =
            new ServiceCollection().AddEmbeddedCoordinationServer().AddCoordination(Address).Services.BuildServiceProvider();

        var refusal = Assert.Throws<OptionsValidationException>(services.GetRequiredService<ICoordinationClient>);

        Assert.Contains("UseEmbeddedCoordinationServer", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_test_whose_application_has_its_address_in_code_writes_to_the_embedded_server()
    {
        await using EmbeddedServer real = await FrozenTime.StartServerAsync(), shared = await FrozenTime.StartServerAsync();
        await using CoordinationClient ofReal = TestClient.Create(real.ConnectionString), ofShared = TestClient.Create(shared.ConnectionString);
        HostApplicationBuilder builder = Builder("Production");
        builder.AddCoordination(real.ConnectionString).UseTestClock().Services.UseEmbeddedCoordinationServer(shared);
        using IHost host = builder.Build();

        await host.Services.GetRequiredService<ICoordinationClient>().CreateAsync("/counter");

        Assert.Null(await ofReal.ExistsAsync("/counter"));
        Assert.NotNull(await ofShared.ExistsAsync("/counter"));
    }

    [Theory]
    [InlineData("Production")]
    [InlineData("Development")]
    public void A_client_keeps_its_address_beside_one_without_except_the_default_client_in_development(string environment) => Assert.All(Registrations, registration =>
    {
        HostApplicationBuilder builder = Builder(environment);
        string? name = Register(builder, registration);
        builder.Services.AddEmbeddedCoordinationServer().AddKeyedCoordination("local");
        using IHost host = builder.Build();

        string expected = (environment, registration) is ("Development", "default") ? "" : Address;
        Assert.Equal((expected, ""), (AddressOf(host.Services, name), AddressOf(host.Services, "local")));
    });

    [Fact]
    public void A_build_tool_uses_the_embedded_server_in_every_environment()
    {
        BuildTool.Simulated.Value = BuildTool.OpenApi;
        HostApplicationBuilder builder = Builder("Production");
        builder.AddCoordination().Services.AddEmbeddedCoordinationServer();
        using IHost host = builder.Build();

        Assert.Empty(AddressOf(host.Services, name: null));
    }

    private static HostApplicationBuilder Builder(string environment)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = environment });
        builder.Configuration["Coordination:ConnectionString"] = builder.Configuration["ConnectionStrings:zk"] = Address;
        return builder;
    }

    private static string? Register(HostApplicationBuilder builder, string registration)
    {
        if (registration.StartsWith("code", StringComparison.Ordinal))
            builder.Configuration["Coordination:ConnectionString"] = builder.Configuration["ConnectionStrings:zk"] = null;
        ICoordinationBuilder client = registration switch
        {
            "section" => builder.Services.AddCoordination(builder.Configuration.GetSection("Coordination")),
            "named" => builder.AddCoordinationClient("zk"),
            "keyed" => builder.AddKeyedCoordinationClient("zk"),
            "code" => builder.AddCoordination(Address),
            "code over default" => builder.AddCoordination().Services.AddCoordination(Address),
            _ => builder.AddCoordination(),
        };
        return client.ServiceKey as string;
    }

    private static string AddressOf(IServiceProvider services, string? name) =>
        services.GetRequiredService<IOptionsMonitor<CoordinationOptions>>().Get(name).ConnectionString;

    /// <summary>These tests run alone, because they set variables of the process.</summary>
    [Collection(nameof(ProcessWideTracing))]
    public sealed class WithVariable : IDisposable
    {
        private const string Web = "ASPNETCORE_ENVIRONMENT";
        private const string Generic = "DOTNET_ENVIRONMENT";
        private const string MixedCase = "ASPNETCORE_Environment";
        private const string LowerCase = "dotnet_environment";

        private readonly Dictionary<string, string?> _earlier = new[] { Web, Generic, MixedCase, LowerCase }.ToDictionary(
            static name => name, static name => Environment.GetEnvironmentVariable(name), StringComparer.Ordinal);

        public void Dispose()
        {
            foreach ((string name, string? value) in _earlier)
                Environment.SetEnvironmentVariable(name, value);
        }

        [Theory]
        [InlineData(Web, "Test")]
        [InlineData(Generic, "UserAcceptanceTest")]
        [InlineData(MixedCase, "Test")]
        [InlineData(LowerCase, "Test")]
        public Task A_test_name_from_a_variable_fails_the_start(string variable, string environment)
        {
            Environment.SetEnvironmentVariable(variable, environment);
            return Assert.AllAsync(Registrations, async registration =>
            {
                HostApplicationBuilder builder = Builder(environment);
                Register(builder, registration);
                builder.Services.AddEmbeddedCoordinationServer();
                using IHost host = builder.Build();

                string message = (await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync())).Message;

                Assert.All(
                    [variable, $"'{environment}'", "UseEmbeddedCoordinationServer"],
                    part => Assert.Contains(part, message, StringComparison.Ordinal));
            });
        }

        [Theory]
        [InlineData("Development", "Development")]
        [InlineData("Test", "Development")]
        [InlineData("Test", "Testing")]
        [InlineData("Production", "Test")]
        public void Development_and_a_name_from_code_use_the_embedded_server(string variable, string environment)
        {
            Environment.SetEnvironmentVariable(Web, variable);
            Assert.All(Registrations, registration =>
            {
                HostApplicationBuilder builder = Builder(environment);
                string? name = Register(builder, registration);
                builder.Services.AddEmbeddedCoordinationServer();
                using IHost host = builder.Build();

                Assert.Empty(AddressOf(host.Services, name));
            });
        }

        [Theory]
        [InlineData(false)]
        [InlineData(true)]
        public async Task A_host_without_an_address_or_with_the_tests_own_server_starts(bool hasOwnServer)
        {
            Environment.SetEnvironmentVariable(Web, "Test");
            await using EmbeddedServer server = await FrozenTime.StartServerAsync();
            HostApplicationBuilder builder =
                hasOwnServer ? Builder("Test") : Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = "Test" });
            builder.AddCoordination().UseTestClock().Services.AddEmbeddedCoordinationServer();
            if (hasOwnServer)
                builder.Services.UseEmbeddedCoordinationServer(server);
            using IHost host = builder.Build();

            await host.StartAsync();

            Assert.Empty(AddressOf(host.Services, name: null));
            await host.StopAsync();
        }

        [Fact]
        public void Beside_a_client_without_an_address_the_default_client_does_not_fall_back_to_its_servers()
        {
            Environment.SetEnvironmentVariable(Web, "Test");
            Assert.All(Registrations, registration =>
            {
                HostApplicationBuilder builder = Builder("Test");
                string? name = Register(builder, registration);
                builder.Services.AddEmbeddedCoordinationServer().AddKeyedCoordination("local");
                using IHost host = builder.Build();

                Assert.Empty(AddressOf(host.Services, "local"));
                if (registration == "default")
                    Assert.Throws<OptionsValidationException>(() => AddressOf(host.Services, name));
                else
                    Assert.Equal(Address, AddressOf(host.Services, name));
            });
        }
    }
}
