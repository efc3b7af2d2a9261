using System.Text.Json;
using System.Text.Json.Nodes;
using Coordination.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Coordination.Dashboard;

/// <summary>The routes of one dashboard. The API is private to the dashboard's own scripts.</summary>
internal sealed class DashboardEndpoints
{
    private const string ContentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
        + "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'";

    private readonly AccessGuard _guard;

    /// <summary>
    /// Created on the first request, because resolving the client opens its connection. If a race creates two backends, the unused one is
    /// harmless, because it has not started any work.
    /// </summary>
    private readonly Lazy<DashboardBackend> _backend;

    public DashboardEndpoints(IServiceProvider services, CoordinationDashboardOptions options)
    {
        _guard = new(options, services.GetService<IHostEnvironment>()?.IsDevelopment() == true);
        if (_guard.IsClosed)
            new OneLineLogger(services.GetRequiredService<ILoggerFactory>().CreateLogger(DashboardLog.Category)).DashboardClosed();
        _backend = new(() => new(services, options), LazyThreadSafetyMode.PublicationOnly);
    }

    public void Map(IEndpointRouteBuilder group)
    {
        group.MapGet("/", Guarded(EmbeddedAssets.SendPageAsync, isFile: true));
        group.MapGet("/assets/{asset}", Guarded(EmbeddedAssets.SendAssetAsync, isFile: true));
        group.MapGet("/api/{view}", Guarded(ReadAsync));
        group.MapPost("/api/check", Write(static (backend, change, token) => backend.Editor.CheckAsync(change, token)));
        group.MapPost("/api/save", Write(static (backend, change, token) => backend.Editor.SaveAsync(change, token)));
        group.MapPost("/api/delete", Write(static (backend, change, token) => backend.Editor.DeleteAsync(change, token)));
        group.MapPost("/api/rollback", Write(static (backend, change, token) => backend.Editor.RollBackAsync(change, token)));
        group.MapPost("/api/undo", Write(static (backend, change, token) => backend.Editor.UndoAsync(change, token)));
        group.MapPost("/api/purge", Write(static (backend, change, token) => backend.Editor.PurgeAsync(change, token)));
        group.MapPost("/api/release", Write(static (backend, change, token) => backend.Holders.RequestReleaseAsync(change, token)));
        group.MapPost("/api/break", Write(static (backend, change, token) => backend.Holders.BreakAsync(change, token)));
        group.MapPost("/api/handover", Write(static (backend, change, token) => backend.Holders.HandOverAsync(change, token)));
        group.MapPost("/api/jobs/trigger", Write(static (backend, change, token) => backend.Jobs.TriggerAsync(change, token)));
        group.MapPost("/api/jobs/pause", Write(static (backend, change, token) => backend.Jobs.PauseAsync(change, token)));
        group.MapPost("/api/jobs/resume", Write(static (backend, change, token) => backend.Jobs.ResumeAsync(change, token)));
        group.MapPost("/api/jobs/cancel", Write(static (backend, change, token) => backend.Jobs.CancelAsync(change, token)));
        group.MapPost("/api/jobs/rerun", Write(static (backend, change, token) => backend.Jobs.RerunAsync(change, token)));
        group.MapPost("/api/queues/retry", Write(static (backend, change, token) => backend.Queues.RetryAsync(change, token)));
        group.MapPost("/api/queues/delete", Write(static (backend, change, token) => backend.Queues.DeleteAsync(change, token)));
    }

    private static async Task SendAsync(HttpContext context, Action<Utf8JsonWriter> write)
    {
        context.Response.ContentType = "application/json; charset=utf-8";
        await using (var writer = new Utf8JsonWriter(context.Response.BodyWriter))
            write(writer);
        await context.Response.BodyWriter.FlushAsync(context.RequestAborted);
    }

    private RequestDelegate Guarded(RequestDelegate handle, bool isFile = false) => async context =>
    {
        IHeaderDictionary headers = context.Response.Headers;
        headers.ContentSecurityPolicy = ContentSecurityPolicy;
        headers.XContentTypeOptions = "nosniff";
        headers.CacheControl = "no-store";
        headers["Referrer-Policy"] = "same-origin";
        headers["Cross-Origin-Resource-Policy"] = "same-origin";
        try
        {
            if (await _guard.AdmitAsync(context, isFile))
                await handle(context);
        }
        catch (RequestRejectedException rejection)
        {
            context.Response.StatusCode = rejection.Status;
            context.Response.ContentType = "text/plain; charset=utf-8";
            await context.Response.WriteAsync(rejection.Message, context.RequestAborted);
        }
    };

    private async Task ReadAsync(HttpContext context)
    {
        _guard.RequireSameOrigin(context.Request);
        bool canWrite = await _guard.CanWriteAsync(context);
        DashboardBackend backend = _backend.Value;
        ReadResult? result = await backend.ReadAsync(ViewRequest.From(context.Request));
        string? problem = backend.Connection.FindProblem();
        await SendAsync(context, writer =>
        {
            writer.WriteStartObject();
            writer.WriteNumber("now", DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
            writer.WriteBoolean("canWrite", canWrite);
            writer.WriteBoolean("connected", problem is null);
            writer.WriteString("problem", problem);
            writer.WriteString("server", backend.Client.Session.Server?.ToString());
            writer.WriteString("error", result?.Error);
            writer.WriteNumber("age", (long)(result?.Age.TotalMilliseconds ?? 0));
            writer.WriteNumber("scanAge", (long)(result?.ScanAge.TotalMilliseconds ?? 0));
            writer.WritePropertyName("data");
            writer.WriteRawValue(result?.Json ?? "null"u8, skipInputValidation: true);
            writer.WriteEndObject();
        });
    }

    private RequestDelegate Write(Func<DashboardBackend, ZnodeChange, CancellationToken, Task<JsonObject>> apply) => Guarded(async context =>
    {
        await _guard.RequireWriterAsync(context);
        ZnodeChange change = await ZnodeChange.ReadAsync(context);
        JsonObject reply = await _backend.Value.WriteAsync(apply, change, context.RequestAborted);
        await SendAsync(context, writer => reply.WriteTo(writer));
    });
}
