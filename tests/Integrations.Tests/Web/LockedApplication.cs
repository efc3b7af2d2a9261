using System.Runtime.CompilerServices;
using Coordination.AspNetCore;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Mvc;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Coordination.Integrations.Tests;

/// <summary>
/// A web application that exposes the same locked endpoints twice: as a minimal API under /api and as a controller under /mvc.
/// </summary>
public sealed class LockedApplication : IAsyncLifetime
{
    private readonly ServerFixture _server = new();
    private WebApplication _app = null!;

    public ObservedTimeProvider Clock { get; } = new();

    public EmbeddedLink Link { get; private set; } = null!;

    public HttpClient Http { get; private set; } = null!;

    /// <summary>A second client with its own session, under the application's chroot.</summary>
    public CoordinationClient Other { get; private set; } = null!;

    /// <summary>Changes the services before the application is built.</summary>
    public Action<IServiceCollection>? Configure { get; set; }

    public IServiceProvider Services => _app.Services;

    public static WebApplicationBuilder NewBuilder()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Services.AddRoutingCore();
        return builder;
    }

    public async ValueTask InitializeAsync()
    {
        await _server.InitializeAsync();
        Link = _server.Server.OpenLink();
        Other = ServerFixture.Connect(_server.Server.ConnectionString + "/shop");
        WebApplicationBuilder builder = NewBuilder();
        builder.AddCoordination(Link.ConnectionString + "/shop").UseTestClock(Clock);
        builder.Services.AddSingleton<TimeProvider>(Clock).AddSingleton<HandlerGate>().AddAuthorization().AddAuthentication().AddBearerToken();
        builder.Services.AddRouting().AddControllers().AddApplicationPart(typeof(OrdersController).Assembly);
        builder.Services.AddEndpointsApiExplorer();
        builder.Logging.AddFakeLogging();
        Configure?.Invoke(builder.Services);
        _app = builder.Build();
        Map(_app.MapGroup("/api"));
        _app.MapControllers();
        await _app.StartAsync();
        Http = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new(_app.Urls.Single()), Timeout = Hang.Limit };
    }

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        await _app.DisposeAsync();
        await Other.DisposeAsync();
        await Link.DisposeAsync();
        await _server.DisposeAsync();
    }

    private static void Map(RouteGroupBuilder api)
    {
        RouteGroupBuilder orders = api.MapGroup("/orders/{id}").RequireLock("orders/{id}", TimeSpan.Zero);
        orders.MapGet("/pay", static (int id, IDistributedLockHandle handle) => handle.HolderPath?.Value);
        orders.MapGet("/secret", static (int id) => id).RequireAuthorization();
        orders.MapGet("/work", static (int id, HandlerGate gate, IDistributedLockHandle handle, CancellationToken ct) => gate.PassAsync(handle, ct));
        orders.MapGet("/deaf", static (int id, HandlerGate gate, IDistributedLockHandle handle) => gate.PassAsync(handle, default));
        orders.MapGet("/stream", static (int id, HandlerGate gate, IDistributedLockHandle handle, CancellationToken ct) => gate.StreamAsync(handle, ct));
        orders.MapGet("/move/{to}", static (int id, int to, IDistributedLockHandle handle) => handle.HolderPath?.Value)
            .RequireLock("orders/{to}", TimeSpan.Zero);
        orders.MapGet("/limited", static (int id, HandlerGate gate, IDistributedLockHandle handle) => gate.PassAsync(handle, default))
            .RequireLock("orders/{id}", timeout: null, TimeSpan.FromSeconds(1));
        orders.MapGet("/nested", static (int id, IDistributedLockProvider locks) =>
            locks.RunAsync($"orders/{id}", TimeSpan.Zero, static _ => Task.FromResult(Results.Ok())));
        orders.MapGet("/events", static async (int id, HttpResponse response, HandlerGate gate, IDistributedLockHandle handle) =>
        {
            response.ContentType = "text/event-stream; charset=utf-8";
            await response.Body.FlushAsync();
            await gate.PassAsync(handle, default);
        });
        orders.MapGet("/quiet-events", static (int id, HandlerGate gate, IDistributedLockHandle handle, CancellationToken ct) =>
            Results.ServerSentEvents(gate.StreamLateAsync(handle, ct)));
        orders.MapGet("/by-hand", static (int id, HandlerGate gate, IDistributedLockHandle handle, IDistributedLockProvider locks) =>
            locks.RunAsync("by-hand", ct => gate.PassAsync(handle, ct)));
        orders.MapGet("/pick/{to}", static (int id, int to, string name, HandlerGate gate, IRequestLocks held) => gate.PassAsync(held[name], default))
            .RequireLock("orders/{to}", TimeSpan.Zero);
        api.MapGet("/own-lock", static (IDistributedLockProvider locks) =>
            locks.RunAsync("own", TimeSpan.FromSeconds(5), static _ => Task.FromResult("done")));
        api.MapGet("/later", static (HandlerGate gate, IDistributedLockProvider locks) =>
        {
            _ = Task.Run(async () =>
            {
                await gate.Opened.Task;
                gate.Entered.SetResult(await locks.CreateLock("later").AcquireAsync());
            });
        });
        api.MapGet("/names", static (string? name) => name).RequireLock("names/{name}", TimeSpan.Zero);
        api.MapGet("/patient", static () => "done").RequireLock("patient");
        api.MapGet("/bundle/{id}", static ([AsParameters] Bundle bundle) => bundle.Gate.PassAsync(bundle.Handle, bundle.Token))
            .RequireLock("orders/{bundle.Id}", TimeSpan.Zero);
        api.MapGet("/typed/{key}/{amount}/{day}", static ([FromRoute(Name = "key")] Guid id, decimal amount, DayOfWeek day) => "free")
            .RequireLock("typed/{key}-{amount}-{day}", TimeSpan.Zero);
    }

    internal sealed record Bundle(int Id, HandlerGate Gate, IDistributedLockHandle Handle, CancellationToken Token);
}

