using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Testing;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using TempDirectory = Coordination.Testing.TempDirectory;

namespace Coordination.Aspire.Tests;

/// <summary>Tests the resource that <c>AddCoordination</c> adds to a real AppHost.</summary>
public sealed class HostingTests
{
    [Fact]
    public async Task Server_keeps_its_data_across_a_restart_and_deletes_its_temporary_directory_on_exit()
    {
        string abandoned = OwnedDirectory();
        string inUse = OwnedDirectory();
        await using FileStream owner = File.Open(Path.Combine(inUse, "owner"), FileMode.Open, FileAccess.ReadWrite, FileShare.None);
        IDistributedApplicationBuilder builder = CreateBuilder();
        string directory = "";
        CoordinationResource zk = builder.AddCoordination("zk").WithServerOptions(options => directory = options.DataDirectory!).Resource;
        IPEndPoint address;
        await using (DistributedApplication app = await StartAsync(builder, "zk"))
        {
            address = IPEndPoint.Parse((await app.GetConnectionStringAsync("zk", Cancellation))!);
            await using CoordinationClient client = NewClient(address.ToString());
            await client.CreateAsync("/kept");

            Assert.True((await app.ResourceCommands.ExecuteCommandAsync(zk, KnownResourceCommands.StopCommand, Cancellation)).Success);
            Assert.Equal(KnownResourceStates.Exited, StateOf(app, "zk"));
            Assert.True((await app.ResourceCommands.ExecuteCommandAsync(zk, KnownResourceCommands.StartCommand, Cancellation)).Success);
            await HealthyAsync(app, "zk");

            Assert.NotNull(await client.TryGetAsync("/kept"));
            Assert.Equal(IPAddress.Loopback, address.Address);
            Assert.Contains($"{address.Port}", await LogAsync(app, zk), StringComparison.Ordinal);
            Assert.True(Directory.Exists(directory));
        }

        Assert.False(Directory.Exists(Path.GetDirectoryName(directory)));
        Assert.False(Directory.Exists(abandoned));
        Assert.True(Directory.Exists(inUse));
    }

    [Fact]
    public async Task The_resource_dashboard_requires_a_token_and_stays_up_while_the_server_is_stopped()
    {
        IDistributedApplicationBuilder builder = CreateBuilder();
        CoordinationResource zk = builder.AddCoordination("zk").Resource;
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        Task ShowsAsync(string text) => Eventually.HoldsAsync(
            async () => (await http.GetStringAsync("api/znode", Cancellation)).Contains(text, StringComparison.Ordinal), Hang.Limit, () => text, Cancellation);

        await using DistributedApplication app = await StartAsync(builder, "zk");
        var link = new Uri(Assert.Single((await HealthyAsync(app, "zk")).Snapshot.Urls, static url => url.Name == "dashboard").Url);
        http.BaseAddress = link;
        await using (CoordinationClient client = NewClient((await app.GetConnectionStringAsync("zk", Cancellation))!))
            await client.CreateAsync("/greeting");

        using HttpResponseMessage anonymous = await http.GetAsync("api/znode", Cancellation);
        Assert.Equal(("127.0.0.1", HttpStatusCode.Unauthorized), (link.Host, anonymous.StatusCode));
        http.DefaultRequestHeaders.Add("X-Coordination-Token", link.Fragment["#token=".Length..]);
        await ShowsAsync("greeting");
        await ShowsAsync("\"canWrite\":true");
        await app.ResourceCommands.ExecuteCommandAsync(zk, KnownResourceCommands.StopCommand, Cancellation);
        await ShowsAsync("\"connected\":false");
        await app.ResourceCommands.ExecuteCommandAsync(zk, KnownResourceCommands.StartCommand, Cancellation);
        await ShowsAsync("\"connected\":true");
        Assert.Contains((await HealthyAsync(app, "zk")).Snapshot.Urls, url => url.Url == link.OriginalString);
    }

    [Fact]
    public async Task Data_directory_keeps_znodes_but_not_the_sessions_of_the_previous_run()
    {
        using TempDirectory data = new();
        await using (EmbeddedServer previous = await EmbeddedServer.StartAsync(new() { DataDirectory = data.Path }, Cancellation))
        {
            await using CoordinationClient old = NewClient(previous.ConnectionString);
            await old.CreateAsync("/kept");
            await old.CreateAsync("/registration", options: new() { Kind = CreateKind.Ephemeral });
            await previous.StopAsync(Cancellation);
        }

        IDistributedApplicationBuilder builder = CreateBuilder();
        builder.AddCoordination("zk").WithDataDirectory(Path.GetRelativePath(builder.AppHostDirectory, data.Path));
        await using (DistributedApplication app = await StartAsync(builder, "zk"))
        {
            await using CoordinationClient client = NewClient((await app.GetConnectionStringAsync("zk", Cancellation))!);

            Assert.NotNull(await client.TryGetAsync("/kept"));
            Assert.Null(await client.TryGetAsync("/registration"));
        }

        Assert.NotEmpty(Directory.GetFileSystemEntries(data.Path));
    }

