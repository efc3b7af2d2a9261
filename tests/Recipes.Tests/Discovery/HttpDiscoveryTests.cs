using System.Net;
using System.Net.Sockets;
using System.Text;
using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes.Tests;

public sealed class HttpDiscoveryTests : IAsyncLifetime
{
    private readonly Instances _network = new();
    private readonly List<IServiceRegistration> _registrations = [];
    private readonly ObservedTimeProvider _time = new();
    private EmbeddedServer _server = null!;
    private CoordinationClient _registrar = null!;
    private ServiceProvider _services = null!;

    private HttpClient Http => _services.GetRequiredService<IHttpClientFactory>().CreateClient("shop");

    public async ValueTask InitializeAsync()
    {
        _server = await FrozenTime.StartServerAsync();
        _registrar = FrozenTime.CreateClient(_server.ConnectionString);
        var services = new ServiceCollection();
        services.AddCoordination(_server.ConnectionString).UseTestClock().AddServiceDirectory();
        services.AddSingleton<TimeProvider>(_time).AddSingleton<IServiceDirectory>(
            static provider => new RecordingDirectory(provider.GetRequiredService<ICoordinationClient>().CreateServiceDirectory()));
        services.AddHttpClient("shop").AddCoordinationServiceDiscovery().AddCoordinationServiceDiscovery().ConfigurePrimaryHttpMessageHandler(() => _network);
        _services = services.BuildServiceProvider();
    }