/// <summary>Stops a handler until the test lets it continue.</summary>
public sealed class HandlerGate
{
    public TaskCompletionSource<IDistributedLockHandle> Entered { get; private set; } = new();

    public TaskCompletionSource Opened { get; private set; } = new();

    public void Reset() =>
        (Entered, Opened) = (new(TaskCreationOptions.RunContinuationsAsynchronously), new(TaskCreationOptions.RunContinuationsAsynchronously));

    public async Task<string> PassAsync(IDistributedLockHandle handle, CancellationToken cancellationToken)
    {
        Entered.SetResult(handle);
        await Opened.Task.WaitAsync(Hang.Limit, cancellationToken);
        return "done";
    }

    public async IAsyncEnumerable<string> StreamLateAsync(IDistributedLockHandle handle, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        yield return await PassAsync(handle, cancellationToken);
    }

    public async IAsyncEnumerable<string> StreamAsync(IDistributedLockHandle handle, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        yield return "first";
        yield return await PassAsync(handle, cancellationToken);
    }
}

[ApiController]
[Route("mvc/orders/{id}")]
[RequireLock("orders/{id}", TimeoutMilliseconds = 0)]
public sealed class OrdersController(HandlerGate gate, IDistributedLockHandle handle) : ControllerBase
{
    [HttpGet("pay")]
    public string? Pay(int id) => handle.HolderPath?.Value;

    [HttpGet("secret")]
    [Authorize]
    public int Secret(int id) => id;

    [HttpGet("work")]
    public Task<string> WorkAsync(int id, CancellationToken ct) => gate.PassAsync(handle, ct);

    [HttpGet("deaf")]
    public Task<string> DeafAsync(int id) => gate.PassAsync(handle, default);

    [HttpGet("stream")]
    public IAsyncEnumerable<string> StreamAsync(int id, CancellationToken ct) => gate.StreamAsync(handle, ct);

    [HttpGet("move/{to}")]
    [RequireLock("orders/{to}", TimeoutMilliseconds = 0)]
    public string? Move(int id, int to) => handle.HolderPath?.Value;

    [HttpGet("pick/{to}")]
    [RequireLock("orders/{to}", TimeoutMilliseconds = 0)]
    public Task<string> PickAsync(int id, int to, string name, IRequestLocks held) => gate.PassAsync(held[name], default);

    [HttpGet("limited")]
    [RequireLock("orders/{id}", MaximumHoldTimeMilliseconds = 1000)]
    public Task<string> LimitedAsync(int id) => gate.PassAsync(handle, default);
}
