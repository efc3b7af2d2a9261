// The instances share 60 devices. Any instance accepts a command, and forwards it to the instance that runs the device.
// The status 503 means that the command has not run, so a client can safely send it again.
using System.Reactive.Linq;
using System.Reactive.Subjects;
using System.Reactive.Threading.Tasks;
using Coordination.Recipes;
using Gateway;
using Yarp.ReverseProxy.Forwarder;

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
using var http = new HttpMessageInvoker(new SocketsHttpHandler { UseProxy = false, UseCookies = false, AllowAutoRedirect = false });

app.MapPost("/devices/{id}", async (string id, string command, HttpContext context, Devices devices, IHttpForwarder forwarder) =>
{
    if (!ids.Contains(id, StringComparer.Ordinal))
        return Results.NotFound();

    // The owners are only a hint, so the devices that this instance really runs decide.
    if (await devices.TrySendAsync(id, command))
        return Results.Text(self);

    // Two instances can disagree while a device moves, so a request is forwarded at most once.
    if (owners.OwnerOf(id) is not { } owner || owner == self || !context.Request.Headers.TryAdd(ForwardedHeader, "1"))
        return Results.StatusCode(StatusCodes.Status503ServiceUnavailable);

    // HttpClient repeats a request without content if the connection breaks, which would hide that the command may have run.
    if (context.Request.Headers.TransferEncoding.Count == 0)
        context.Request.ContentLength ??= 0;

    // Without a connection, nothing was sent. After any other failure the command may have run, so YARP's 502 or 504 stays.
    await forwarder.SendAsync(context, owner, http);
    return context.GetForwarderErrorFeature()?.Exception is HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError }
        ? Results.StatusCode(StatusCodes.Status503ServiceUnavailable)
        : Results.Empty;
});

// Call this before you stop an instance. It waits until all devices are assigned to others. In production, require authorization.
app.MapPost("/drain", async (CancellationToken ct) =>
{
    listed.OnNext([]);
    await changes.FirstAsync(latest => ids.All(id => latest.OwnerOf(id) is { } owner && owner != self)).ToTask(ct);
});

await app.RunAsync();
