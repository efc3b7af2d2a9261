using System.Net;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Coordination.Aspire.Hosting;

/// <summary>Serves the Coordination dashboard of one resource on a free loopback port. Its client connects when a viewer opens it.</summary>
internal sealed class DashboardHost : IAsyncDisposable
{
    private const string WritePolicy = "write";

    private readonly string _token = RandomNumberGenerator.GetHexString(32, lowercase: true);
    private readonly WebApplication _app;

    /// <summary>Uses an empty builder to ignore the <c>ASPNETCORE_</c> variables, which hold the URL of Aspire's dashboard.</summary>
    private DashboardHost(string connectionString, ILoggerProvider log)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new() { ContentRootPath = AppContext.BaseDirectory });
        builder.WebHost.UseKestrelCore().ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        builder.Logging.AddProvider(log).AddFilter(static (category, level) => category == "Coordination.Dashboard" && level >= LogLevel.Information);
        builder.Services.AddRoutingCore()
            .AddSingleton<IHostLifetime, ResourceLifetime>()
            .Configure<HostOptions>(static host => host.ShutdownTimeout = TimeSpan.FromSeconds(2))
            .AddAuthorizationBuilder().AddPolicy(WritePolicy, static policy => policy.RequireAssertion(static _ => true));
        builder.Services.AddCoordination(connectionString);
        _app = builder.Build();
        _app.MapCoordinationDashboard("/", options => (options.LoginToken, options.WritePolicy) = (_token, WritePolicy));
    }

    public string Link => $"{_app.Urls.Single()}/#token={_token}";

    public static async Task<DashboardHost> StartAsync(string connectionString, ILoggerProvider log)
    {
        var host = new DashboardHost(connectionString, log);
        try
        {
            await host._app.StartAsync(CancellationToken.None);
            return host;
        }
        catch
        {
            await host._app.DisposeAsync();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _app.StopAsync(CancellationToken.None);
        await _app.DisposeAsync();
    }

    /// <summary>Replaces the default host lifetime, so that only the AppHost handles Ctrl+C.</summary>
    private sealed class ResourceLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
