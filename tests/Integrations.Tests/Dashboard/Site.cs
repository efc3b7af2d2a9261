using System.Net;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Dashboard.Tests;

/// <summary>
/// A test web application that hosts the dashboard on a loopback port, with an embedded server and a second client that writes test data.
/// </summary>
internal sealed class Site : IAsyncDisposable
{
    /// <summary>The name of a policy that every request satisfies.</summary>
    public const string Everyone = "everyone";

    public const string Token = "0123456789+/abc=";

    private readonly EmbeddedServer? _server;

    private Site(WebApplication app, EmbeddedServer? server, string connectionString, TimeProvider clock)
    {
        (App, _server) = (app, server);
        Client = TestClient.Create(connectionString, UseLongTimeouts, clock);
        Http = new(new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false }) { BaseAddress = new($"{app.Urls.Single()}/coordination/") };
    }

    public WebApplication App { get; }

    public EmbeddedServer Server => _server!;

    public CoordinationClient Client { get; }

    public HttpClient Http { get; }

    public IEnumerable<string> Log => App.Services.GetFakeLogCollector().GetSnapshot().Select(static record => record.Message);

    public static Task<Site> WritableAsync(Action<CoordinationDashboardOptions>? configure = null) => StartAsync(options =>
    {
        options.WritePolicy = Everyone;
        configure?.Invoke(options);
    });

    /// <summary>Uses a server whose clock is stopped. The dashboard's status probes then never time out, however busy the machine is.</summary>
    public static Task<Site> WithStoppedClockAsync(string connectionString, Action<IServiceCollection, string>? services = null) =>
        StartAsync(services: services, connectionString: connectionString, clock: new ObservedTimeProvider());

    /// <param name="configure">Sets the dashboard's options.</param>
    /// <param name="map">Replaces the default call of <c>MapCoordinationDashboard</c>.</param>
    /// <param name="services">Adds services. It receives the connection string.</param>
    /// <param name="connectionString">The servers to use instead of an embedded one.</param>
    /// <param name="environment">The name of the hosting environment.</param>
    /// <param name="clock">Drives the clients' timeouts.</param>
    public static async Task<Site> StartAsync(
        Action<CoordinationDashboardOptions>? configure = null,
        Action<WebApplication>? map = null,
        Action<IServiceCollection, string>? services = null,
        string? connectionString = null,
        string environment = "Development",
        TimeProvider? clock = null)
    {
        EmbeddedServer? server = connectionString is null
            ? await EmbeddedServer.StartAsync(new()
            {
                // Port 0 is unsafe here: while a test has stopped the server, the OS could assign its port to another test.
                Port = LoopbackPort.Free(),
                TimeProvider = new FakeTimeProvider(DateTimeOffset.UtcNow),
                Configure = static options => options.FourLetterWords = new HashSet<string> { "srvr", "mntr" },
            })
            : null;
        string servers = connectionString ?? server!.ConnectionString;
        clock ??= ClockFor(server);
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new() { EnvironmentName = environment });
        builder.Logging.AddFakeLogging(static options => options.FilteredCategories.Add("Coordination.Dashboard"));
        builder.WebHost.UseKestrelCore().ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        builder.Services.AddRoutingCore().AddCoordination(options =>
        {
            options.ConnectionString = servers;
            UseLongTimeouts(options);
        }).UseTestClock(clock);
        if (configure is not null)
            builder.Services.AddAuthorizationBuilder().AddPolicy(Everyone, static policy => policy.RequireAssertion(static _ => true));
        services?.Invoke(builder.Services, servers);

        WebApplication app = builder.Build();
        if (map is null)
            app.MapCoordinationDashboard(configure: configure);
        else
            map(app);
        await app.StartAsync();
        return new(app, server, servers, clock);
    }

    public static IEnumerable<string?> Column(JsonNode? list, string name) => list!["items"]!.AsArray().Select(item => item![name]?.ToString());

    public async Task<Znode> CreateAsync(string path, string text = "", CreateKind kind = CreateKind.Persistent, IReadOnlyList<Acl>? acl = null)
    {
        // Create the parent separately, because CreateParents would apply this znode's ACL to it.
        if (acl is not null && await Client.ExistsAsync(new ZnodePath(path).Parent) is null)
            await CreateAsync(new ZnodePath(path).Parent.Value);
        return await Client.CreateAsync(path, Encoding.UTF8.GetBytes(text), new() { Kind = kind, Acl = acl, CreateParents = true, PersistentParents = true });
    }

    /// <summary>Creates a lock contender znode with the name format that this library and Curator use.</summary>
    public Task<Znode> QueueAsync(string path, string identity, string name = "lock-") =>
        CreateAsync($"{path}/_c_{Guid.NewGuid():D}-{name}", identity, CreateKind.EphemeralSequential);

    public Task<Znode> QueueKazooAsync(string path, string identity) =>
        CreateAsync($"{path}/{Guid.NewGuid():N}__lock__", identity, CreateKind.EphemeralSequential);

    /// <summary>Polls a dashboard API view until its scan has finished and its data meets the condition.</summary>
    public async Task<JsonNode> ViewAsync(string view, Func<JsonNode, bool>? until = null) => (await ReplyAsync(view, reply =>
        reply["data"] is { } data && (bool?)data["scan"]?["isComplete"] != false && until?.Invoke(data) != false))["data"]!;

    public async Task<JsonNode> ReplyAsync(string view, Func<JsonNode, bool> until)
    {
        JsonNode? reply = null;
        await Eventually.HoldsAsync(
            async () => until(reply = JsonNode.Parse(await Http.GetStringAsync($"api/{view}"))!), () => $"{view} is {reply}");
        return reply!;
    }

    public Task<(HttpStatusCode Status, string Body)> GetAsync(string path, params string[] headers) =>
        SendAsync(HttpMethod.Get, path, body: null, headers);

    public Task<(HttpStatusCode Status, string Body)> PostAsync(string action, object body, params string[] headers) =>
        SendAsync(HttpMethod.Post, $"api/{action}", body, ["X-Coordination-Dashboard: 1", .. headers]);

    public async Task<(HttpStatusCode Status, string Body)> SendAsync(HttpMethod method, string path, object? body, params string[] headers)
    {
        using var request = new HttpRequestMessage(method, path) { Content = body as HttpContent ?? (body is null ? null : JsonContent.Create(body)) };
        foreach (string[] header in headers.Select(static header => header.Split(": ", 2)))
            request.Headers.Add(header[0], header[1]);
        using HttpResponseMessage response = await Http.SendAsync(request);
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        await App.StopAsync();
        await App.DisposeAsync();
        await Client.DisposeAsync();
        if (_server is not null)
            await _server.DisposeAsync();
    }

    // If the test supplies its own server, that server may expire sessions in real time. The client then needs the system clock to send
    // heartbeats.
    private static TimeProvider ClockFor(EmbeddedServer? server) => server is null ? TimeProvider.System : new ObservedTimeProvider();

    private static void UseLongTimeouts(CoordinationOptions options) =>
        options.SessionTimeout = options.ConnectTimeout = options.OperationTimeout = Hang.Limit;
}
