using System.Net;
using System.Security.Cryptography.X509Certificates;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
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
    public async Task Without_AllowMixedSchemes_HTTP_is_chosen_only_while_no_instance_offers_HTTPS(bool useHandler)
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

    private static Task<WebApplication> StartCallerAsync(Fixture fixture, bool useHandler, bool keepHost, Func<HttpMessageHandler> network) =>
        fixture.StartAsync(builder =>
        {
            ICoordinationBuilder coordination = fixture.AddClient(builder.Services.AddSingleton<TimeProvider>(new FakeTimeProvider()));
            IHttpClientBuilder http = builder.Services.AddHttpClient("").ConfigurePrimaryHttpMessageHandler(network);
            if (useHandler)
            {
                coordination.AddServiceDirectory();
                http.AddCoordinationServiceDiscovery(options => (options.AllowMixedSchemes, options.UseServiceNameAsHost) = (false, keepHost));
            }
            else
            {
                coordination.AddServiceDiscovery(options => (options.AllowMixedSchemes, options.UseServiceNameAsHost) = (false, keepHost));
                http.AddServiceDiscovery();
            }
        });

    private sealed class SchemeEcho : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult(new HttpResponseMessage { Content = new StringContent(request.RequestUri!.Scheme) });
    }
}
