using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Recipes.Tests;

public sealed class ProductionSettingsTests
{
    private const string Production = "production.invalid:2281/apps/orders";

    [Theory]
    [InlineData("default", "ConnectionStrings:Coordination", "Coordination:ConnectionString")]
    [InlineData("default", "Coordination:ConnectionString", "ConnectionStrings:Coordination")]
    [InlineData("section", "Coordination:ConnectionString", "ConnectionStrings:Coordination")]
    [InlineData("named", "ConnectionStrings:zk", "Coordination:zk:ConnectionString")]
    [InlineData("named like the section", "ConnectionStrings:Coordination", "Coordination:ConnectionString")]
    public void The_later_source_supplies_the_connection_string(string overload, string earlier, string later)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddConfiguration(
            new ConfigurationBuilder().AddInMemoryCollection([new(earlier, "development")]).AddInMemoryCollection([new(later, Production)]).Build());
        Register(builder, overload);
        using IHost host = builder.Build();

        Assert.Equal(Production, OptionsOf(host).ConnectionString);
    }

    [Theory]
    [InlineData("default")]
    [InlineData("section")]
    [InlineData("string")]
    [InlineData("named like the section")]
    public void Relative_TLS_files_are_found_beside_their_settings_file_or_in_the_content_root(string overload)
    {
        using TempDirectory content = new(), secrets = new();
        Array.ForEach([secrets.Combine("o.pem"), content.Combine("o.pem"), content.Combine("a.pem")], static file => File.WriteAllText(file, ""));
        File.WriteAllText(
            secrets.Combine("settings.json"),
            """{ "Coordination": { "ConnectionString": "zk", "Tls": { "Enabled": true, "CertificateFile": "o.pem", "AuthoritiesFile": "a.pem" } } }""");
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ContentRootPath = content.Path });
        builder.Configuration.AddJsonFile(secrets.Combine("settings.json"));
        Register(builder, overload);
        using IHost host = builder.Build();

        TlsOptions tls = OptionsOf(host).Tls;
        Assert.Equal((secrets.Combine("o.pem"), content.Combine("a.pem")), (tls.CertificateFile, tls.AuthoritiesFile));
    }

    [Theory]
    [InlineData("default")]
    [InlineData("section")]
    [InlineData("string")]
    [InlineData("delegate")]
    [InlineData("named")]
    [InlineData("keyed")]
    public async Task An_embedded_server_works_with_production_settings(string overload)
    {
        HostApplicationBuilder builder = ProductionBuilder();
        builder.Environment.EnvironmentName = overload == "default" ? "Testing" : Environments.Development;
        object? key = Register(builder, overload).UseTestClock()
            .ConfigureTls(static _ => throw new InvalidOperationException("There is no certificate store."))
            .ConfigureAccess(static path => path == "/private" ? [Acl.Creator[0] with { Scheme = "x509", Id = "CN=orders" }] : null)
            .ServiceKey;
        builder.Services.AddEmbeddedCoordinationServer(static server => server.TimeProvider = new FakeTimeProvider());
        using IHost host = builder.Build();
        Assert.Empty(OptionsOf(host, key as string).ConnectionString);
        await host.StartAsync().WaitAsync(Hang.Limit);
        var client = host.Services.GetRequiredKeyedService<ICoordinationClient>(key);

        await using (await client.CreateLock("/private/lock").AcquireAsync())
        {
            await using CoordinationClient test = TestClient.Create(host.Services.GetRequiredService<ICoordinationEndpoint>().ConnectionString);
            Assert.Single((await test.GetChildrenAsync("/private/lock")).Names);
        }

        await client.CreateAsync("/own", "x", new() { Acl = Acl.Creator });
        await host.StopAsync();
    }

    [Fact]
    public void An_embedded_server_that_keeps_its_data_keeps_the_default_ACL_of_its_own_client()
    {
        using TempDirectory data = new();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddCoordination(static options => options.DefaultAccess = DefaultAccess.Creator);
        builder.Services.AddEmbeddedCoordinationServer(server => server.DataDirectory = data.Path);
        using IHost host = builder.Build();

        Assert.Equal(DefaultAccess.Creator, OptionsOf(host).DefaultAccess);
    }

    [Theory]
    [InlineData("default")]
    [InlineData("section")]
    [InlineData("string")]
    [InlineData("delegate")]
    [InlineData("named")]
    [InlineData("keyed")]
    public async Task Hosts_with_production_settings_share_a_running_embedded_server(string overload)
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        foreach (int version in (int[])[0, 1])
        {
            HostApplicationBuilder builder = ProductionBuilder();
            object? key = Register(builder, overload).UseTestClock().ServiceKey;
            builder.Services.UseEmbeddedCoordinationServer(server);
            using IHost host = builder.Build();
            Assert.Empty(OptionsOf(host, key as string).ConnectionString);
            var client = host.Services.GetRequiredKeyedService<ICoordinationClient>(key);

            await client.CreateOrSetAsync("/visits", "x");

            Assert.Equal(version, (await client.TryGetAsync("/visits"))!.Stat.Version);
        }
    }

    [Theory]
    [InlineData(null, Production)]
    [InlineData("another.invalid", "")]
    public void A_second_ensemble_is_kept_only_if_the_embedded_server_is_there_for_a_client_without_an_address(string? first, string second)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = Environments.Development });
        builder.Configuration.AddInMemoryCollection([new("ConnectionStrings:Coordination", first), new("ConnectionStrings:zk", Production)]);
        builder.AddCoordination().Services.AddEmbeddedCoordinationServer();
        builder.AddKeyedCoordinationClient("zk");
        using IHost host = builder.Build();

        Assert.Equal(("", second), (OptionsOf(host).ConnectionString, OptionsOf(host, "zk").ConnectionString));
    }

    [Fact]
    public void Security_set_in_code_is_kept_for_an_embedded_server_that_uses_it()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.AddCoordination().Services
            .Configure<CoordinationOptions>(static options => (options.Tls.Enabled, options.DefaultAccess) = (true, DefaultAccess.Creator))
            .AddEmbeddedCoordinationServer(static server => server.Configure = static options => options.Tls.OnClientPort = true);
        using IHost host = builder.Build();

        Assert.Equal((true, DefaultAccess.Creator), (OptionsOf(host).Tls.Enabled, OptionsOf(host).DefaultAccess));
    }

    [Theory]
    [InlineData("default")]
    [InlineData("named")]
    public async Task A_build_tool_needs_no_connection_string(string overload)
    {
        BuildTool.Simulated.Value = BuildTool.OpenApi;
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        Register(builder, overload).AddServiceRegistration("orders");
        using IHost host = builder.Build();
        await host.StartAsync();

        await Assert.ThrowsAsync<ConnectionUnavailableException>(
            async () => await host.Services.GetRequiredService<ICoordinationClient>().ExistsAsync("/"));
        await host.StopAsync();
    }

    [Fact]
    public async Task A_build_tool_registers_nothing_and_leaves_the_embedded_servers_data_alone()
    {
        BuildTool.Simulated.Value = BuildTool.OpenApi;
        using TempDirectory data = new();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddEmbeddedCoordinationServer(server => server.DataDirectory = data.Path);
        builder.AddCoordination().AddServiceRegistration("orders", static options => (options.Address, options.Port) = ("127.0.0.1", 1));
        using IHost host = builder.Build();
        await host.StartAsync();

        Assert.Null(host.Services.GetRequiredKeyedService<IServiceRegistration>("orders").Instance);
        Assert.Null(await host.Services.GetRequiredService<ICoordinationClient>().ExistsAsync("/services"));
        Assert.Empty(Directory.EnumerateFileSystemEntries(data.Path));
        await host.StopAsync();
    }

    private static HostApplicationBuilder ProductionBuilder()
    {
        (string Key, string Value)[] settings =
        [
            ("ConnectionString", Production), ("DefaultAccess", "Creator"), ("SharedServicesPath", "/apps/:services"),
            ("Tls:Enabled", "true"), ("Tls:CertificateFile", "absent.pem"), ("Sasl:Mechanism", "DigestMd5"), ("Sasl:UserName", "orders"),
            ("Credentials:0:Scheme", "digest"), ("Credentials:1:Scheme", "token"), ("Credentials:1:Data", "x"),
            ("FollowEnsemble", "true"), ("AllowReadOnly", "true"), ("PreferLocalServer", "true"), ("WaitForConnectionAtStart", "true"),
            ("SessionTimeout", "00:05:00"), ("LostSafetyMargin", "00:01:30"),
        ];
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        foreach ((string key, string value) in settings)
            builder.Configuration[$"Coordination:{key}"] = builder.Configuration[$"Coordination:zk:{key}"] = value;
        return builder;
    }

    private static ICoordinationBuilder Register(HostApplicationBuilder builder, string overload) => overload switch
    {
        "section" => builder.Services.AddCoordination(builder.Configuration.GetSection("Coordination")),
        "string" => builder.AddCoordination(builder.Configuration["Coordination:ConnectionString"]!),
        "delegate" => builder.Services.AddCoordination(options => builder.Configuration.Bind("Coordination", options)),
        "named" => builder.AddCoordinationClient("zk"),
        "named like the section" => builder.AddCoordinationClient("coordination"),
        "keyed" => builder.AddKeyedCoordinationClient("zk"),
        _ => builder.AddCoordination(),
    };

    private static CoordinationOptions OptionsOf(IHost host, string? name = null) =>
        host.Services.GetRequiredService<IOptionsMonitor<CoordinationOptions>>().Get(name);
}
