using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.ServiceDiscovery.Http;
using Microsoft.Extensions.Time.Testing;
using static Coordination.ServiceDiscovery.Tests.Fixture;

namespace Coordination.ServiceDiscovery.Tests;

/// <summary>Calls instances whose URLs have a path. The primary handler answers with the URL that it was given, and opens no socket.</summary>
public sealed class BasePathTests : IAsyncLifetime
{
    private const int DeadPort = 9;

    private Fixture _fixture = null!;

    public static TheoryData<string> Callers => ["provider", "handler", "factory"];

    public async ValueTask InitializeAsync() => _fixture = await StartAsync();

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Theory, MemberData(nameof(Callers))]
    public async Task A_call_keeps_the_registered_path_unless_its_own_path_begins_with_it(string kind)
    {
        await RegisterAsync("stock", static options =>
        {
            options.Urls = static _ => ["http://127.0.0.1:1/shop/v1/", "https://127.0.0.1:2/a b"];
            options.Endpoints["api"] = "http://*:3/api";
            options.Endpoints["public"] = "http://127.0.0.2:4/public";
            options.Endpoints["grpc"] = "http://*:5";
        });
        using HttpClient http = await StartCallerAsync(kind);
        (string Called, string Sent)[] calls =
        [
            ("http://stock/apples?a=%26", "http://127.0.0.1:1/shop/v1/apples?a=%26"),
            ("http://stock", "http://127.0.0.1:1/shop/v1/"),
            ("http://stock/shop/v1/apples?a=%26", "http://127.0.0.1:1/shop/v1/apples?a=%26"),
            ("http://stock/Shop/V1", "http://127.0.0.1:1/Shop/V1"),
            ("http://stock/shop/v1?a", "http://127.0.0.1:1/shop/v1?a"),
            ("http://stock/shop/v10", "http://127.0.0.1:1/shop/v1/shop/v10"),
            ("http://_http.stock/x", "http://127.0.0.1:1/shop/v1/x"),
            ("https+http://stock/x", "https://127.0.0.1:2/a%20b/x"),
            ("https://stock/a b/x", "https://127.0.0.1:2/a%20b/x"),
            ("http://_api.stock/x", "http://127.0.0.1:3/api/x"),
            ("http://_api.stock/api/x", "http://127.0.0.1:3/api/x"),
            ("http://_public.stock/x", "http://127.0.0.2:4/public/x"),
            ("http://_public.stock/public/x", "http://127.0.0.2:4/public/x"),
            ("http://_grpc.stock/x", "http://127.0.0.1:5/x"),
            ("http://127.0.0.1:1/x", "http://127.0.0.1:1/x"),
        ];

        foreach ((string called, string sent) in calls)
            Assert.Equal(sent, await http.GetStringAsync(new Uri(called), Cancellation));
    }

    // A template can name one resource, such as a status page, and Curator's instances use it that way.
    [Theory, MemberData(nameof(Callers))]
    public async Task The_path_of_a_URI_template_does_not_apply_to_calls(string kind)
    {
        WebApplication owner = await _fixture.StartAsync(builder => _fixture.AddClient(builder.Services));
        UriSpec template = UriSpec.Parse("{scheme}://{address}:{port}/status");
        await _fixture.RegisterAsync(owner, new ServiceInstance { Name = "stock", Id = "one", Address = "127.0.0.1", Port = 1, UriSpec = template });
        using HttpClient http = await StartCallerAsync(kind);

        Assert.Equal("http://127.0.0.1:1/x", await http.GetStringAsync(new Uri("http://stock/x"), Cancellation));
    }

    // An instance of an earlier release registers no path, although it serves the same one.
    [Theory]
    [InlineData("/v1", "", "/v1/x", "/v1/x")]
    [InlineData("/v1", "", "/x", "/x")]
    [InlineData("", "/v1", "/v1/x", "/v1/x")]
    [InlineData("", "/v1", "/x", "/v1/x")]
    [InlineData("/v1", "/v1", "/v1", "/v1")]
    [InlineData("/v1", "/v2", "/x", "/v2/x")]
    public async Task A_call_that_fails_over_has_the_path_that_a_direct_call_would_have(string dead, string live, string called, string sent)
    {
        await RegisterAsync("stock", options => options.Urls = _ => [$"http://127.0.0.1:{DeadPort}{dead}"]);
        await RegisterAsync("stock", options => options.Urls = _ => [$"http://127.0.0.1:1{live}"]);
        using HttpClient http = await StartCallerAsync("provider");

        for (int i = 0; i < 2; i++)
            Assert.Equal($"http://127.0.0.1:1{sent}", await http.GetStringAsync(new Uri($"http://stock{called}"), Cancellation));
    }

    [Fact]
    public async Task The_path_of_an_address_from_the_configuration_is_always_added()
    {
        using HttpClient http = await StartCallerAsync("provider");

        Assert.Equal("http://127.0.0.1:1/v1/v1/x", await http.GetStringAsync(new Uri("http://configured/v1/x"), Cancellation));
    }

    [Fact]
    public async Task A_path_changes_no_field_that_other_clients_read()
    {
        WebApplication instance = await RegisterAsync("stock", static options =>
            (options.InstanceId, options.Urls, options.Endpoints["api"]) = ("one", static _ => ["http://127.0.0.1:1/shop"], "http://*:3/v1"));

        Znode? znode = await _fixture.ClientOf(instance).TryGetAsync("/services/stock/one", Cancellation);

        JsonObject entry = JsonNode.Parse(znode!.Data.Span)!.AsObject();
        Assert.True(entry.Remove("paths"));
        Assert.DoesNotMatch("/shop|/v1", entry.ToJsonString());
    }

    private async Task<WebApplication> RegisterAsync(string service, Action<ServiceRegistrationOptions> configure)
    {
        WebApplication instance = await _fixture.StartAsync(builder => _fixture.AddClient(builder.Services).AddServiceRegistration(service, configure));
        await instance.Services.GetRequiredKeyedService<IServiceRegistration>(service).Status
            .FirstAsync(static status => status.State == RegistrationState.Registered).Timeout(Hang.Limit).ToTask();
        return instance;
    }

    private async Task<HttpClient> StartCallerAsync(string kind)
    {
        WebApplication caller = await _fixture.StartAsync(builder =>
        {
            builder.Configuration["Services:configured:http:0"] = "http://127.0.0.1:1/v1";
            _fixture.AddClient(builder.Services.AddSingleton<TimeProvider>(new FakeTimeProvider())).AddServiceDiscovery();
            IHttpClientBuilder http = builder.Services.AddHttpClient("").ConfigurePrimaryHttpMessageHandler(static () => new UrlEcho());
            _ = kind == "handler" ? http.AddCoordinationServiceDiscovery() : http.AddServiceDiscovery();
        });
        return kind == "factory"
            ? new(caller.Services.GetRequiredService<IServiceDiscoveryHttpMessageHandlerFactory>().CreateHandler(new UrlEcho()))
            : caller.Services.GetRequiredService<IHttpClientFactory>().CreateClient();
    }

    private sealed class UrlEcho : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            request.RequestUri!.Port == DeadPort
                ? throw new HttpRequestException(HttpRequestError.ConnectionError)
                : Task.FromResult(new HttpResponseMessage { Content = new StringContent(request.RequestUri.AbsoluteUri) });
    }
}
