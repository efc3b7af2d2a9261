using System.Net;
using System.Reflection;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Mvc;
using Microsoft.AspNetCore.Mvc.ApplicationParts;
using Microsoft.AspNetCore.Mvc.Controllers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Coordination.Integrations.Tests;

/// <summary>An application on Kestrel with plain <c>AddCoordination</c>. It runs a test's handler as a minimal API or as a controller action.</summary>
internal sealed class PlainApplication(EmbeddedServer server) : IAsyncDisposable
{
    public static readonly string[] Endpoints = ["/api", "/mvc"];

    private WebApplication _app = null!;

    public HttpClient Http { get; } =
        new(new SocketsHttpHandler { UseProxy = false, AutomaticDecompression = DecompressionMethods.All }) { Timeout = Hang.Limit };

    public Func<HttpContext, Task<object?>> Handler { get; set; } = null!;

    public IServiceProvider Services => _app.Services;

    public IDistributedLockProvider Locks => Services.GetRequiredService<IDistributedLockProvider>();

    public ICoordinationClient Client => Services.GetRequiredService<ICoordinationClient>();

    /// <param name="errors">The kind of <c>UseExceptionHandler</c>. Development also has the developer exception page, as in the default host.</param>
    public async Task StartAsync(
        string environment = "Production", string errors = "none", Action<ICoordinationBuilder>? add = null, Action<WebApplication>? use = null)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new() { EnvironmentName = environment });
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Logging.AddFakeLogging();
        ICoordinationBuilder coordination = builder.AddCoordination(server.ConnectionString + ServerFixture.NewChroot()).UseTestClock();
        builder.Services.AddSingleton(this).AddRouting().AddControllers().ConfigureApplicationPartManager(static parts =>
        {
            parts.ApplicationParts.Clear();
            parts.FeatureProviders.Add(new OnlyController());
        });
        if (errors.EndsWith("problem details", StringComparison.Ordinal))
            builder.Services.AddProblemDetails();
        add?.Invoke(coordination);
        _app = builder.Build();
        if (_app.Environment.IsDevelopment())
            _app.UseDeveloperExceptionPage();
        if (errors == "problem details")
            _app.UseExceptionHandler();
        if (errors.StartsWith("page", StringComparison.Ordinal))
            _app.UseExceptionHandler("/error");
        use?.Invoke(_app);
        _app.Map("/error", static () => "Sorry.");
        _app.Map("/api", async (HttpRequest request) => await Handler(request.HttpContext) ?? Results.Empty);
        _app.MapControllers();
        await _app.StartAsync();
        Http.BaseAddress = new(_app.Urls.Single());
    }

    /// <summary>Deletes a holder's znode, and waits until the holder has noticed.</summary>
    public async Task LoseAsync(IFenced holder)
    {
        await Client.DeleteAsync(holder.HolderPath!.Value);
        Assert.False(await holder.ConfirmAsync());
        await Task.Delay(Hang.Limit, holder.HandleLostToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Takes a new queue item, which is lost only with its session.</summary>
    public async Task<IQueueItem> TakeItemAsync()
    {
        IDistributedQueue queue = Client.CreateQueue($"/{Guid.NewGuid():N}");
        await queue.PutAsync("work"u8.ToArray());
        return await queue.TakeAsync().FirstAsync();
    }

    public async Task LoseSessionAsync(CancellationToken lost)
    {
        await server.ExpireSessionAsync(Client.Session.Id, CancellationToken.None);
        await Task.Delay(Hang.Limit, lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Client.ConnectAsync(CancellationToken.None);
    }

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        if (_app is not null)
            await _app.DisposeAsync();
    }

    [ApiController]
    internal sealed class PlainController(PlainApplication application) : ControllerBase
    {
        [HttpGet("mvc")]
        public async Task<IActionResult> RunAsync() => await application.Handler(HttpContext) is { } value ? new ObjectResult(value) : Empty;
    }

    private sealed class OnlyController : IApplicationFeatureProvider<ControllerFeature>
    {
        public void PopulateFeature(IEnumerable<ApplicationPart> parts, ControllerFeature feature) =>
            feature.Controllers.Add(typeof(PlainController).GetTypeInfo());
    }
}
