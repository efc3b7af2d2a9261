using System.IO.Compression;
using System.Net;
using System.Net.WebSockets;
using System.Text;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.ResponseCompression;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Coordination.Integrations.Tests;

/// <summary>A handler that stops streaming when it loses its own lock must not appear to have sent everything.</summary>
public sealed class LostStreamTests(ServerFixture server) : IClassFixture<ServerFixture>, IAsyncDisposable
{
    private const string Aborted = "aborted";
    private const string Locked = "/locked";

    private readonly PlainApplication _app = new(server.Server);

    /// <summary>Counts the requests that have left the middleware. A cache can store a response after the caller has received it.</summary>
    private readonly SemaphoreSlim _ended = new(0);

    /// <summary>The last exception that left the middleware.</summary>
    private Exception? _failure;

    public async ValueTask DisposeAsync()
    {
        await _app.DisposeAsync();
        _ended.Dispose();
    }

    [Theory]
    [InlineData("Production", "none")]
    [InlineData("Production", "page")]
    [InlineData("Development", "none")]
    [InlineData("Development", "problem details")]
    public async Task Rows_that_end_with_a_lost_lock_are_aborted(string environment, string errors)
    {
        await _app.StartAsync(environment, errors);

        foreach (string endpoint in PlainApplication.Endpoints)
        {
            _app.Handler = _ => Task.FromResult<object?>(RowsAsync(loses: true));
            Assert.Equal(Aborted, await OutcomeAsync(endpoint));
            _app.Handler = _ => Task.FromResult<object?>(RowsAsync(loses: false));
            Assert.Equal("200 [1,2]", await OutcomeAsync(endpoint));
        }

        async IAsyncEnumerable<int> RowsAsync(bool loses)
        {
            await using IDistributedLockHandle handle = await AcquireAsync("rows");
            yield return 1;
            if (loses)
                await _app.LoseAsync(handle);
            if (!handle.HandleLostToken.IsCancellationRequested)
                yield return 2;
        }
    }

