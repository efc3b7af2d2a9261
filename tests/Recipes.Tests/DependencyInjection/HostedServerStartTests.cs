using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>The host's own server is the only one, so its client needs it as it needs a member that completes a quorum.</summary>
public sealed class HostedServerStartTests : IDisposable
{
    private static readonly TimeSpan Brief = TimeSpan.FromMilliseconds(100);

    private readonly TempDirectory _directory = new();
    private readonly FakeLogCollector _log = new();

    // The client's address must be known before the server starts.
    private readonly int _port = LoopbackPort.Free();

    public HostedServerStartTests() => File.WriteAllLines(ZooCfg, Settings);

    private string ZooCfg => _directory.Combine("zoo.cfg");

    private string Data => _directory.Combine("data").Replace('\\', '/');

    private string[] Settings => [$"dataDir={Data}", $"clientPort={_port}", "clientPortAddress=127.0.0.1", "preAllocSize=64", "fsync.warningthresholdms=60000"];

    private IConfiguration Section => new ConfigurationBuilder().AddCommandLine(Settings).Build();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_lock_before_the_hosts_start_is_served_by_its_own_server(bool fromFile)
    {
        HostApplicationBuilder builder = NewBuilder();
        builder.AddCoordination();
        _ = fromFile ? builder.Services.AddCoordinationServerFromFile(ZooCfg) : builder.Services.AddCoordinationServer(Section, startEarly: true);
        using IHost host = builder.Build();

        await host.Services.GetRequiredService<IDistributedLockProvider>().RunAsync("migration", static _ => Task.CompletedTask);
        await host.StartAsync();

        Assert.Single(_log.GetSnapshot(), static record => record is { Category: "Coordination.Server", Id.Id: 100 });
        Assert.Empty(_log.Problems());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Configuration_loads_from_the_hosts_own_server(bool immediately)
    {
        using (IHost first = BuildWithServer())
            await ClientOf(first).CreateOrSetAsync("/config/Vat", "19");
        HostApplicationBuilder builder = NewBuilder();
        string? seenByLogging = null;
        builder.Services.Configure<LoggerFactoryOptions>(_ => seenByLogging ??= builder.Configuration["Vat"] ?? "nothing");
        builder.Services.AddCoordinationServerFromFile(ZooCfg);
        builder.AddCoordination().AddConfiguration("/config", source => (source.LoadImmediately, source.ConnectTimeout) = (immediately, Hang.Limit));

        using IHost host = builder.Build();
        await host.StartAsync();

        Assert.Equal("19", seenByLogging);
        Assert.Empty(_log.Problems());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task WaitForConnectionAtStart_waits_after_the_start_of_a_server_that_is_registered_later(bool concurrently)
    {
        HostApplicationBuilder builder = NewBuilder();
        builder.Configuration["Coordination:WaitForConnectionAtStart"] = "true";
        builder.AddCoordination();
        builder.Services.AddCoordinationServer(Section).Configure<HostOptions>(options => options.ServicesStartConcurrently = concurrently);
        using IHost host = builder.Build();

        await host.StartAsync();

        Assert.Equal(SessionState.Connected, host.Services.GetRequiredService<CoordinationClient>().State);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_load_that_precedes_the_servers_start_names_the_option(bool immediately)
    {
        HostApplicationBuilder builder = NewBuilder();
        builder.Services.AddCoordinationServer(Section);
        builder.AddCoordination().AddConfiguration("/config", source => (source.LoadImmediately, source.ConnectTimeout) = (immediately, Brief));

        Assert.Contains("startEarly: true", Assert.Throws<InvalidOperationException>(builder.Build).Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(Data));
    }

    [Theory]
    [InlineData(null, true)]
    [InlineData(false, false)]
    public async Task A_later_call_changes_when_the_server_starts_only_if_it_says_so(bool? startEarly, bool isEarly)
    {
        HostApplicationBuilder builder = NewBuilder();
        builder.Services.AddCoordinationServer(Section, startEarly: true).AddCoordinationServer(static _ => { }, startEarly).AddCoordination();
        using IHost host = builder.Build();

        bool awaitsHost = ClientOf(host).ConnectionProblem?.Contains("startEarly: true", StringComparison.Ordinal) == true;
        await host.StartAsync();

        Assert.Equal(isEarly, !awaitsHost);
    }

    [Fact]
    public async Task The_option_is_named_only_until_the_server_starts_and_its_settings_are_not_read_before()
    {
        HostApplicationBuilder builder = NewBuilder();
        bool wereRead = false;
        builder.Services.AddCoordinationServer(Section).AddCoordinationServer(_ => wereRead = true).AddCoordination();
        using IHost host = builder.Build();
        Assert.Contains("startEarly: true", ClientOf(host).ConnectionProblem, StringComparison.Ordinal);
        Assert.False(wereRead);

        await host.StartAsync();

        Assert.DoesNotContain("own server", ClientOf(host).ConnectionProblem, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_host_that_is_disposed_without_starting_closes_its_session_and_releases_the_data()
    {
        using (IHost first = BuildWithServer())
            await ClientOf(first).CreateAsync("/session", default, new() { Kind = CreateKind.Ephemeral });

        using IHost second = BuildWithServer();
        await second.StartAsync();

        Assert.Null(await ClientOf(second).ExistsAsync("/session"));
    }

    [Fact]
    public async Task A_second_process_can_use_its_client_beside_a_live_instance_but_cannot_start()
    {
        using IHost live = BuildWithServer();
        await live.StartAsync();
        using IHost migration = BuildWithServer();
        Assert.Contains("own server failed to start", ClientOf(migration).ConnectionProblem, StringComparison.Ordinal);

        Assert.NotNull(await ClientOf(migration).ExistsAsync("/zookeeper"));

        Exception error = await Assert.ThrowsAnyAsync<Exception>(() => migration.StartAsync());
        string warning = Assert.Single(_log.Problems(), static line => line.Contains("own server", StringComparison.Ordinal));
        Assert.Contains(error.Message, warning, StringComparison.Ordinal);
    }

    [Fact]
    public void A_build_tool_does_not_start_the_server()
    {
        BuildTool.Simulated.Value = BuildTool.EntityFramework;
        using IHost host = BuildWithServer();

        Assert.DoesNotContain("own server", ClientOf(host).ConnectionProblem, StringComparison.Ordinal);
        Assert.False(Directory.Exists(Data));
    }

    [Fact]
    public async Task A_server_that_is_registered_after_an_immediate_load_is_reported_while_other_servers_hide_the_mistake()
    {
        await using EmbeddedServer other = await EmbeddedServer.StartAsync();
        HostApplicationBuilder builder = NewBuilder();
        builder.Configuration["ConnectionStrings:Coordination"] = other.ConnectionString;
        builder.AddCoordination().AddConfiguration("/config", static source => (source.LoadImmediately, source.ConnectTimeout) = (true, Hang.Limit));
        builder.Services.AddCoordinationServerFromFile(ZooCfg);

        using IHost host = builder.Build();

        Assert.Contains(_log.Problems(), static line => line.Contains("Register the server first", StringComparison.Ordinal));
    }

    private static ICoordinationClient ClientOf(IHost host) => host.Services.GetRequiredService<ICoordinationClient>();

    private IHost BuildWithServer()
    {
        HostApplicationBuilder builder = NewBuilder();
        builder.Services.AddCoordinationServerFromFile(ZooCfg).AddCoordination();
        return builder.Build();
    }

    private HostApplicationBuilder NewBuilder()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration["ConnectionStrings:Coordination"] = $"127.0.0.1:{_port}";
        builder.Logging.AddProvider(new FakeLoggerProvider(_log));
        return builder;
    }
}
