using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace Coordination.Server.Admin;

/// <summary>
/// One HTTP port with its own Kestrel server. It never uses the application's Kestrel, where an added endpoint would replace the
/// application's URLs. It has no host and no service container, which keeps the Native AOT executable small.
/// </summary>
internal sealed class HttpPort : IHttpApplication<HttpContext>, IDisposable
{
    /// <summary>The connection limit. It is low because ZooKeeper clients and the transaction log need the file descriptors.</summary>
    private const int MaxConnections = 64;

    private readonly KestrelServer _server;
    private readonly RequestDelegate _handle;
    private readonly Action<Exception> _failed;
    private ListenOptions? _listener;

    /// <param name="idleTimeout">How long a connection can stay open without a request, or zero for no limit.</param>
    /// <param name="https">Null for plain HTTP only.</param>
    /// <param name="failed">Logs an exception that <paramref name="handle"/> threw.</param>
    public HttpPort(IPEndPoint endpoint, TimeSpan idleTimeout, HttpsConnections? https, RequestDelegate handle, Action<Exception> failed)
    {
        (_handle, _failed) = (handle, failed);
        KestrelServerOptions options = new() { AddServerHeader = false };
        options.Limits.MaxConcurrentConnections = MaxConnections;
        options.Limits.KeepAliveTimeout = idleTimeout > TimeSpan.Zero ? idleTimeout : Timeout.InfiniteTimeSpan;
        options.Limits.RequestHeadersTimeout = HttpsConnections.HandshakeTimeout;
        options.Listen(endpoint, listener =>
        {
            _listener = listener;
            listener.Protocols = HttpProtocols.Http1;
            if (https is not null)
                listener.Use(next => connection => https.ServeAsync(connection, next));
        });

        // Kestrel gets no logger, because it would log malformed headers, including Authorization.
        SocketTransportFactory sockets = new(Options.Create(new SocketTransportOptions()), NullLoggerFactory.Instance);
        _server = new KestrelServer(Options.Create(options), sockets, NullLoggerFactory.Instance);
    }

    /// <summary>The address and port. If port 0 was requested, the actual port is known only after the listener has started.</summary>
    public IPEndPoint Endpoint => _listener!.IPEndPoint!;

    /// <param name="setting">The configuration key that the error message names if the port cannot be opened.</param>
    /// <exception cref="IOException">The port cannot be opened.</exception>
    public async Task StartAsync(string setting, CancellationToken cancellationToken)
    {
        try
        {
            await _server.StartAsync(this, cancellationToken);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            throw new IOException($"Failed to bind to {Endpoint} ({setting}): {e.GetBaseException().Message}", e);
        }
    }

    /// <summary>Closes the listener and waits for requests in flight. Cancellation aborts them.</summary>
    public Task StopAsync(CancellationToken cancellationToken) => _server.StopAsync(cancellationToken);

    public void Dispose() => _server.Dispose();

    public static Task SendTextAsync(HttpContext context, int status, string text, string type = "text/plain; charset=utf-8")
    {
        byte[] body = System.Text.Encoding.UTF8.GetBytes(text);
        (context.Response.StatusCode, context.Response.ContentType, context.Response.ContentLength) = (status, type, body.Length);
        return context.Response.Body.WriteAsync(body, context.RequestAborted).AsTask();
    }

    /// <summary>Answers 405 and returns false unless the request is a GET or a HEAD.</summary>
    public static bool RequireRead(HttpContext context)
    {
        if (HttpMethods.IsGet(context.Request.Method) || HttpMethods.IsHead(context.Request.Method))
            return true;

        (context.Response.StatusCode, context.Response.Headers.Allow) = (StatusCodes.Status405MethodNotAllowed, "GET, HEAD");
        return false;
    }

    HttpContext IHttpApplication<HttpContext>.CreateContext(IFeatureCollection contextFeatures) => new DefaultHttpContext(contextFeatures);

    Task IHttpApplication<HttpContext>.ProcessRequestAsync(HttpContext context)
    {
        // Replies contain text from clients, such as paths. A browser must not interpret it as HTML.
        context.Response.Headers.XContentTypeOptions = "nosniff";
        return _handle(context);
    }

    void IHttpApplication<HttpContext>.DisposeContext(HttpContext context, Exception? exception)
    {
        if (exception is not (null or OperationCanceledException or IOException))
            _failed(exception);
    }
}
