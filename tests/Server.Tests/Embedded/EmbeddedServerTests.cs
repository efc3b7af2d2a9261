using System.Net;
using Coordination.Protocol;
using Coordination.Server.Embedded;
using Coordination.Server.Hosting;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Embedded;

public sealed class EmbeddedServerTests
{
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public async Task Server_listens_on_a_free_port_and_deletes_its_directory_on_dispose()
    {
        string directory;
        await using (EmbeddedServer server = await StartAsync())
        {
            directory = server.DataDirectory;
            using RawClient client = await RawClient.ConnectAsync(IPEndPoint.Parse(server.ConnectionString));
            Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/a", [])).Header.Error);
            Assert.True(Directory.Exists(directory));
        }

        Assert.False(Directory.Exists(directory));
    }

    [Fact]
    public async Task Expiring_a_session_deletes_its_ephemerals()
    {
        await using EmbeddedServer server = await StartAsync();
        using RawClient toExpire = await RawClient.ConnectAsync(IPEndPoint.Parse(server.ConnectionString));
        using RawClient bystander = await RawClient.ConnectAsync(IPEndPoint.Parse(server.ConnectionString));
        await toExpire.CreateAsync("/e", [], CreateMode.Ephemeral);

        Assert.True(await server.ExpireSessionAsync(toExpire.Session.SessionId, TestContext.Current.CancellationToken));

        Assert.Null(await toExpire.ReadFrameAsync());
        Assert.Null(await bystander.ReadAsync("/e"));
        Assert.False(await server.ExpireSessionAsync(toExpire.Session.SessionId, TestContext.Current.CancellationToken));
        using RawClient back = await RawClient.ConnectAsync(
            IPEndPoint.Parse(server.ConnectionString), 10_000, toExpire.Session.SessionId, toExpire.Session.Password);
        Assert.Equal(0, back.Session.SessionId);
    }

    [Fact]
    public async Task A_silent_session_expires_after_its_timeout_and_a_pinging_one_does_not()
    {
        await using EmbeddedServer server = await StartAsync();
        IPEndPoint endpoint = IPEndPoint.Parse(server.ConnectionString);
        using RawClient silent = await RawClient.ConnectAsync(endpoint, 600);
        using RawClient pinging = await RawClient.ConnectAsync(endpoint, 600);
        _time.Advance(TimeSpan.FromMilliseconds(400));

        // The first ping can be read by a loop iteration that began before the clock advanced.
        await pinging.CallAsync(OpCode.Ping, default(EmptyRecord));
        await pinging.CallAsync(OpCode.Ping, default(EmptyRecord));
        _time.Advance(TimeSpan.FromMilliseconds(400));

        Assert.Empty(await silent.ReadToEndAsync());
        Assert.Equal(ErrorCode.Ok, (await pinging.CreateAsync("/alive", [])).Header.Error);
    }

    [Fact]
    public async Task A_silent_session_expires_on_the_system_clock()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(cancellationToken: TestContext.Current.CancellationToken);
        using RawClient silent = await RawClient.ConnectAsync(IPEndPoint.Parse(server.ConnectionString), 400);

