// The instances share 60 devices. Any instance accepts a command, and forwards it to the instance that runs the device.
// The status 503 means that the command has not run, so a client can safely send it again.
using System.Net;
using System.Reactive;
using System.Reactive.Linq;
using System.Reactive.Subjects;
using System.Reactive.Threading.Tasks;
using Coordination.Recipes;
using Gateway;
using Microsoft.AspNetCore.Http.Features;
using Yarp.ReverseProxy.Forwarder;
using Yarp.ReverseProxy.Transforms;
using Yarp.ReverseProxy.Transforms.Builder;

const string DevicesPath = "/workers/devices";
const string ForwardedHeader = "Gateway-Forwarded";

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Logging.AddFilter("Microsoft.AspNetCore", LogLevel.Warning).AddFilter("Yarp", LogLevel.Warning);
string self = builder.Configuration["urls"] ?? throw new InvalidOperationException("Pass --urls with one address that the other instances can reach.");
string[] ids = [.. Enumerable.Range(1, 60).Select(static number => $"{number}")];
using var listed = new BehaviorSubject<string[]>(ids);
builder.Services.AddHttpForwarder().AddSingleton<Devices>();
builder.AddCoordination().AddPartitionedService<Devices>(DevicesPath, _ => listed, options => options.Identity = self);

// In development, the sample runs its own server unless one is configured.
string? servers = builder.Configuration.GetConnectionString("Coordination") ?? builder.Configuration["Coordination:ConnectionString"];
if (servers is null && builder.Environment.IsDevelopment())
    builder.Services.AddEmbeddedCoordinationServer();

WebApplication app = builder.Build();
IObservable<PartitionOwners> changes = app.Services.GetRequiredKeyedService<IObservable<PartitionOwners>>(DevicesPath);
PartitionOwners owners = PartitionOwners.Unknown;
using IDisposable subscription = changes.Subscribe(latest => owners = latest);
using var http = new HttpMessageInvoker(new SocketsHttpHandler
{
    UseProxy = false,
    UseCookies = false,
    AllowAutoRedirect = false,
    ConnectTimeout = TimeSpan.FromSeconds(2),
});

// HTTP/2 requests to an owner that does not answer would try to connect one after another, so their timeouts would add up.
var config = new ForwarderRequestConfig { Version = HttpVersion.Version11 };

// If the connection breaks, HttpClient repeats a request that waits for 100 Continue, which would hide that the command may have run.
HttpTransformer withoutExpect = app.Services.GetRequiredService<ITransformBuilder>().Create(static rules => rules.AddRequestHeaderRemove("Expect"));

ISubject<Unit> forwarded = Subject.Synchronize(new Subject<Unit>());

app.MapPost("/devices/{id}", async (string id, string command, HttpContext context, Devices devices, IHttpForwarder forwarder) =>
{
    if (!ids.Contains(id, StringComparer.Ordinal))
        return Results.NotFound();

    if (context.Request.Headers.ContainsKey(ForwardedHeader))
        forwarded.OnNext(Unit.Default);

    // The owners are only a hint, so the devices that this instance really runs decide.
    if (await devices.TrySendAsync(id, command))
        return Results.Text(self);

    // Two instances can disagree while a device moves, so a request is forwarded at most once.
    if (owners.OwnerOf(id) is not { } owner || owner == self || !context.Request.Headers.TryAdd(ForwardedHeader, "1"))
        return Results.StatusCode(StatusCodes.Status503ServiceUnavailable);

    // HttpClient also repeats a request without content. With this length, YARP sends empty content.
    if (!context.Features.GetRequiredFeature<IHttpRequestBodyDetectionFeature>().CanHaveBody)
        context.Request.ContentLength = 0;

    // Without a connection, nothing was sent. After any other failure the command may have run, so YARP's 502 or 504 stays.
    await forwarder.SendAsync(context, owner, http, config, withoutExpect);
    return IsConnectFailure(context.GetForwarderErrorFeature()?.Exception)
        ? Results.StatusCode(StatusCodes.Status503ServiceUnavailable)
        : Results.Empty;
});

// Call this before you stop an instance. It waits until all devices are assigned to others. In production, require authorization.
app.MapPost("/drain", async (CancellationToken ct) =>
{
    listed.OnNext([]);
    await changes.FirstAsync(latest => ids.All(id => latest.OwnerOf(id) is { } owner && owner != self)).ToTask(ct);

    // An instance that is reconnecting to the servers still forwards here, and would get 502 when this one closes the connection.
    await forwarded.Buffer(TimeSpan.FromSeconds(1)).Take(5).Any(static requests => requests.Count == 0).ToTask(ct);
});

await app.RunAsync();

static bool IsConnectFailure(Exception? error) => error switch
{
    HttpRequestException e => e.HttpRequestError
        is HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError or HttpRequestError.SecureConnectionError,

    // SocketsHttpHandler reports its ConnectTimeout this way. YARP's own timeout has no such inner exception.
    OperationCanceledException { InnerException: TimeoutException } => true,
    _ => false,
};
