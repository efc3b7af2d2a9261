using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;

namespace Coordination.Aspire.Tests;

/// <summary>Receives the OTLP exports of an application's projects, in place of Aspire's dashboard.</summary>
internal sealed class TraceCollector : IAsyncDisposable
{
    private readonly ConcurrentQueue<byte[]> _exports = new();
    private readonly WebApplication _app;

    private TraceCollector()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        _app = builder.Build();
        _app.Run(async context =>
        {
            using var body = new MemoryStream();
            await context.Request.Body.CopyToAsync(body, context.RequestAborted);
            if (context.Request.Path == "/v1/traces")
                _exports.Enqueue(body.ToArray());
        });
    }

    public static async Task<TraceCollector> StartAsync(IDistributedApplicationBuilder application)
    {
        var collector = new TraceCollector();
        await collector._app.StartAsync();
        foreach (ProjectResource project in application.Resources.OfType<ProjectResource>())
        {
            application.CreateResourceBuilder(project)
                .WithEnvironment("OTEL_EXPORTER_OTLP_ENDPOINT", collector._app.Urls.Single())
                .WithEnvironment("OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf");
        }

        return collector;
    }

    /// <summary>
    /// Whether a single export contains both the trace ID and the text. Protocol Buffers store both as plain bytes, so no parsing is
    /// needed.
    /// </summary>
    public bool Has(string traceId, string text) => _exports.Any(export =>
        export.AsSpan().IndexOf(Convert.FromHexString(traceId)) >= 0 && export.AsSpan().IndexOf(Encoding.UTF8.GetBytes(text)) >= 0);

    public ValueTask DisposeAsync() => _app.DisposeAsync();
}
