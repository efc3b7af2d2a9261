using System.Net;
using System.Net.WebSockets;
using System.Text;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Coordination.Integrations.Tests;

/// <summary>A handler that stops streaming when it loses its own lock must not appear to have sent everything.</summary>
public sealed class LostStreamTests(ServerFixture server) : IClassFixture<ServerFixture>, IAsyncDisposable
{
    private const string Aborted = "aborted";

    private readonly PlainApplication _app = new(server.Server);

    public ValueTask DisposeAsync() => _app.DisposeAsync();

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
