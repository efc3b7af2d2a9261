using System.Collections.Concurrent;
using Microsoft.AspNetCore.Hosting;

namespace Coordination.Frameworks.Tests;

/// <summary>Stands in for collectors, authorities and backends on loopback. It answers with the request's path unless it has a document.</summary>
public sealed class MockService : IAsyncDisposable
{
    private readonly WebApplication _app;

    public MockService()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        _app = builder.Build();
        _app.Run(context =>
        {
            string path = context.Request.Path.ToString();
            Requests.Enqueue(path);
            return Documents.TryGetValue(path, out object? document) ? context.Response.WriteAsJsonAsync(document) : context.Response.WriteAsync(path);
        });
    }

    public string Url => _app.Urls.Single();

    public ConcurrentQueue<string> Requests { get; } = new();

    public ConcurrentDictionary<string, object> Documents { get; } = new();

    public Task StartAsync() => _app.StartAsync();

    public ValueTask DisposeAsync() => _app.DisposeAsync();
}
