using System.Net;
using System.Net.WebSockets;
using System.Security.Cryptography.X509Certificates;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using static Coordination.ServiceDiscovery.Tests.Fixture;

namespace Coordination.ServiceDiscovery.Tests;

/// <summary>
/// Tests the TLS options of both the endpoint provider and the HTTP handler that <c>AddCoordinationServiceDiscovery</c> adds.
/// </summary>
public sealed class TlsTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task By_default_HTTP_is_chosen_only_while_no_instance_offers_HTTPS(bool useHandler)
    {
        await using Fixture fixture = await StartAsync();
        WebApplication caller = await StartCallerAsync(fixture, useHandler, keepHost: false, static () => new SchemeEcho());
        ServiceInstance plain = new() { Name = "stock", Id = "plain", Address = "127.0.0.1", Port = 1 };
        await fixture.RegisterAsync(caller, plain, plain with { Id = "disabled", SslPort = 2, Enabled = false });
        await AnsweredByAsync(() => GetAsync(caller, "https+http://stock/"), "http");

        await using (fixture.ClientOf(caller).RegisterService(plain with { Id = "secure", Port = 3, SslPort = 4 }))
        {
            await AnsweredByAsync(() => GetAsync(caller, "https+http://stock/"), "https");
            await AnsweredByAsync(() => GetAsync(caller, "http://stock/"), "http");
        }

        await AnsweredByAsync(() => GetAsync(caller, "https+http://stock/"), "http");
        Assert.Empty(MixedSchemeWarnings(caller));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_warning_is_logged_each_time_that_plain_instances_join_instances_with_TLS(bool useHandler)
    {
        await using Fixture fixture = await StartAsync();
        WebApplication caller = await StartCallerAsync(fixture, useHandler, keepHost: false, static () => new SchemeEcho(), mixes: true);
        ServiceInstance plain = new() { Name = "stock", Id = "plain", Address = "127.0.0.1", Port = 1 };
        await fixture.RegisterAsync(caller, plain with { Id = "secure", SslPort = 2 });

        for (int times = 1; times <= 2; times++)
        {
            await AnsweredByAsync(() => GetAsync(caller, "https+http://stock/"), "https");
            await using IServiceRegistration registration = fixture.ClientOf(caller).RegisterService(plain);
            await AnsweredByAsync(() => GetAsync(caller, "https+http://stock/"), "http", "https");
            await fixture.RegisterAsync(caller, plain with { Id = $"disabled-{times}", Enabled = false });
            await AnsweredByAsync(() => GetAsync(caller, "https+http://stock/"), "http", "https");

            Assert.Equal(times, MixedSchemeWarnings(caller).Length);
        }

        Assert.Contains("127.0.0.1:1", MixedSchemeWarnings(caller)[0], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task No_warning_is_logged_unless_an_address_that_prefers_TLS_uses_both_schemes(bool useHandler)
    {
        await using Fixture fixture = await StartAsync();
        WebApplication caller = await StartCallerAsync(fixture, useHandler, keepHost: false, static () => new SchemeEcho(), mixes: true);
        ServiceInstance plain = new() { Name = "mixed", Id = "plain", Address = "127.0.0.1", Port = 1 };
        ServiceInstance secure = plain with { Id = "secure", Port = null, SslPort = 2 };
        await fixture.RegisterAsync(caller, plain, secure);
        await fixture.RegisterAsync(caller, plain with { Name = "plain" }, secure with { Name = "plain", Enabled = false });
        await fixture.RegisterAsync(caller, plain with { Name = "secure", Enabled = false }, secure with { Name = "secure", Port = 3 });

        await AnsweredByAsync(() => GetAsync(caller, "http://mixed/"), "http");
        await AnsweredByAsync(() => GetAsync(caller, "https://mixed/"), "https");
        await AnsweredByAsync(() => GetAsync(caller, "http+https://mixed/"), "http", "https");
        await AnsweredByAsync(() => GetAsync(caller, "https+http://plain/"), "http");
        await AnsweredByAsync(() => GetAsync(caller, "https+http://secure/"), "https");

        Assert.Empty(MixedSchemeWarnings(caller));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_WebSocket_connects_to_a_live_instance_on_the_port_for_its_scheme(bool useHandler)
    {
        using var authority = new TestAuthority();
        using X509Certificate2 certificate = authority.Issue("CN=stock", NameService, TestAuthority.ServerUse);
        await using Fixture fixture = await StartAsync();
        WebApplication instance = await fixture.StartAsync(
            builder => builder.WebHost.ConfigureKestrel(kestrel =>
            {
                kestrel.Listen(IPAddress.Loopback, 0);
                kestrel.Listen(IPAddress.Loopback, 0, port => port.UseHttps(certificate));
            }),
            static app => app.UseWebSockets().Run(static async context =>
            {
                using WebSocket socket = await context.WebSockets.AcceptWebSocketAsync();
                await socket.CloseAsync(WebSocketCloseStatus.NormalClosure, $"{context.Request.Scheme} {context.Request.Path}", context.RequestAborted);
            }));
        int[] ports = [.. instance.Urls.Select(static url => new Uri(url).Port)];
        ServiceInstance live = new() { Name = "stock", Id = "live", Address = "127.0.0.1", Port = ports[0], SslPort = ports[1] };
        int dead = LoopbackPort.Free();
        WebApplication owner = await fixture.StartAsync(builder => fixture.AddClient(builder.Services));
        await fixture.RegisterAsync(owner, live, live with { Id = "dead", Port = dead, SslPort = dead });
        WebApplication caller = await StartCallerAsync(fixture, useHandler, keepHost: true, () => Trusting(fixture, authority));

        Assert.Equal("http /feed", await ConnectAsync("ws://stock/feed"));
        await AnsweredByAsync(() => ConnectAsync("ws://stock/feed"), "http /feed");
        await AnsweredByAsync(() => ConnectAsync("wss://stock/feed"), "https /feed");
        await Assert.ThrowsAsync<WebSocketException>(() => ConnectAsync("ws://stock:81/feed"));
        await Assert.ThrowsAsync<WebSocketException>(() => ConnectAsync("wss://stock.test/feed"));
        await Assert.ThrowsAsync<WebSocketException>(() => ConnectAsync("ws://unregistered/feed"));
        Assert.Equal(["stock:81", "stock.test:443", "unregistered:80"], fixture.DnsLookups);

        async Task<string> ConnectAsync(string url)
        {
            using ClientWebSocket socket = new();
            await socket.ConnectAsync(new(url), caller.Services.GetRequiredService<IHttpClientFactory>().CreateClient(), Cancellation);
            await socket.CloseAsync(WebSocketCloseStatus.NormalClosure, null, Cancellation);
            return socket.CloseStatusDescription!;
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_TLS_certificate_can_be_issued_for_the_service_name_instead_of_the_instance_address(bool useHandler)
    {
        using var authority = new TestAuthority();
        using X509Certificate2 certificate = authority.Issue("CN=stock", NameService, TestAuthority.ServerUse);
        await using Fixture fixture = await StartAsync();
        WebApplication instance = await fixture.StartAsync(
            builder => builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, port => port.UseHttps(certificate))),
            static app => app.MapGet("/", static (HttpRequest request) => request.Host.Value));
        WebApplication caller = await StartCallerAsync(fixture, useHandler, keepHost: true, () => Trusting(fixture, authority));
        var url = new Uri(instance.Urls.Single());
        await fixture.RegisterAsync(caller, new ServiceInstance
        {
            Name = "stock",
            Id = "a",
            Address = url.Host,
            SslPort = url.Port,
            Endpoints = new Dictionary<string, Uri> { ["admin"] = url },
        });

        await AnsweredByAsync(() => OrErrorAsync(GetAsync(caller, "https://stock/")), "stock");
        Assert.Equal("stock", await GetAsync(caller, "https://_admin.stock/"));
    }

    private static string[] MixedSchemeWarnings(WebApplication caller) =>
    [
        .. caller.Services.GetFakeLogCollector().GetSnapshot()
            .Where(static record => record is { Id.Name: "SchemesMixed", Level: LogLevel.Warning }).Select(static record => record.Message),
    ];

    private static void NameService(CertificateRequest request)
    {
        SubjectAlternativeNameBuilder names = new();
        names.AddDnsName("stock");
        request.CertificateExtensions.Add(names.Build());
    }

    private static SocketsHttpHandler Trusting(Fixture fixture, TestAuthority authority)
    {
        SocketsHttpHandler handler = new() { ConnectTimeout = Hang.Limit };
        fixture.ReplaceDns(handler);
        handler.SslOptions.CertificateChainPolicy = new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            CustomTrustStore = { authority.Root },
            RevocationMode = X509RevocationMode.NoCheck,
        };
        return handler;
    }

    private static Task<WebApplication> StartCallerAsync(
        Fixture fixture, bool useHandler, bool keepHost, Func<HttpMessageHandler> network, bool mixes = false) =>
        fixture.StartAsync(builder =>
        {
            builder.Logging.AddFakeLogging();
            ICoordinationBuilder coordination = fixture.AddClient(builder.Services.AddSingleton<TimeProvider>(new FakeTimeProvider()));
            IHttpClientBuilder http = builder.Services.AddHttpClient("").ConfigurePrimaryHttpMessageHandler(network);
            if (useHandler)
            {
                coordination.AddServiceDirectory();
                http.AddCoordinationServiceDiscovery(options =>
                    (options.AllowMixedSchemes, options.UseServiceNameAsHost) = (mixes || options.AllowMixedSchemes, keepHost));
            }
            else
            {
                coordination.AddServiceDiscovery(options =>
                    (options.AllowMixedSchemes, options.UseServiceNameAsHost) = (mixes || options.AllowMixedSchemes, keepHost));
                http.AddServiceDiscovery();
            }
        });

    private sealed class SchemeEcho : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult(new HttpResponseMessage { Content = new StringContent(request.RequestUri!.Scheme) });
    }
}