    [Fact]
    public async Task A_port_conflict_fails_only_the_affected_resource_which_can_start_once_the_port_is_free()
    {
        using TcpListener other = new(IPAddress.Loopback, LoopbackPort.Free());
        other.Start();
        int port = ((IPEndPoint)other.LocalEndpoint).Port;
        IDistributedApplicationBuilder builder = CreateBuilder();
        CoordinationResource blocked = builder.AddCoordination("blocked", port).Resource;
        builder.AddCoordination("zk");
        await using DistributedApplication app = await StartAsync(builder, "zk");

        await app.ResourceNotifications.WaitForResourceAsync("blocked", KnownResourceStates.FailedToStart, Cancellation)
            .WaitAsync(Hang.Limit, Cancellation);
        Assert.Contains($"{port}", await LogAsync(app, blocked), StringComparison.Ordinal);
        await Assert.ThrowsAsync<DistributedApplicationException>(async () => await app.GetConnectionStringAsync("blocked", Cancellation));

        other.Stop();
        await app.ResourceCommands.ExecuteCommandAsync(blocked, KnownResourceCommands.StartCommand, Cancellation);
        await HealthyAsync(app, "blocked");
        Assert.Equal($"127.0.0.1:{port}", await app.GetConnectionStringAsync("blocked", Cancellation));
    }

    [Fact]
    public async Task Publishing_starts_no_server_and_declares_a_connection_string_parameter()
    {
        using TempDirectory output = new();
        IDistributedApplicationBuilder builder = CreateBuilder("--publisher", "manifest", "--output-path", output.Combine("manifest.json"));
        IResourceBuilder<CoordinationResource> zk = builder.AddCoordination("zk").WithDataDirectory(output.Combine("data"));
        builder.AddProject<Projects.Orders>("orders").WithReference(zk).WaitFor(zk);

        await using (DistributedApplication app = builder.Build())
            await app.RunAsync(Cancellation).WaitAsync(Hang.Limit, Cancellation);

        using var manifest = JsonDocument.Parse(await File.ReadAllTextAsync(output.Combine("manifest.json"), Cancellation));
        JsonElement resources = manifest.RootElement.GetProperty("resources");
        Assert.Equal("parameter.v0", resources.GetProperty("zk-servers").GetProperty("type").GetString());
        Assert.Equal("{zk-servers.value}", resources.GetProperty("zk").GetProperty("connectionString").GetString());
        Assert.Equal("{zk.connectionString}", resources.GetProperty("orders").GetProperty("env").GetProperty("ConnectionStrings__zk").GetString());
        Assert.False(Directory.Exists(output.Combine("data")));
    }

    private static IDistributedApplicationBuilder CreateBuilder(params string[] arguments)
    {
        // Aspire finds its orchestrator through metadata in the sample's assembly.
        IDistributedApplicationBuilder builder = DistributedApplication.CreateBuilder(new DistributedApplicationOptions
        {
            Args = [.. arguments, "--DcpPublisher:WaitForResourceCleanup=true"],
            AssemblyName = typeof(Projects.AppHost).Assembly.FullName,
            DisableDashboard = true,
        });
        builder.Services.AddLogging(static logging => logging.ClearProviders());
        return builder;
    }

    private static async Task<DistributedApplication> StartAsync(IDistributedApplicationBuilder builder, string resource)
    {
        DistributedApplication app = builder.Build();
        try
        {
            await app.StartAsync(Cancellation).WaitAsync(Hang.Limit, Cancellation);
            await HealthyAsync(app, resource);
            return app;
        }
        catch
        {
            await app.DisposeAsync();
            throw;
        }
    }

    private static Task<ResourceEvent> HealthyAsync(DistributedApplication app, string resource) =>
        app.ResourceNotifications.WaitForResourceHealthyAsync(resource, Cancellation).WaitAsync(Hang.Limit, Cancellation);

    private static string? StateOf(DistributedApplication app, string resource) =>
        app.ResourceNotifications.TryGetCurrentState(resource, out ResourceEvent? current) ? current.Snapshot.State?.Text : null;

    private static async Task<string> LogAsync(DistributedApplication app, IResource resource)
    {
        List<string> lines = [];
        await foreach (IReadOnlyList<LogLine> batch in app.Services.GetRequiredService<ResourceLoggerService>().GetAllAsync(resource))
            lines.AddRange(batch.Select(static line => line.Content));
        return string.Join('\n', lines);
    }

    private static CoordinationClient NewClient(string servers) =>
        new(new CoordinationOptions { ConnectionString = servers, SessionTimeout = TimeSpan.FromMinutes(1), OperationTimeout = Hang.Limit });

    /// <summary>Creates the temporary directory of an AppHost that started an hour ago.</summary>
    private static string OwnedDirectory()
    {
        string directory = Directory.CreateTempSubdirectory("coordination-aspire-").FullName;
        string owner = Path.Combine(directory, "owner");
        File.WriteAllBytes(owner, []);
        File.SetLastWriteTimeUtc(owner, DateTime.UtcNow.AddHours(-1));
        return directory;
    }
}
