using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.ServiceDiscovery.Http;
using Polly;
using Polly.CircuitBreaker;
using Yarp.ReverseProxy.Configuration;
using static Coordination.ServiceDiscovery.Tests.Fixture;

namespace Coordination.ServiceDiscovery.Tests;

/// <summary>Calls services with instances that are registered but dead. The caller's clock is frozen, so no retry delay can pass.</summary>
public sealed class FailoverTests : IAsyncLifetime
{
    private readonly ObservedTimeProvider _time = new();
    private readonly ConcurrentQueue<string> _received = new();
    private readonly ConcurrentQueue<int> _connects = new();
    private readonly ConcurrentQueue<(int Port, Socket Socket)> _sockets = new();
    private Fixture _fixture = null!;

    // Runs before each connection attempt, with its port.
    private Func<int, CancellationToken, Task> _network = static (_, _) => Task.CompletedTask;

    public async ValueTask InitializeAsync() => _fixture = await StartAsync();

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Theory]
    [InlineData("discovery")]
    [InlineData("discovery resilience")]
    [InlineData("resilience discovery")]
    [InlineData("discovery hedging")]
    [InlineData("defaults")]
    [InlineData("defaults discovery")]
    public async Task Each_call_arrives_once_while_most_instances_are_dead(string handlers)
    {
        await RegisterAsync([await StartEchoAsync(), .. LoopbackPort.Free(4)]);
        WebApplication caller = await StartCallerAsync(services =>
        {
            IHttpClientBuilder http = services.AddHttpClient("");
            foreach (string handler in handlers.Split(' '))
            {
                if (handler == "defaults")
                    AddServiceDefaults(services);
                else if (handler == "resilience")
                    http.AddStandardResilienceHandler();
                else if (handler == "hedging")
                    http.AddStandardHedgingHandler();
                else
                    http.AddServiceDiscovery();
            }
        });

        await PostManyAsync(caller, "http://stock");

        Assert.Equal(4, caller.Services.GetFakeLogCollector().GetSnapshot().Count(static record => record.Id.Name == "InstanceUnreachable"));
    }

    [Fact]
    public async Task Yarp_forwards_each_request_and_its_body_to_a_live_instance()
    {
        await RegisterAsync([await StartEchoAsync(), .. LoopbackPort.Free(2)]);
        Dictionary<string, DestinationConfig> destinations = new() { ["all"] = new() { Address = "https+http://stock" } };
        WebApplication gateway = await StartCallerAsync(
            services =>
            {
                services.AddReverseProxy().LoadFromMemory(
                    [new() { RouteId = "all", ClusterId = "stock", Match = new() { Path = "/{**rest}" } }],
                    [new() { ClusterId = "stock", Destinations = destinations }]);
                services.AddServiceDiscoveryForwarderFactory();
            },
            static app => app.MapReverseProxy());

        await PostManyAsync(gateway, gateway.Urls.Single());
    }

    [Fact]
    public async Task Grpc_calls_continue_after_an_instance_closes_its_ports_without_deregistering()
    {
        Backend a = await _fixture.StartBackendAsync("a");
        await _fixture.StartBackendAsync("b");
        WebApplication caller = await StartCallerAsync(AddGrpcClient);
        await AnsweredByAsync(() => CallBackendAsync(caller), "a", "b");

        int port = a.Instance.FindEndpoint("http", "grpc")!.Port;
        await a.Application.Services.GetRequiredService<IServer>().StopAsync(Cancellation);

        // A call on a connection whose end the caller has not noticed yet may have been sent, so it would fail instead of being repeated.
        await Eventually.HoldsAsync(
            () => _sockets.Where(open => open.Port == port).All(static open => open.Socket.SafeHandle.IsClosed),
            static () => "the caller has not closed its connection to a.");
        await AnsweredByAsync(() => CallBackendAsync(caller), "b");
    }

    [Fact]
    public async Task A_gRPC_client_with_the_default_handler_skips_a_dead_instance()
    {
        Backend a = await _fixture.StartBackendAsync("a");
        Dictionary<string, Uri> dead = new() { ["grpc"] = new($"http://127.0.0.1:{LoopbackPort.Free()}") };
        await _fixture.RegisterAsync(a.Application, a.Instance with { Id = "dead", Endpoints = dead });
        WebApplication caller = await _fixture.StartAsync(builder =>
            AddGrpcClient(_fixture.AddClient(builder.Services.AddSingleton<TimeProvider>(_time)).AddServiceDiscovery().Services));

        await AnsweredByAsync(() => CallBackendAsync(caller), "a");
    }

    [Fact]
    public async Task A_slow_instance_is_tried_again_without_a_limit_if_the_others_are_dead()
    {
        await RegisterAsync(await StartEchoAsync(), await StartEchoAsync());
        _network = (port, token) => port == _connects.First()
            ? Task.Delay(TimeSpan.FromSeconds(7), _time, token)
            : throw new SocketException((int)SocketError.ConnectionRefused);
        WebApplication caller = await StartCallerAsync();

        Task<string> call = GetAsync(caller, "http://stock/");
        await _time.WaitForTimerAsync(TimeSpan.FromSeconds(7));
        await _time.AdvanceToTimerAsync(TimeSpan.FromSeconds(2));
        await _time.AdvanceToTimerAsync(TimeSpan.FromSeconds(7));

        Assert.Equal($"{_connects.First()}", await call);
    }

    [Fact]
    public async Task A_client_with_an_HttpClientHandler_leaves_a_silent_machine_after_the_connect_limit()
    {
        await RegisterAsync(await StartEchoAsync(), await StartEchoAsync());
        _network = (port, token) => port != _connects.First() ? Task.CompletedTask : Task.Delay(TimeSpan.FromSeconds(7), _time, token);
        using HttpClientHandler primary = new();
        UseNetwork(SocketsOf(primary));
        WebApplication caller = await StartCallerAsync(
            services => services.AddHttpClient("").ConfigurePrimaryHttpMessageHandler(() => primary).AddServiceDiscovery());

        Task<string> call = GetAsync(caller, "http://stock/");
        await _time.WaitForTimerAsync(TimeSpan.FromSeconds(7));
        await _time.AdvanceToTimerAsync(TimeSpan.FromSeconds(2));

        Assert.NotEqual($"{_connects.First()}", await call);
    }

    [Theory]
    [InlineData(null, 5)]
    [InlineData(60, 60)]
    public async Task The_discovery_handler_gives_an_HttpClientHandler_a_connect_timeout_unless_it_has_one(int? own, int expected)
    {
        using HttpClientHandler primary = new();
        if (own is { } seconds)
            SocketsOf(primary).ConnectTimeout = TimeSpan.FromSeconds(seconds);
        WebApplication caller = await StartCallerAsync(
            services => services.AddHttpClient("").ConfigurePrimaryHttpMessageHandler(() => primary).AddCoordinationServiceDiscovery());

        caller.Services.GetRequiredService<IHttpClientFactory>().CreateClient().Dispose();

        Assert.Equal(TimeSpan.FromSeconds(expected), SocketsOf(primary).ConnectTimeout);
    }

    [Fact]
    public async Task Queued_gRPC_calls_leave_a_silent_machine_after_one_connect_timeout()
    {
        Backend a = await _fixture.StartBackendAsync("a");
        await _fixture.StartBackendAsync("b");
        int silent = a.Instance.FindEndpoint("http", "grpc")!.Port;
        _network = (port, token) => Task.Delay(port == silent ? Timeout.Infinite : 0, token);
        WebApplication caller = await StartCallerAsync(AddGrpcClient);

        Task<string>[] calls = [.. Enumerable.Range(0, 10).Select(_ => CallBackendAsync(caller))];
        await Eventually.HoldsAsync(() => calls.Count(static call => call.IsCompleted) == 5, static () => "b did not answer its calls.");
        await _time.AdvanceToTimerAsync(TimeSpan.FromSeconds(2));

        Assert.All(await Task.WhenAll(calls).WaitAsync(Hang.Limit, Cancellation), static name => Assert.Equal("b", name));
        Assert.Single(_connects, silent);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_slow_connection_to_the_only_instance_or_to_another_host_is_not_abandoned(bool byName)
    {
        int port = await StartEchoAsync();
        await RegisterAsync(port);
        _network = (_, token) => Task.Delay(TimeSpan.FromSeconds(7), _time, token);
        WebApplication caller = await StartCallerAsync();

        Task<string> call = GetAsync(caller, byName ? "http://stock/" : $"http://127.0.0.1:{port}/");
        await _time.AdvanceToTimerAsync(TimeSpan.FromSeconds(7));

        Assert.Equal($"{port}", await call);
    }

    [Fact]
    public async Task A_dead_instance_is_skipped_for_ten_seconds_unless_the_others_fail_too()
    {
        (int a, int b) = (await StartEchoAsync(), await StartEchoAsync());
        await RegisterAsync(a, b);
        WebApplication caller = await StartCallerAsync();
        Refuse(a);
        await AnsweredByAsync(CallAsync, $"{b}");
        Assert.Single(_connects, a);
        await Assert.ThrowsAsync<HttpRequestException>(() => GetAsync(caller, $"http://127.0.0.1:{a}/"));

        Refuse(a, b);
        Assert.Equal(HttpRequestError.ConnectionError, (await Assert.ThrowsAsync<HttpRequestException>(CallAsync)).HttpRequestError);
        Refuse(b);
        Assert.Equal($"{a}", await CallAsync());

        Refuse();
        _time.Advance(TimeSpan.FromSeconds(10));
        await AnsweredByAsync(CallAsync, $"{a}", $"{b}");

        Task<string> CallAsync() => GetAsync(caller, "http://stock/");
    }

    [Fact]
    public async Task Failover_uses_the_base_path_of_the_other_instance()
    {
        await RegisterAsync(await StartEchoAsync(), LoopbackPort.Free());
        WebApplication caller = await StartCallerAsync();
        using HttpClient http = new(caller.Services.GetRequiredService<IServiceDiscoveryHttpMessageHandlerFactory>()
            .CreateHandler(new SocketsHttpHandler { UseProxy = false }));

        string port = await http.GetStringAsync(new Uri("http://_api.stock/x"), Cancellation);
        await http.GetStringAsync(new Uri("http://_api.stock/x"), Cancellation);

        Assert.Equal([$"/v{port}/x ", $"/v{port}/x "], _received);
    }

    [Fact]
    public async Task A_request_that_was_redirected_to_a_dead_host_is_not_sent_again()
    {
        await RegisterAsync(await StartEchoAsync(), await StartEchoAsync());
        WebApplication caller = await StartCallerAsync();

        await Assert.ThrowsAsync<HttpRequestException>(() => GetAsync(caller, "http://stock/redirect"));

        Assert.Single(_received);
    }

    [Theory]
    [InlineData(false, null)]
    [InlineData(false, "body")]
    [InlineData(true, null)]
    [InlineData(false, "body", true)]
    [InlineData(true, "body", true)]
    [InlineData(true, null, true)]
    public async Task A_POST_that_an_instance_received_before_it_crashed_is_not_sent_again(bool useHandler, string? body, bool expectsContinue = false)
    {
        using TcpListener crashing = new(IPAddress.Loopback, LoopbackPort.Free());
        crashing.Start();
        await RegisterAsync(await StartEchoAsync(), ((IPEndPoint)crashing.LocalEndpoint).Port);
        WebApplication caller = await StartCallerAsync(useHandler ? static s => s.AddHttpClient("").AddCoordinationServiceDiscovery() : null);

        Task<string[]> calls = Task.WhenAll(Enumerable.Range(0, 2).Select(_ => OrErrorAsync(PostAsync(caller, "http://stock/", body, expectsContinue))));
        using Socket connection = await crashing.AcceptSocketAsync(Cancellation).AsTask().WaitAsync(Hang.Limit, Cancellation);
        Assert.NotEqual(0, await connection.ReceiveAsync(new byte[4096].AsMemory(), Cancellation));
        crashing.Stop();
        connection.Shutdown(SocketShutdown.Send);

        Assert.Contains("error", await calls);
        Assert.Single(_received);
    }

    [Theory]
    [InlineData(false, "later")]
    [InlineData(false, "primary")]
    [InlineData(true, "later")]
    [InlineData(true, "primary")]
    public async Task A_POST_that_another_handler_times_out_is_not_sent_again(bool useHandler, string position)
    {
        WebApplication caller = await StartCallerWithHandlerAsync(useHandler, position, static async (_, send) =>
        {
            (await send()).Dispose();
            throw new TaskCanceledException("The request timed out.", new TimeoutException());
        });

        await Assert.ThrowsAsync<TaskCanceledException>(() => PostAsync(caller, "http://stock/", "pay"));

        Assert.Single(_received);
    }

    [Theory]
    [InlineData("later")]
    [InlineData("primary")]
    public async Task A_POST_that_arrived_is_not_sent_again_if_the_retry_of_another_handler_is_refused(string position)
    {
        RefuseSecondConnection();
        WebApplication caller = await StartCallerWithHandlerAsync(useHandler: true, position, static async (_, send) =>
        {
            (await send()).Dispose();
            return await send();
        });

        await Assert.ThrowsAsync<HttpRequestException>(() => PostAsync(caller, "http://stock/", "pay"));

        Assert.Single(_received);
    }

    [Fact]
    public async Task A_POST_that_a_fallback_client_delivered_after_a_refused_connection_is_not_sent_again()
    {
        _network = (_, _) => _connects.Count == 1 ? throw new SocketException((int)SocketError.ConnectionRefused) : Task.CompletedTask;
        WebApplication caller = await StartCallerWithHandlerAsync(useHandler: true, "later", static async (request, send) =>
        {
            try
            {
                return await send();
            }
            catch (HttpRequestException)
            {
                using HttpClient fallback = new(new SocketsHttpHandler { UseProxy = false });
                (await fallback.PostAsync(request.RequestUri, request.Content, Cancellation)).Dispose();
                throw new TimeoutException();
            }
        });

        await Assert.ThrowsAsync<TimeoutException>(() => PostAsync(caller, "http://stock/", "pay"));

        Assert.Single(_received);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_POST_that_was_redirected_to_its_own_URL_is_not_sent_again(bool useHandler)
    {
        RefuseSecondConnection();
        WebApplication caller = await StartCallerWithHandlerAsync(useHandler, "later", static (_, send) => send());

        await Assert.ThrowsAsync<HttpRequestException>(() => PostAsync(caller, "http://stock/again", "pay"));

        Assert.Single(_received);
    }

    [Theory]
    [InlineData("resilience")]
    [InlineData("hedging")]
    [InlineData("rewriting")]
    [InlineData("copying")]
    public async Task The_discovery_handler_fails_over_through_later_handlers(string handler)
    {
        await RegisterAsync(await StartEchoAsync(), LoopbackPort.Free());
        WebApplication caller = await StartCallerAsync(services =>
        {
            IHttpClientBuilder http = services.AddHttpClient("").AddCoordinationServiceDiscovery();
            if (handler == "resilience")
                http.AddStandardResilienceHandler(static options => (options.Retry.MaxRetryAttempts, options.Retry.Delay) = (1, TimeSpan.Zero));
            else if (handler == "hedging")
                http.AddStandardHedgingHandler();
            else if (handler == "copying")
                http.AddHttpMessageHandler(static () => new Copier());
            else
                http.AddHttpMessageHandler(static () => new Interceptor(static (request, send) =>
                {
                    request.RequestUri = new(request.RequestUri!.AbsoluteUri.Replace("/old/", "/", StringComparison.Ordinal));
                    return send();
                }));
        });

        await PostManyAsync(caller, handler == "rewriting" ? "http://stock/old" : "http://stock");
    }

    [Theory]
    [InlineData("discovery resilience", 1)]
    [InlineData("discovery hedging", 1)]
    [InlineData("discovery rejection", 1)]
    [InlineData("resilience discovery", 0)]
    [InlineData("defaults discovery", 0)]
    [InlineData("discovery timeout", 0)]
    public async Task Only_a_handler_that_holds_up_failover_causes_a_warning(string handlers, int warnings)
    {
        await RegisterAsync([await StartEchoAsync(), .. LoopbackPort.Free(2)]);
        WebApplication caller = await StartCallerAsync(services =>
        {
            IHttpClientBuilder http = services.AddHttpClient("");
            Dictionary<string, Action> add = new()
            {
                ["discovery"] = () => http.AddCoordinationServiceDiscovery(),
                ["defaults"] = () => AddServiceDefaults(services),
                ["resilience"] = () => http.AddStandardResilienceHandler(static options => options.Retry.Delay = TimeSpan.Zero),
                ["hedging"] = () => http.AddStandardHedgingHandler(),
                ["timeout"] = () => http.AddResilienceHandler("timeout", static pipeline => pipeline.AddTimeout(Hang.Limit)),
                ["rejection"] = () => http.AddResilienceHandler("open", static pipeline => pipeline.AddFallback(new()
                {
                    FallbackAction = static _ => Outcome.FromExceptionAsValueTask<HttpResponseMessage>(new BrokenCircuitException()),
                })),
            };
            foreach (string handler in handlers.Split(' '))
                add[handler]();
        });

        for (int i = 0; i < 3; i++)
            await Record.ExceptionAsync(() => GetAsync(caller, "http://stock/"));

        Assert.Equal(3, _connects.Distinct().Count());
        Assert.Equal(warnings, caller.Services.GetFakeLogCollector().GetSnapshot().Count(static record => record.Id.Name == "FailoverHeldUp"));
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_underlyingHandler")]
    private static extern ref SocketsHttpHandler SocketsOf(HttpClientHandler handler);

    private static void AddGrpcClient(IServiceCollection services) =>
        services.AddGrpcClient<Names.NamesClient>(static options => options.Address = new("http://_grpc.stock")).AddServiceDiscovery();

    private static async Task<string> PostAsync(WebApplication caller, string url, string? body, bool expectsContinue = false)
    {
        using StringContent? content = body is null ? null : new(body);
        using HttpClient http = caller.Services.GetRequiredService<IHttpClientFactory>().CreateClient();
        http.DefaultRequestHeaders.ExpectContinue = expectsContinue;
        using HttpResponseMessage response = await http.PostAsync(new Uri(url), content, Cancellation);
        return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(Cancellation);
    }

    private async Task PostManyAsync(WebApplication caller, string address)
    {
        const string Path = "/a%20b/c?d=%26";
        string[] bodies = [.. Enumerable.Range(10, 20).Select(static number => $"{number}")];
        await Task.WhenAll(bodies.Select(body => PostAsync(caller, address + Path, body)));
        Assert.Equal(bodies.Select(static body => $"{Path} {body}"), _received.Order(StringComparer.Ordinal));
    }

    private void Refuse(params int[] ports) =>
        _network = (port, _) => ports.Contains(port) ? throw new SocketException((int)SocketError.ConnectionRefused) : Task.CompletedTask;

    private void RefuseSecondConnection() =>
        _network = (_, _) => _connects.Count == 2 ? throw new SocketException((int)SocketError.ConnectionRefused) : Task.CompletedTask;

    /// <summary>Starts two instances, and a caller with a handler that is added after discovery or wraps the primary handler.</summary>
    private async Task<WebApplication> StartCallerWithHandlerAsync(
        bool useHandler, string position, Func<HttpRequestMessage, Func<Task<HttpResponseMessage>>, Task<HttpResponseMessage>> intercept)
    {
        await RegisterAsync(await StartEchoAsync(), await StartEchoAsync());
        return await StartCallerAsync(services =>
        {
            IHttpClientBuilder http = services.AddHttpClient("");
            _ = useHandler ? http.AddCoordinationServiceDiscovery() : http.AddServiceDiscovery();
            if (position == "later")
            {
                http.AddHttpMessageHandler(() => new Interceptor(intercept));
                return;
            }

            SocketsHttpHandler sockets = new();
            UseNetwork(sockets);
            http.ConfigurePrimaryHttpMessageHandler(() => new Interceptor(intercept) { InnerHandler = sockets });
        });
    }

    /// <summary>Starts a web server that records each request, answers with its port and closes the connection.</summary>
    private async Task<int> StartEchoAsync()
    {
        WebApplication echo = await _fixture.StartAsync(static _ => { }, app => app.Run(async context =>
        {
            using StreamReader body = new(context.Request.Body);
            _received.Enqueue($"{context.Request.Path}{context.Request.QueryString} {await body.ReadToEndAsync(context.RequestAborted)}");
            if (context.Request.Path == "/redirect")
                context.Response.Redirect("http://gone.test/");
            if (context.Request.Path == "/again")
                context.Response.Redirect("/again", permanent: false, preserveMethod: true);
            context.Response.Headers.Connection = "close";
            await context.Response.WriteAsync($"{context.Connection.LocalPort}", context.RequestAborted);
        }));
        return new Uri(echo.Urls.Single()).Port;
    }

    private async Task RegisterAsync(params int[] ports)
    {
        WebApplication owner = await _fixture.StartAsync(builder => _fixture.AddClient(builder.Services));
        foreach (int port in ports)
        {
            Dictionary<string, Uri> endpoints = new() { ["api"] = new($"http://127.0.0.1:{port}/v{port}") };
            ServiceInstance instance = new() { Name = "stock", Id = $"{port}", Address = "127.0.0.1", Port = port, Endpoints = endpoints };
            await _fixture.RegisterAsync(owner, instance);
        }
    }

    private Task<WebApplication> StartCallerAsync(Action<IServiceCollection>? addClient = null, Action<WebApplication>? map = null) =>
        _fixture.StartAsync(
            builder =>
            {
                builder.Logging.AddFakeLogging();
                _fixture.AddClient(builder.Services.AddSingleton<TimeProvider>(_time)).AddServiceDiscovery();
                builder.Services.ConfigureHttpClientDefaults(http => http.UseSocketsHttpHandler((handler, _) => UseNetwork(handler)));
                if (addClient is null)
                    builder.Services.AddHttpClient("").AddServiceDiscovery();
                else
                    addClient(builder.Services);
            },
            map);

    private void UseNetwork(SocketsHttpHandler handler)
    {
        _fixture.ReplaceDns(handler);
        Func<SocketsHttpConnectionContext, CancellationToken, ValueTask<Stream>> connect = handler.ConnectCallback!;
        handler.ConnectCallback = async (context, token) =>
        {
            _connects.Enqueue(context.DnsEndPoint.Port);
            await _network(context.DnsEndPoint.Port, token);
            var stream = (NetworkStream)await connect(context, token);
            _sockets.Enqueue((context.DnsEndPoint.Port, stream.Socket));
            return stream;
        };
    }

    private sealed class Interceptor(Func<HttpRequestMessage, Func<Task<HttpResponseMessage>>, Task<HttpResponseMessage>> intercept)
        : DelegatingHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            intercept(request, () => base.SendAsync(request, cancellationToken));
    }

    /// <summary>Sends a copy of each request, without its options.</summary>
    private sealed class Copier : DelegatingHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            base.SendAsync(new(request.Method, request.RequestUri) { Content = request.Content }, cancellationToken);
    }
}