        Assert.Empty(await silent.ReadToEndAsync());
    }

    [Fact]
    public async Task Sessions_and_data_survive_a_kill_and_a_restart_on_the_same_port()
    {
        await using EmbeddedServer server = await StartAsync();
        IPEndPoint endpoint = IPEndPoint.Parse(server.ConnectionString);
        ConnectResponse session;
        using (RawClient client = await RawClient.ConnectAsync(endpoint, 30_000))
        {
            session = client.Session;
            await client.CreateAsync("/e", [5], CreateMode.Ephemeral);
            await server.KillAsync();
            Assert.Null(await client.ReadFrameAsync());
        }

        Assert.True(server.Faulted.IsCompleted);
        await server.RestartAsync(TestContext.Current.CancellationToken);
        Assert.Equal(endpoint, IPEndPoint.Parse(server.ConnectionString));
        using RawClient again = await RawClient.ConnectAsync(endpoint, 30_000, session.SessionId, session.Password);
        Assert.Equal(session.SessionId, again.Session.SessionId);
        Assert.Equal([5], await again.ReadAsync("/e"));
        Assert.False(server.Faulted.IsCompleted);
    }

    [Fact]
    public async Task Generic_host_starts_the_embedded_server_and_shuts_down_if_that_server_is_killed()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddLogging();
        builder.Services.AddEmbeddedCoordinationServer(options => options.TickTime = TimeSpan.FromMilliseconds(100));
        using IHost host = builder.Build();
        ICoordinationEndpoint endpoint = host.Services.GetRequiredService<ICoordinationEndpoint>();
        Assert.Throws<InvalidOperationException>(() => endpoint.ConnectionString);

        await host.StartAsync(TestContext.Current.CancellationToken);
        Assert.True(endpoint.Ready.IsCompletedSuccessfully);
        using (RawClient client = await RawClient.ConnectAsync(IPEndPoint.Parse(endpoint.ConnectionString)))
            Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/a", [])).Header.Error);

        TaskCompletionSource stopping = new(TaskCreationOptions.RunContinuationsAsynchronously);
        host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping.Register(() => stopping.TrySetResult());
        await ((HostedEmbeddedServer)endpoint).Server!.KillAsync();
        await stopping.Task.WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
        await host.StopAsync(TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task AddCoordinationServer_runs_a_standalone_server_in_a_generic_host()
    {
        using TempDirectory directory = new();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddLogging();
        builder.Services.AddCoordinationServer(options =>
        {
            options.DataDirectory = directory.Path;
            options.Port = 0;
        });
        using IHost host = builder.Build();
        await host.StartAsync(TestContext.Current.CancellationToken);
        IPEndPoint endpoint = host.Services.GetRequiredService<HostedCoordinationServer>().Server!.Endpoint;
        using RawClient client = await RawClient.ConnectAsync(endpoint);
        Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/a", [])).Header.Error);
        await host.StopAsync(TestContext.Current.CancellationToken);
        Assert.Null(await client.ReadFrameAsync());
    }

    [Theory]
    [InlineData(false, 0, 0)]
    [InlineData(true, 0, 1)]
    [InlineData(true, 7, 7)]
    public async Task Application_reports_success_only_if_its_server_has_not_failed(bool fails, int ownCode, int expected)
    {
        using TempDirectory directory = new();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddLogging();
        builder.Services.AddCoordinationServer(options => (options.DataDirectory, options.Port) = (directory.Path, 0));
        using IHost host = builder.Build();
        await host.StartAsync(TestContext.Current.CancellationToken);
        Environment.ExitCode = ownCode;
        try
        {
            if (fails)
                await host.Services.GetRequiredService<HostedCoordinationServer>().Server!.KillAsync();
            else
                host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
            await host.WaitForShutdownAsync(TestContext.Current.CancellationToken).WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
            Assert.Equal(expected, Environment.ExitCode);
        }
        finally
        {
            Environment.ExitCode = 0;
        }
    }

    [Fact]
    public async Task Registering_a_server_twice_starts_it_once()
    {
        using TempDirectory directory = new();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddLogging();
        builder.Services.AddCoordinationServer(options => options.DataDirectory = directory.Path);
        builder.Services.AddCoordinationServer(options => options.Port = 0);
        builder.Services.AddEmbeddedCoordinationServer();
        builder.Services.AddEmbeddedCoordinationServer();
        using IHost host = builder.Build();

        await host.StartAsync(TestContext.Current.CancellationToken);

        Assert.Equal(2, host.Services.GetServices<IHostedService>().Count());
        await host.StopAsync(TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task Disposing_the_service_provider_synchronously_stops_its_servers()
    {
        ServiceCollection services = new();
        services.AddLogging();
        services.AddSingleton<IHostApplicationLifetime>(new NoLifetime());
        services.AddEmbeddedCoordinationServer();
        ServiceProvider provider = services.BuildServiceProvider();
        var hosted = (HostedEmbeddedServer)provider.GetRequiredService<ICoordinationEndpoint>();
        await hosted.StartingAsync(TestContext.Current.CancellationToken);
        using RawClient client = await RawClient.ConnectAsync(IPEndPoint.Parse(hosted.ConnectionString));

        provider.Dispose();

        Assert.Null(await client.ReadFrameAsync());
    }

    [Fact]
    public async Task Connection_string_matches_the_listen_address()
    {
        LoopbackPort.RequireIPv6();
        await using EmbeddedServer loopback = await EmbeddedServer.StartAsync(
            new() { Configure = static o => o.ListenAddress = IPAddress.IPv6Loopback }, TestContext.Current.CancellationToken);
        await using EmbeddedServer everywhere = await EmbeddedServer.StartAsync(
            new() { Configure = static o => o.ListenAddress = IPAddress.Any }, TestContext.Current.CancellationToken);

        Assert.Equal($"[::1]:{loopback.Port}", loopback.ConnectionString);
        Assert.Equal($"127.0.0.1:{everywhere.Port}", everywhere.ConnectionString);
        using RawClient client = await RawClient.ConnectAsync(IPEndPoint.Parse(loopback.ConnectionString));
    }

    [Fact]
    public async Task Starting_a_second_server_on_the_same_data_directory_throws_an_IOException_with_the_path()
    {
        using TempDirectory directory = new();
        await using EmbeddedServer first = await EmbeddedServer.StartAsync(
            new() { DataDirectory = directory.Path }, TestContext.Current.CancellationToken);

        IOException refused = await Assert.ThrowsAsync<IOException>(async () =>
            await EmbeddedServer.StartAsync(new() { DataDirectory = directory.Path }, TestContext.Current.CancellationToken));

        Assert.Contains($"'{directory.Path}' is in use", refused.Message, StringComparison.Ordinal);
    }

    private sealed class NoLifetime : IHostApplicationLifetime
    {
        public CancellationToken ApplicationStarted => default;

        public CancellationToken ApplicationStopping => default;

        public CancellationToken ApplicationStopped => default;

        public void StopApplication()
        {
        }
    }

    [Fact]
    public async Task Call_on_a_stopped_server_throws_instead_of_hanging()
    {
        await using EmbeddedServer server = await StartAsync();
        await server.StopAsync(TestContext.Current.CancellationToken);
        Task asking = server.ExpireSessionAsync(1, TestContext.Current.CancellationToken).AsTask();

        await Assert.ThrowsAsync<InvalidOperationException>(() => asking.WaitAsync(Hang.Limit, TestContext.Current.CancellationToken));
        await server.RestartAsync(TestContext.Current.CancellationToken);
        Assert.False(await server.ExpireSessionAsync(1, TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task Concurrent_stop_kill_and_dispose_all_complete()
    {
        for (int round = 0; round < 6; round++)
        {
            EmbeddedServer server = await StartAsync();
            using RawClient client = await RawClient.ConnectAsync(System.Net.IPEndPoint.Parse(server.ConnectionString));
            Task[] ends =
            [
                Task.Run(async () => await server.StopAsync()),
                Task.Run(async () => await server.DisposeAsync()),
                Task.Run(async () => await server.KillAsync()),
                Task.Run(async () => await server.DisposeAsync()),
            ];
            await Task.WhenAll(ends).WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
            Assert.False(Directory.Exists(server.DataDirectory));
        }
    }

    private ValueTask<EmbeddedServer> StartAsync() =>
        EmbeddedServer.StartAsync(new() { TimeProvider = _time }, TestContext.Current.CancellationToken);
}
