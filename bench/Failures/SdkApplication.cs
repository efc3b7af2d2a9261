using System.Collections.Concurrent;
using Coordination.Client;
using Coordination.Recipes;
using Medallion.Threading.Postgres;
using Medallion.Threading.Redis;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using StackExchange.Redis;

namespace Coordination.Bench.Failures;

/// <summary>The measured web application: the README's examples with default options. CuratorApplication.java has the same endpoints.</summary>
internal static class SdkApplication
{
    public const string Verb = "application";

    public static async Task<int> RunAsync(string[] settings)
    {
        await using WebApplication app = Build(settings);
        ConcurrentBag<WebApplication> instances = [];
        app.MapPost("/instances/{role}", async (string role) =>
        {
            WebApplication instance = Build([.. settings, "--urls=http://127.0.0.1:0", $"--Role={role}"]);
            instances.Add(instance);
            await instance.StartAsync();
            return instance.Urls.Single();
        });
        await app.RunAsync();
        return 0;
    }

    private static WebApplication Build(string[] settings)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder([.. settings, "--hostBuilder:reloadConfigOnChange=false"]);
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        WebApplication app = builder.Configuration["Role"] switch
        {
            "locks" => WithLocks(builder),
            "redis" => WithRedis(builder.Build()),
            "postgresql" => WithPostgreSql(builder.Build()),
            "service" => AsService(builder),
            var role => AsCaller(builder, role),
        };
        app.MapGet("/port", static (HttpContext context) => context.Connection.LocalPort);
        return app;
    }

    private static WebApplication WithLocks(WebApplicationBuilder builder)
    {
        builder.AddCoordination();
        WebApplication app = builder.Build();
        app.MapPost("/require/{id}", static (string id, IDistributedLockHandle handle) => $"Paid with fencing token {handle.FencingToken}.")
            .RequireLock("orders/{id}");
        app.MapPost("/lock/{id}/{milliseconds}", static async (string id, int milliseconds, IDistributedLockProvider locks, CancellationToken ct) =>
        {
            await using IDistributedLockHandle handle = await locks.CreateLock($"orders/{id}").AcquireAsync(ct);
            using var work = handle.CreateLinkedTokenSource(ct);
            await Task.Delay(milliseconds, work.Token);
            return $"Paid with fencing token {handle.FencingToken}.";
        });
        app.MapPost("/member", static async (ICoordinationClient client, CancellationToken ct) =>
        {
            await client.SyncAsync("/", ct);
            return $"{client.Session.Server}".Split(':')[^1];
        });
        return app;
    }

    private static WebApplication WithRedis(WebApplication app)
    {
        IDatabase database = ConnectionMultiplexer.Connect(app.Configuration["Store"]!).GetDatabase();
        return WithPeerLock(app, id => new RedisDistributedLock(id, database));
    }

    private static WebApplication WithPostgreSql(WebApplication app) => WithPeerLock(app, id =>
        new PostgresDistributedLock(new PostgresAdvisoryLockKey(id, allowHashing: true), $"Host={app.Configuration["Store"]};Username=postgres"));

    private static WebApplication WithPeerLock(WebApplication app, Func<string, Medallion.Threading.IDistributedLock> create)
    {
        app.MapPost("/lock/{id}/{milliseconds}", async (string id, int milliseconds, CancellationToken ct) =>
        {
            await using (await create(id).AcquireAsync(cancellationToken: ct))
                await Task.Delay(milliseconds, ct);
        });
        return app;
    }

    private static WebApplication AsService(WebApplicationBuilder builder)
    {
        builder.AddCoordination().AddServiceDiscovery().AddServiceRegistration("stock", static options => options.Address = "127.0.0.1");
        return builder.Build();
    }

    private static WebApplication AsCaller(WebApplicationBuilder builder, string? role)
    {
        IHttpClientBuilder AddClient() => builder.Services.AddHttpClient("stock", static http => http.BaseAddress = new("http://stock"));
        if (role == "handler-caller")
        {
            builder.AddCoordination().AddServiceDirectory();
            AddClient().AddCoordinationServiceDiscovery();
        }
        else
        {
            builder.AddCoordination().AddServiceDiscovery();
            IHttpClientBuilder client = AddClient();
            if (role == "resilient-caller")
                client.AddStandardResilienceHandler();
            client.AddServiceDiscovery();
        }

        WebApplication app = builder.Build();
        app.MapPost("/call", static (IHttpClientFactory clients) => clients.CreateClient("stock").GetStringAsync("/port"));
        return app;
    }
}