    public async ValueTask DisposeAsync()
    {
        await _services.DisposeAsync();
        foreach (IServiceRegistration registration in _registrations)
            await registration.DisposeAsync();
        await _registrar.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task A_URL_with_several_schemes_uses_the_first_scheme_that_the_instance_supports()
    {
        await RegisterAsync("orders", "one", port: 80, sslPort: 443);
        await RegisterAsync("stock", "one", port: 8080);

        Assert.Equal("https://10.0.0.1/7?x=1", await GetAsync("https+http://orders/7?x=1"));
        Assert.Equal("http://10.0.0.1/7", await GetAsync("http+https://orders/7"));
        Assert.Equal("http://10.0.0.1:8080/", await GetAsync("https+http://stock"));
        Assert.Equal("http://10.0.0.1:8080/", await GetAsync("http://stock"));
        Task unserved = GetAsync("https://stock");
        await _time.AdvanceToTimerAsync(TimeSpan.FromSeconds(5));
        await Assert.ThrowsAsync<HttpRequestException>(() => unserved);
    }

    [Theory]
    [InlineData("http://example.com/a")]
    [InlineData("http://orders:5000/a")]
    [InlineData("https://localhost/a")]
    [InlineData("http://10.1.1.1/a")]
    [InlineData("http://[::1]/a")]
    public async Task Ordinary_host_names_are_not_rewritten(string address) => Assert.Equal(address, await GetAsync(address));

    [Fact]
    public async Task An_unreachable_instance_is_skipped_for_this_and_later_requests()
    {
        await RegisterAsync("orders", "one", port: 1001);
        await RegisterAsync("orders", "two", port: 1002);
        await RecipeFixture.UntilAsync(async () => await GetAsync("http://orders/") != await GetAsync("http://orders/"), "both instances are known");
        _network.Unreachable.Add(1001);

        using var request = new HttpRequestMessage(HttpMethod.Post, "http://orders/") { Content = new StringContent("pay") };
        using HttpResponseMessage response = await Http.SendAsync(request, Cancellation);
        string[] responses = await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => GetAsync("http://orders/")));

        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        Assert.Equal("http://orders/", request.RequestUri!.AbsoluteUri);
        Assert.All(responses, static answer => Assert.Equal("http://10.0.0.1:1002/", answer));
        Assert.InRange(_network.Refused, 1, 2);
    }

    [Fact]
    public async Task An_unreachable_instance_is_skipped_when_an_inner_handler_changes_the_query()
    {
        await RegisterAsync("orders", "one", port: 1001);
        await RegisterAsync("orders", "two", port: 1002);
        _network.Unreachable.Add(1001);
        _network.AddedQuery = "?key=1";

        string[] responses = [await GetAsync("http://orders/"), await GetAsync("http://orders/")];

        Assert.All(responses, static answer => Assert.Equal("http://10.0.0.1:1002/?key=1", answer));
    }

    [Fact]
    public async Task An_instance_whose_connection_times_out_is_skipped()
    {
        await RegisterAsync("orders", "one", port: 1001);
        await RegisterAsync("orders", "two", port: 1002);
        _network.Dead.Add(1001);

        string[] responses = [await GetAsync("http://orders/"), await GetAsync("http://orders/"), await GetAsync("http://orders/")];

        Assert.All(responses, static answer => Assert.Equal("http://10.0.0.1:1002/", answer));
        Assert.Equal(1, _network.Refused);
    }

    [Fact]
    public async Task Instances_without_a_port_for_the_scheme_are_skipped()
    {
        await RegisterAsync("orders", "one", port: 1001);
        await RegisterAsync("orders", "two", sslPort: 1002);

        string[] responses = [await GetAsync("https://orders/"), await GetAsync("https://orders/"), await GetAsync("https://orders/")];

        Assert.All(responses, static answer => Assert.Equal("https://10.0.0.1:1002/", answer));
    }

    [Theory]
    [InlineData("", 1001)]
    [InlineData("my host", 1001)]
    [InlineData("host:8080", 1001)]
    [InlineData("host/path", 1001)]
    [InlineData("10.0.0.2", -1)]
    [InlineData("10.0.0.2", 70_000)]
    public async Task An_instance_with_an_invalid_address_is_skipped(string address, int port)
    {
        await _registrar.CreateAsync(
            "/services/orders/one",
            Encoding.UTF8.GetBytes(FormattableString.Invariant(
                $$"""{"name":"orders","id":"one","address":"{{address}}","port":{{port}},"registrationTimeUTC":1,"serviceType":"DYNAMIC"}""")),
            new() { CreateParents = true },
            Cancellation);
        await RegisterAsync("orders", "two", port: 1002);
        Assert.Equal(2, (await _registrar.CreateServiceDirectory().GetInstancesAsync("orders", Cancellation)).Count);

        string[] responses = [await GetAsync("http://orders/"), await GetAsync("http://orders/"), await GetAsync("http://orders/")];

        Assert.All(responses, static answer => Assert.Equal("http://10.0.0.1:1002/", answer));
    }

    /// <summary>Uses .NET's own handler, which follows redirects automatically.</summary>
    [Fact]
    public async Task A_request_redirected_to_an_unreachable_address_is_not_sent_again()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        await using WebApplication instance = builder.Build();
        int served = 0;
        instance.MapDelete("/", () => Results.Redirect($"http://127.0.0.1:1/{Interlocked.Increment(ref served)}"));
        await instance.StartAsync(Cancellation);
        await RegisterAsync("orders", "one", port: new Uri(instance.Urls.Single()).Port, address: "127.0.0.1");
        var services = new ServiceCollection();
        services.AddCoordination(_server.ConnectionString).UseTestClock().AddServiceDirectory();
        services.AddHttpClient("real").AddCoordinationServiceDiscovery();
        await using ServiceProvider provider = services.BuildServiceProvider();
        HttpClient http = provider.GetRequiredService<IHttpClientFactory>().CreateClient("real");

        await Assert.ThrowsAsync<HttpRequestException>(() => http.DeleteAsync(new Uri("http://orders/"), Cancellation));

        Assert.Equal(1, served);
    }

    [Fact]
    public async Task Service_names_are_matched_case_insensitively()
    {
        await RegisterAsync("Orders", "one", port: 1001);

        Assert.Equal("http://10.0.0.1:1001/7", await GetAsync("https+http://Orders/7"));
        Assert.Equal("http://10.0.0.1:1001/7", await GetAsync("http://orders/7"));
    }

    [Fact]
    public void The_connect_timeout_defaults_to_5_seconds_unless_the_caller_sets_one()
    {
        var services = new ServiceCollection();
        services.AddCoordination(_server.ConnectionString).UseTestClock().AddServiceDirectory();
        services.AddHttpClient("silent").AddCoordinationServiceDiscovery();
        services.AddHttpClient("own").AddCoordinationServiceDiscovery()
            .UseSocketsHttpHandler(static (handler, _) => handler.ConnectTimeout = TimeSpan.FromSeconds(60));
        services.AddHttpClient("other");
        using ServiceProvider provider = services.BuildServiceProvider();

        Assert.Equal(TimeSpan.FromSeconds(5), ConnectTimeoutOf("silent"));
        Assert.Equal(TimeSpan.FromSeconds(60), ConnectTimeoutOf("own"));
        Assert.Equal(Timeout.InfiniteTimeSpan, ConnectTimeoutOf("other"));

        TimeSpan ConnectTimeoutOf(string client)
        {
            HttpMessageHandler? handler = provider.GetRequiredService<IHttpMessageHandlerFactory>().CreateHandler(client);
            while (handler is DelegatingHandler outer)
                handler = outer.InnerHandler;
            return Assert.IsType<SocketsHttpHandler>(handler).ConnectTimeout;
        }
    }

    [Fact]
    public async Task A_request_to_a_service_without_instances_times_out_and_names_the_service()
    {
        Task request = GetAsync("https+http://nobody");
        var directory = (RecordingDirectory)_services.GetRequiredService<IServiceDirectory>();
        await RecipeFixture.UntilAsync(() => directory.HasDelivered, "the empty list is known");

        await _time.AdvanceToTimerAsync(TimeSpan.FromSeconds(5));

        var error = await Assert.ThrowsAsync<HttpRequestException>(() => request);
        Assert.Equal(HttpRequestError.NameResolutionError, error.HttpRequestError);
        Assert.Contains("Timed out after 5 s waiting for an instance of service 'nobody'", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_WebSocket_goes_to_DNS_until_the_service_registers(bool failsHttpRequest)
    {
        Assert.Equal("ws://stock/feed", await GetAsync("ws://stock/feed"));
        if (failsHttpRequest)
        {
            Task request = GetAsync("http://stock/negotiate");
            await _time.AdvanceToTimerAsync(TimeSpan.FromSeconds(5));
            await Assert.ThrowsAsync<HttpRequestException>(() => request);
        }

        _time.Advance(TimeSpan.FromSeconds(1));
        await RegisterAsync("Stock", "one", port: 8080);

        Assert.Equal("http://10.0.0.1:8080/feed", await GetAsync("ws://stock/feed"));
    }

    [Fact]
    public async Task A_WebSocket_leaves_DNS_when_the_watch_reports_an_instance()
    {
        Assert.Equal("ws://stock/feed", await GetAsync("ws://stock/feed"));

        await RegisterAsync("stock", "one", port: 8080);

        await RecipeFixture.UntilAsync(async () => await GetAsync("ws://stock/feed") == "http://10.0.0.1:8080/feed", "the instance is used");
    }

    [Fact]
    public async Task An_outage_delays_only_the_first_WebSocket_to_a_DNS_name()
    {
        await _server.StopAsync(Cancellation);

        Task<string> first = GetAsync("ws://chat/feed");
        await _time.AdvanceToTimerAsync(TimeSpan.FromSeconds(5));

        Assert.Equal("ws://chat/feed", await first);
        Assert.Equal("ws://chat/feed", await GetAsync("ws://chat/feed"));
    }

    private async Task<string> GetAsync(string address) => await Http.GetStringAsync(new Uri(address), Cancellation);

    private async Task RegisterAsync(string service, string id, int? port = null, int? sslPort = null, string address = "10.0.0.1")
    {
        IServiceRegistration registration = _registrar.RegisterService(new() { Name = service, Id = id, Address = address, Port = port, SslPort = sslPort });
        _registrations.Add(registration);
        await RecipeFixture.UntilAsync(
            async () => (await _registrar.CreateServiceDirectory().GetInstancesAsync(service, Cancellation)).Any(i => i.Id == id), $"{id} is registered");
    }

    /// <summary>
    /// Responds with the URI that was requested. Requests to failed instances go to .NET's own handler, so that it raises its real errors.
    /// </summary>
    private sealed class Instances : DelegatingHandler
    {
        private int _refused;

        public Instances() => InnerHandler = new SocketsHttpHandler
        {
            UseProxy = false,
            ConnectTimeout = TimeSpan.FromMilliseconds(50),
            ConnectCallback = async (context, cancellation) =>
            {
                if (Dead.Contains(context.DnsEndPoint.Port))
                    await Task.Delay(Timeout.InfiniteTimeSpan, cancellation);
                throw new SocketException((int)SocketError.ConnectionRefused);
            },
        };

        public HashSet<int> Unreachable { get; } = [];

        /// <summary>Gets the ports that never finish connecting, as if the host were powered off.</summary>
        public HashSet<int> Dead { get; } = [];

        public string? AddedQuery { get; set; }

        public int Refused => _refused;

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (AddedQuery is not null)
                request.RequestUri = new(request.RequestUri + AddedQuery);
            if (Dead.Contains(request.RequestUri!.Port) || Unreachable.Contains(request.RequestUri.Port))
            {
                Interlocked.Increment(ref _refused);
                return base.SendAsync(request, cancellationToken);
            }

            return Task.FromResult(new HttpResponseMessage { Content = new StringContent(request.RequestUri.AbsoluteUri), RequestMessage = request });
        }
    }
}
