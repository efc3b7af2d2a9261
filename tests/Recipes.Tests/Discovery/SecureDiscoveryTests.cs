using System.Net;
using System.Security.Cryptography.X509Certificates;
using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes.Tests;

public sealed class SecureDiscoveryTests
{
    [Fact]
    public async Task TLS_validates_the_certificate_against_the_instance_address_not_the_service_name()
    {
        using var authority = new TestAuthority();
        using X509Certificate2 certificate = authority.Issue("CN=localhost", NameLocalhost, TestAuthority.ServerUse);
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using WebApplication instance = await StartAsync(certificate);
        int port = new Uri(instance.Urls.Single()).Port;
        await using CoordinationClient registrar = FrozenTime.CreateClient(server.ConnectionString);
        await using IServiceRegistration named = registrar.RegisterService(new() { Name = "orders", Id = "1", Address = "localhost", SslPort = port });
        await using IServiceRegistration unnamed = registrar.RegisterService(new() { Name = "stock", Id = "1", Address = "127.0.0.1", SslPort = port });
        IServiceDirectory directory = registrar.CreateServiceDirectory();
        await RecipeFixture.UntilAsync(
            async () => (await directory.GetInstancesAsync("orders", Cancellation)).Count + (await directory.GetInstancesAsync("stock", Cancellation)).Count == 2,
            "both services are registered");

        await using ServiceProvider services = Trusting(authority.Root, server.ConnectionString);
        HttpClient http = services.GetRequiredService<IHttpClientFactory>().CreateClient("shop");

        Assert.Equal($"https://localhost:{port}", await http.GetStringAsync(new Uri("https+http://orders/"), Cancellation));
        var refused = await Assert.ThrowsAsync<HttpRequestException>(() => http.GetStringAsync(new Uri("https+http://stock/"), Cancellation));
        Assert.Equal(HttpRequestError.SecureConnectionError, refused.HttpRequestError);
    }

    private static void NameLocalhost(CertificateRequest request)
    {
        SubjectAlternativeNameBuilder names = new();
        names.AddDnsName("localhost");
        request.CertificateExtensions.Add(names.Build());
    }

    /// <summary>Starts an instance that responds with the scheme and host of the request.</summary>
    private static async Task<WebApplication> StartAsync(X509Certificate2 certificate)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseKestrelHttpsConfiguration();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, endPoint => endPoint.UseHttps(certificate)));
        WebApplication instance = builder.Build();
        instance.MapGet("/", static (HttpRequest request) => $"{request.Scheme}://{request.Host}");
        await instance.StartAsync(Cancellation);
        return instance;
    }

    private static ServiceProvider Trusting(X509Certificate2 root, string connectionString)
    {
        var services = new ServiceCollection();
        services.AddCoordination(connectionString).AddServiceDirectory();
        services.AddHttpClient("shop").AddCoordinationServiceDiscovery().UseSocketsHttpHandler((handler, _) =>
            handler.SslOptions.CertificateChainPolicy = new()
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                CustomTrustStore = { root },
                RevocationMode = X509RevocationMode.NoCheck,
            });
        return services.BuildServiceProvider();
    }
}