    [Theory]
    [InlineData("queue item")]
    [InlineData("one of two locks")]
    [InlineData("one of two leases")]
    [InlineData("downgraded")]
    [InlineData("inner")]
    [InlineData("outer")]
    [InlineData("disposed after the pipeline")]
    [InlineData("buffered")]
    public async Task A_response_is_aborted_whichever_hold_it_lost(string kind)
    {
        await StartAsync(async response =>
        {
            if (kind == "buffered")
            {
                response.ContentType = "text/csv";
                await using var writer = new StreamWriter(response.Body);
                await using IDistributedLockHandle handle = await AcquireAsync("rows");
                await writer.WriteAsync("row");
                await _app.LoseAsync(handle);
                return;
            }

            await response.WriteAsync("row");
            await LoseAsync(kind, response);
        });

        Assert.Equal(Aborted, await OutcomeAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_request_that_took_the_lock_again_succeeds_unless_it_lost_that_too(bool disposesFirst)
    {
        bool losesAgain = false;
        await StartAsync(async response =>
        {
            await using IDistributedLockHandle first = await AcquireAsync("rows");
            await response.WriteAsync("1");
            await _app.LoseAsync(first);
            if (disposesFirst)
                await first.DisposeAsync();
            await using IDistributedLockHandle second = await AcquireAsync("rows");
            await response.WriteAsync("2");
            if (losesAgain)
                await _app.LoseAsync(second);
        });

        Assert.Equal("200 12", await OutcomeAsync());
        losesAgain = true;
        Assert.Equal(Aborted, await OutcomeAsync());
    }

    [Theory]
    [InlineData("other", Aborted)]
    [InlineData("other rows", "200 12")]
    public async Task Only_a_new_hold_of_the_same_lock_clears_a_loss(string laterLocks, string expected)
    {
        await StartAsync(async response =>
        {
            await using (IDistributedLockHandle handle = await AcquireAsync("rows"))
            {
                await response.WriteAsync("1");
                await _app.LoseAsync(handle);
            }

            foreach (string name in laterLocks.Split(' '))
                await (await AcquireAsync(name)).DisposeAsync();
            await response.WriteAsync("2");
        });

        Assert.Equal(expected, await OutcomeAsync());
    }

    [Theory]
    [InlineData("br")]
    [InlineData("gzip")]
    public async Task Compressed_rows_that_end_with_a_lost_lock_are_aborted(string encoding)
    {
        await StartBehindAsync(encoding);

        foreach (string endpoint in (string[])[.. PlainApplication.Endpoints, Locked])
        {
            _app.Handler = context => Task.FromResult<object?>(RowsAsync(context, loses: true));
            Assert.Equal(Aborted, await OutcomeAsync(endpoint));
            _app.Handler = context => Task.FromResult<object?>(RowsAsync(context, loses: false));
            Assert.Equal("200 [1,2]", await OutcomeAsync(endpoint));
        }

        async IAsyncEnumerable<int> RowsAsync(HttpContext context, bool loses)
        {
            await using IDistributedLockHandle handle = await HandleOfAsync(context);
            yield return 1;
            await context.Response.Body.FlushAsync();
            Assert.Equal(encoding, context.Response.Headers.ContentEncoding);
            if (loses)
                await _app.LoseAsync(handle);
            else
                yield return 2;
        }
    }

    [Theory]
    [InlineData(true, "503 {")]
    [InlineData(false, "200 [1]")]
    public async Task Rows_that_wait_in_the_compressor_are_replaced_after_a_loss(bool loses, string expected)
    {
        _app.Handler = async context =>
        {
            context.Response.ContentType = "application/json";
            await using (IDistributedLockHandle handle = await HandleOfAsync(context))
            {
                await context.Response.Body.WriteAsync("[1"u8.ToArray());
                Assert.False(context.Response.HasStarted);
                if (loses)
                    await _app.LoseAsync(handle);
            }

            await context.Response.Body.WriteAsync("]"u8.ToArray());
            return null;
        };
        await StartBehindAsync("br");

        Assert.StartsWith(expected, await OutcomeAsync(), StringComparison.Ordinal);
        Assert.StartsWith(expected, await OutcomeAsync(Locked), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/api")]
    [InlineData("/mvc")]
    public async Task Rows_that_wait_in_a_middlewares_buffer_are_replaced_after_a_loss(string endpoint)
    {
        await StartBehindAsync("buffer");

        _app.Handler = context => Task.FromResult<object?>(RowsAsync(context, loses: true));
        Assert.StartsWith("503 {", await OutcomeAsync(endpoint), StringComparison.Ordinal);
        _app.Handler = context => Task.FromResult<object?>(RowsAsync(context, loses: false));
        Assert.Equal("200 [1,2]", await OutcomeAsync(endpoint));

        async IAsyncEnumerable<int> RowsAsync(HttpContext context, bool loses)
        {
            await using IDistributedLockHandle handle = await HandleOfAsync(context);
            yield return 1;
            if (loses)
                await _app.LoseAsync(handle);
            else
                yield return 2;
        }
    }

    [Theory]
    [InlineData("completed", "/api")]
    [InlineData("completed", "/mvc")]
    [InlineData("completed", Locked)]
    [InlineData("known length", "/api")]
    [InlineData("released", "/api")]
    [InlineData("fallback", "/api")]
    public async Task A_whole_response_in_a_middlewares_buffer_survives_a_loss(string kind, string endpoint)
    {
        _app.Handler = async context =>
        {
            context.Response.ContentLength = kind == "known length" ? 3 : null;
            await using (IDistributedLockHandle handle = await HandleOfAsync(context))
            {
                if (kind != "fallback")
                    await context.Response.WriteAsync("row");
                if (kind == "completed")
                    await context.Response.CompleteAsync();
                if (kind != "released")
                    await _app.LoseAsync(handle);
            }

            if (kind == "released")
                await _app.LoseSessionAsync(_app.Client.Session.Lost);
            if (kind == "fallback")
                await context.Response.WriteAsync("row");
            return null;
        };
        await StartBehindAsync("buffer");

        Assert.Equal("200 row", await OutcomeAsync(endpoint));
    }

    [Fact]
    public async Task An_actions_endpoint_is_the_one_that_the_data_source_lists()
    {
        Endpoint? inMiddleware = null, inAction = null;
        _app.Handler = context =>
        {
            inAction = context.GetEndpoint();
            return Task.FromResult<object?>("row");
        };
        await _app.StartAsync(use: app => app.Use((context, next) =>
        {
            inMiddleware = context.GetEndpoint();
            return next(context);
        }));

        Assert.Equal("200 row", await OutcomeAsync("/mvc"));
        Assert.Contains(inMiddleware, _app.Services.GetRequiredService<EndpointDataSource>().Endpoints);
        Assert.Same(inMiddleware, inAction);
    }

    [Fact]
    public async Task An_actions_own_exception_is_not_replaced_after_a_loss()
    {
        var own = new InvalidDataException();
        _app.Handler = async context =>
        {
            await using IDistributedLockHandle handle = await AcquireAsync("rows");
            await context.Response.WriteAsync("row");
            await _app.LoseAsync(handle);
            throw own;
        };
        await StartBehindAsync("none");

        await Assert.ThrowsAsync<HttpRequestException>(() => _app.Http.GetAsync("/mvc"));

        Assert.Same(own, _failure);
    }

    [Theory]
    [InlineData("response cache", "/api", "1.1")]
    [InlineData("response cache", "/api", "1.0")]
    [InlineData("response cache", "/mvc", "1.1")]
    [InlineData("response cache", Locked, "1.1")]
    [InlineData("output cache", Locked, "1.1")]
    public async Task A_cache_stores_only_a_complete_response(string cache, string endpoint, string version)
    {
        int calls = 0;
        _app.Handler = async context =>
        {
            context.Response.Headers.CacheControl = "public,max-age=3600";
            await using IDistributedLockHandle handle = await HandleOfAsync(context);
            await context.Response.WriteAsync(FormattableString.Invariant($"call {++calls}"));
            if (calls == 1)
                await _app.LoseAsync(handle);
            return null;
        };
        await StartBehindAsync(cache);
        _app.Http.DefaultRequestVersion = Version.Parse(version);

        Assert.Equal(Aborted, await OutcomeAsync(endpoint));
        Assert.True(await _ended.WaitAsync(Hang.Limit));
        Assert.Equal("200 call 2", await OutcomeAsync(endpoint));
        Assert.True(await _ended.WaitAsync(Hang.Limit));
        Assert.Equal("200 call 2", await OutcomeAsync(endpoint));
    }

    [Theory]
    [InlineData("none", "/api", "1.1")]
    [InlineData("none", "/api", "1.0")]
    [InlineData("none", "/mvc", "1.1")]
    [InlineData("none", "/middleware", "1.1")]
    [InlineData("none", Locked, "1.0")]
    [InlineData("br", "/api", "1.1")]
    [InlineData("response cache", "/api", "1.1")]
    [InlineData("output cache", "/api", "1.1")]
    public async Task A_response_that_the_handler_completes_after_a_loss_ends_normally(string middleware, string endpoint, string version)
    {
        var aborted = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        _app.Handler = async context =>
        {
            AbortRecorder.Install(context, aborted);
            context.Response.ContentType = "text/plain";
            await using IDistributedLockHandle handle = await HandleOfAsync(context);
            await context.Response.WriteAsync("row ");
            await _app.LoseAsync(handle);
            await context.Response.WriteAsync("error");
            await context.Response.CompleteAsync();
            return null;
        };
        await StartBehindAsync(middleware);
        _app.Http.DefaultRequestVersion = Version.Parse(version);

        Assert.Equal("200 row error", await OutcomeAsync(endpoint));
        Assert.False(await aborted.Task.WaitAsync(Hang.Limit));
        Assert.DoesNotContain(_app.Services.GetFakeLogCollector().GetSnapshot(), static log => log.Level >= LogLevel.Error);
    }

    [Fact]
    public async Task A_WebSocket_under_RequireLock_is_aborted_without_an_error()
    {
        var aborted = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        _app.Handler = async context =>
        {
            AbortRecorder.Install(context, aborted);
            using WebSocket socket = await context.WebSockets.AcceptWebSocketAsync();
            await _app.LoseAsync(await HandleOfAsync(context));
            await socket.CloseOutputAsync(WebSocketCloseStatus.NormalClosure, "lost", CancellationToken.None);
            return null;
        };
        await StartBehindAsync("WebSockets");
        using var client = new ClientWebSocket();
        using var invoker = new HttpMessageInvoker(new SocketsHttpHandler { UseProxy = false });

        await client.ConnectAsync(new($"ws://{_app.Http.BaseAddress!.Authority}{Locked}"), invoker, Cancellation).WaitAsync(Hang.Limit);

        Assert.True(await aborted.Task.WaitAsync(Hang.Limit));
        Assert.True(await _ended.WaitAsync(Hang.Limit));
        Assert.Null(_failure);
    }

    [Fact]
    public async Task A_response_of_a_middleware_is_aborted_too()
    {
        _app.Handler = async context =>
        {
            await using IDistributedLockHandle handle = await AcquireAsync("rows");
            await context.Response.WriteAsync("row");
            await _app.LoseAsync(handle);
            return null;
        };
        await StartBehindAsync("none");

        Assert.Equal(Aborted, await OutcomeAsync("/middleware"));
    }

    [Theory]
    [InlineData("error", "502 row")]
    [InlineData("fallback", "200 row")]
    [InlineData("fallback with an early content type", "200 row")]
    [InlineData("known length", "200 row")]
    [InlineData("lost after the release", "200 row")]
    [InlineData("nothing sent", "503")]
    public async Task A_response_that_is_not_cut_short_is_not_aborted(string kind, string expected)
    {
        await StartAsync(async response =>
        {
            response.StatusCode = kind == "error" ? 502 : 200;
            response.ContentLength = kind == "known length" ? 3 : null;
            response.ContentType = kind == "nothing sent" ? "text/csv" : kind.EndsWith("content type", StringComparison.Ordinal) ? "application/json" : null;
            bool isFallback = kind.StartsWith("fallback", StringComparison.Ordinal);
            await using (IDistributedLockHandle handle = await AcquireAsync("rows"))
            {
                if (!isFallback && kind != "nothing sent")
                    await response.WriteAsync("row");
                if (kind != "lost after the release")
                    await _app.LoseAsync(handle);
            }

            if (isFallback)
                await response.WriteAsync("row");
            if (kind == "lost after the release")
                await _app.LoseSessionAsync(_app.Client.Session.Lost);
        });

        Assert.StartsWith(expected, await OutcomeAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_error_event_after_the_loss_arrives_and_a_completed_response_stays(bool completes)
    {
        await StartAsync(async response =>
        {
            await using (IDistributedLockHandle handle = await AcquireAsync("rows"))
            {
                await response.WriteAsync("row ");
                await _app.LoseAsync(handle);
            }

            await response.WriteAsync("error");
            await (completes ? response.CompleteAsync() : Task.CompletedTask);
        });

        // An abort can overtake the last bytes, so one request proves little.
        for (int i = 0; i < 10; i++)
        {
            using HttpResponseMessage response = await _app.Http.GetAsync("/api", HttpCompletionOption.ResponseHeadersRead);
            using var body = new MemoryStream();
            Exception? end = await Record.ExceptionAsync(async () => await (await response.Content.ReadAsStreamAsync()).CopyToAsync(body));
            Assert.Equal(("row error", completes), (Encoding.UTF8.GetString(body.ToArray()), end is null));
        }
    }

    [Fact]
    public async Task Output_caching_stores_only_a_complete_response()
    {
        int calls = 0;
        _app.Handler = async context =>
        {
            await using IDistributedLockHandle handle = await AcquireAsync("rows");
            await context.Response.WriteAsync(FormattableString.Invariant($"call {++calls}"));
            if (calls == 1)
                await _app.LoseAsync(handle);
            return null;
        };
        await _app.StartAsync(
            add: static coordination => coordination.Services.AddOutputCache(static cache => cache.AddBasePolicy(static policy => policy.Expire(Hang.Limit))),
            use: static app => app.UseOutputCache());

        Assert.Equal([Aborted, "200 call 2", "200 call 2"], [await OutcomeAsync(), await OutcomeAsync(), await OutcomeAsync()]);
    }

    [Theory]
    [InlineData(false, "200 row")]
    [InlineData(true, Aborted)]
    public async Task A_term_that_ends_with_its_requests_own_latch_is_not_lost(bool loses, string expected)
    {
        await StartAsync(async response =>
        {
            await using ILeaderLatch latch = _app.Client.CreateLeaderLatch("/leader");
            LeaderTerm term = await latch.WaitForLeadershipAsync();
            await response.WriteAsync("row");
            if (loses)
                await _app.LoseAsync(term);
        });

        Assert.Equal(expected, await OutcomeAsync());
    }

    [Theory]
    [InlineData(HttpProtocols.Http1)]
    [InlineData(HttpProtocols.Http2)]
    public async Task A_WebSocket_is_left_alone(HttpProtocols protocol)
    {
        var aborted = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        await StartAsync(
            async response =>
            {
                AbortRecorder.Install(response.HttpContext, aborted);
                using WebSocket socket = await response.HttpContext.WebSockets.AcceptWebSocketAsync();
                await using (IDistributedLockHandle handle = await AcquireAsync("rows"))
                    await _app.LoseAsync(handle);
                await socket.CloseAsync(WebSocketCloseStatus.NormalClosure, "lost", CancellationToken.None);
            },
            protocol);
        using var client = new ClientWebSocket();
        client.Options.HttpVersion = protocol == HttpProtocols.Http2 ? HttpVersion.Version20 : HttpVersion.Version11;
        client.Options.HttpVersionPolicy = HttpVersionPolicy.RequestVersionExact;
        using var invoker = new HttpMessageInvoker(new SocketsHttpHandler { UseProxy = false });

        await client.ConnectAsync(new($"ws://{_app.Http.BaseAddress!.Authority}/api"), invoker, Cancellation).WaitAsync(Hang.Limit);
        Assert.Equal("lost", (await client.ReceiveAsync(new ArraySegment<byte>(new byte[1]), Cancellation).WaitAsync(Hang.Limit)).CloseStatusDescription);
        await client.CloseOutputAsync(WebSocketCloseStatus.NormalClosure, null, Cancellation);

        Assert.False(await aborted.Task.WaitAsync(Hang.Limit));
        Assert.DoesNotContain(_app.Services.GetFakeLogCollector().GetSnapshot(), static log => log.Exception is LockLostException);
    }

    [Theory]
    [InlineData("0", Aborted)]
    [InlineData("14", "200 row")]
    public async Task A_gRPC_stream_is_aborted_only_if_it_reports_success(string status, string expected)
    {
        await StartAsync(
            async response =>
            {
                response.ContentType = "application/grpc";
                await using IDistributedLockHandle handle = await AcquireAsync("rows");
                await response.WriteAsync("row");
                await _app.LoseAsync(handle);
                response.AppendTrailer("grpc-status", status);
            },
            HttpProtocols.Http2);
        (_app.Http.DefaultRequestVersion, _app.Http.DefaultVersionPolicy) = (HttpVersion.Version20, HttpVersionPolicy.RequestVersionExact);

        Assert.Equal(expected, await OutcomeAsync());
    }

    private async Task LoseAsync(string kind, HttpResponse response)
    {
        if (kind == "queue item")
        {
            await using IQueueItem item = await _app.TakeItemAsync();
            await _app.LoseSessionAsync(item.HandleLostToken);
        }
        else if (kind == "one of two locks")
        {
            await using IDistributedCompositeLockHandle both = await _app.Locks.CreateCompositeLock(["a", "b"]).AcquireAsync();
            await _app.LoseAsync(both.Holds[0]);
        }
        else if (kind == "one of two leases")
        {
            await using IDistributedSemaphoreLeases both = await _app.Locks.CreateSemaphore("rows", 2).AcquireAsync(2);
            await _app.Client.DeleteAsync(both.Leases[0].HolderPath);
            Assert.False(await both.Leases[0].ConfirmAsync());
            await Task.Delay(Hang.Limit, both.HandleLostToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        else if (kind == "downgraded")
        {
            await using IDistributedWriteLockHandle write = await _app.Locks.CreateReaderWriterLock("rows").AcquireWriteLockAsync();
            await using IDistributedLockHandle read = await write.DowngradeToReadLockAsync();
            await _app.LoseAsync(read);
        }
        else if (kind == "disposed after the pipeline")
        {
            IDistributedLockHandle handle = await AcquireAsync("rows");
            response.RegisterForDisposeAsync(handle);
            await _app.LoseAsync(handle);
        }
        else
        {
            await using IDistributedLockHandle outer = await AcquireAsync("outer");
            if (kind == "outer")
                await _app.LoseAsync(outer);
            await using IDistributedLockHandle inner = await AcquireAsync("inner");
            if (kind == "inner")
                await _app.LoseAsync(inner);
        }
    }

    private ValueTask<IDistributedLockHandle> AcquireAsync(string name) => _app.Locks.CreateLock(name).AcquireAsync();

    /// <summary>Returns the handle of <c>RequireLock</c> on that endpoint, and acquires a lock on the others.</summary>
    private ValueTask<IDistributedLockHandle> HandleOfAsync(HttpContext context) =>
        context.Request.Path == Locked ? new(context.RequestServices.GetRequiredService<IDistributedLockHandle>()) : AcquireAsync("rows");

    /// <summary>Runs the handler behind a compressor or a cache, also with <c>RequireLock</c> and without an endpoint.</summary>
    private Task StartBehindAsync(string middleware) => _app.StartAsync(
        add: coordination => coordination.Services
            .AddResponseCaching()
            .Configure<BrotliCompressionProviderOptions>(static brotli => brotli.Level = CompressionLevel.Optimal)
            .AddOutputCache(static cache => cache.AddBasePolicy(static policy => policy.Expire(Hang.Limit)))
            .AddResponseCompression(compression => compression.Providers.Add(
                middleware == "br" ? typeof(BrotliCompressionProvider) : typeof(GzipCompressionProvider))),
        use: app =>
        {
            app.Use(async (context, next) =>
            {
                try
                {
                    await next(context);
                }
                catch (Exception e)
                {
                    _failure = e;
                    throw;
                }
                finally
                {
                    _ended.Release();
                }
            });
            _ = middleware switch
            {
                "br" or "gzip" => app.UseResponseCompression(),
                "response cache" => app.UseResponseCaching(),
                "output cache" => app.UseOutputCache(),
                "buffer" => app.Use(BufferAsync),
                "WebSockets" => app.UseWebSockets(),
                _ => app,
            };
            app.Map("/middleware", branch => branch.Run(async context => await _app.Handler(context)));
            app.Map(Locked, async (HttpRequest request) => await _app.Handler(request.HttpContext) ?? Results.Empty)
                .RequireLock("endpoint", Hang.Limit);
        });

    /// <summary>Keeps the body in memory until the handler has returned, as a response logger does.</summary>
    private static async Task BufferAsync(HttpContext context, RequestDelegate next)
    {
        Stream body = context.Response.Body;
        using var buffer = new MemoryStream();
        context.Response.Body = buffer;
        try
        {
            await next(context);
            await body.WriteAsync(buffer.ToArray());
        }
        finally
        {
            context.Response.Body = body;
        }
    }

    private Task StartAsync(Func<HttpResponse, Task> write, HttpProtocols protocol = HttpProtocols.Http1)
    {
        _app.Handler = async context =>
        {
            await write(context.Response);
            return null;
        };
        return _app.StartAsync(
            add: coordination => coordination.Services.Configure<KestrelServerOptions>(
                kestrel => kestrel.ConfigureEndpointDefaults(endpoint => endpoint.Protocols = protocol)),
            use: static app => app.UseWebSockets());
    }

    private async Task<string> OutcomeAsync(string endpoint = "/api")
    {
        int errors = Errors();
        try
        {
            using HttpResponseMessage response = await _app.Http.GetAsync(endpoint);
            return $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync()}";
        }
        catch (HttpRequestException) when (Errors() == errors)
        {
            // A handler that throws also ends the connection, but logs another error first.
            return Aborted;
        }

        int Errors() => _app.Services.GetFakeLogCollector().GetSnapshot().Count(static log => log is { Level: >= LogLevel.Error, Exception: not LockLostException });
    }

    /// <summary>Reports whether a request was aborted before it completed. A client that has closed its WebSocket cannot tell.</summary>
    private sealed class AbortRecorder(TaskCompletionSource<bool> aborted) : IHttpRequestLifetimeFeature
    {
        public CancellationToken RequestAborted { get; set; }

        public static void Install(HttpContext context, TaskCompletionSource<bool> aborted)
        {
            context.Features.Set<IHttpRequestLifetimeFeature>(new AbortRecorder(aborted));
            context.Response.OnCompleted(() => Task.FromResult(aborted.TrySetResult(false)));
        }

        public void Abort() => aborted.TrySetResult(true);
    }
}
