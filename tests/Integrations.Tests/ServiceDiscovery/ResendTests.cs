using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.ServiceDiscovery.Http;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.ServiceDiscovery.Tests;

/// <summary>Which requests are sent again. .NET itself resends one without a body if the connection closes before the response.</summary>
public sealed class ResendTests : IAsyncLifetime
{
    private readonly List<CrashingInstance> _instances = [];
    private readonly ConcurrentQueue<string> _script = new();
    private readonly TaskCompletionSource _halfRead = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Fixture _fixture = null!;
    private X509Certificate2? _certificate;
    private int _filtered;
    private int _refusals;

    /// <summary>The request, the faults that it meets in turn, its result, and how many instances receive it.</summary>
    public static IEnumerable<TheoryDataRow<string, string, string, string, int>> Rules =>
        from client in (string[])["sockets", "sticky recipe"]
        from rule in ((string Request, string Faults, string Result, int Receivers)[])
        [
            ("POST body", "", "ok", 1),
            ("POST body", "refuse refuse", "ok", 1),
            ("POST body", "refuse kill", "error", 1),
            ("GET", "crash", "ok", 2),
            ("GET", "kill", "ok", 2),
            ("DELETE", "abort", "ok", 2),
            ("GET", "refuse kill", "ok", 2),
            ("PUT", "kill crash", "ok", 3),
            ("GET", "abort kill crash", "error", 3),
            ("GET", "abort abort abort", "error", 3),
            ("GET", "half", "error", 1),
            ("GET", "kill half", "error", 2),
            ("POST", "crash", "error", 1),
            ("POST", "kill", "error", 1),
            ("PATCH", "abort", "error", 1),
            ("PUT body", "crash", "error", 1),
            ("PUT body", "kill", "error", 1),
            ("DELETE empty", "kill", "ok", 2),
            ("DELETE empty", "crash", "ok", 2),
            ("PUT empty", "abort crash abort", "error", 3),
            ("PUT empty", "half", "error", 1),
            ("POST empty", "kill", "error", 1),
            ("POST empty", "crash", "error", 1),
            ("PATCH empty", "abort", "error", 1),
            ("POST body", "421", "421", 1),
        ]
        select new TheoryDataRow<string, string, string, string, int>(client, rule.Request, rule.Faults, rule.Result, rule.Receivers);

    public async ValueTask InitializeAsync() => _fixture = await Fixture.StartAsync();

    public async ValueTask DisposeAsync()
    {
        await _fixture.DisposeAsync();
        _instances.ForEach(static instance => instance.Dispose());
        _certificate?.Dispose();
    }

    [Theory]
    [MemberData(nameof(Rules))]
    public async Task Both_interfaces_resend_by_the_same_rules(string client, string call, string faults, string result, int receivers)
    {
        string[] script = faults.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        _refusals = script.Count(static fault => fault == "refuse");
        foreach (string fault in script[_refusals..])
            _script.Enqueue($"/{fault}");
        using HttpClient http = await StartAsync(client, "http", instances: 4);
        _instances.ForEach(static instance => instance.Start());
        using HttpRequestMessage request = new(new(call.Split(' ')[0]), "/");
        request.Content = call.Split(' ') is [_, var body] ? new StringContent(body == "empty" ? "" : CrashingInstance.Body) : null;

        Assert.Equal(result, await Fixture.OrErrorAsync(SendAsync()));

        Assert.Equal(Enumerable.Repeat(1, receivers), _instances.Select(static instance => instance.Requests.Count).Where(static count => count > 0));

        async Task<string> SendAsync()
        {
            using HttpResponseMessage response = await http.SendAsync(request, Cancellation);
            return await response.Content.ReadAsStringAsync(Cancellation);
        }
    }

    [Theory]
    [InlineData("sockets", "http")]
    [InlineData("factory", "https")]
    [InlineData("HttpClientHandler", "http")]
    [InlineData("recipe", "http")]
    [InlineData("recipe", "https")]
    public async Task A_GET_that_is_reset_on_pooled_connections_reaches_three_instances_and_marks_none_as_down(string client, string scheme)
    {
        using HttpClient http = await StartAsync(client, scheme, instances: 5);
        _instances.ForEach(static instance => instance.Start());
        await ConnectToAsync(http, _instances);

        HttpRequestException error = await Assert.ThrowsAsync<HttpRequestException>(() => GetAsync(http, "/abort"));

        Assert.StartsWith($"The request was sent to 3 instances of {scheme}://stock", error.Message, StringComparison.Ordinal);
        Assert.Equal(3, _instances.Count(static instance => instance.Requests.Count == 2));
        _instances.ForEach(static instance => instance.Requests.Clear());
        await ConnectToAsync(http, _instances);
    }

    [Theory]
    [InlineData("sockets", 1)]
    [InlineData("sockets", 2)]
    [InlineData("recipe", 1)]
    [InlineData("recipe", 2)]
    public async Task A_GET_that_is_reset_does_not_return_to_the_same_instance(string client, int instances)
    {
        using HttpClient http = await StartAsync(client, "http", instances);
        _instances.ForEach(static instance => instance.Start());

        await Assert.ThrowsAsync<HttpRequestException>(() => GetAsync(http, "/abort"));

        Assert.All(_instances, static instance => Assert.Single(instance.Requests));
    }

    [Theory]
    [InlineData("sockets")]
    [InlineData("recipe")]
    public async Task A_GET_that_is_reset_goes_to_an_instance_that_is_marked_as_down_if_there_is_no_other(string client)
    {
        using HttpClient http = await StartAsync(client, "http", instances: 2);
        _instances[0].Start();
        await ConnectToAsync(http, _instances[..1]);
        _instances[1].Start();
        _script.Enqueue("/kill");

        Assert.Equal("ok", await GetAsync(http));

        Assert.Single(_instances[1].Requests);
    }

    [Theory]
    [InlineData("GET", "sockets", "http", false)]
    [InlineData("GET", "sockets", "http", true)]
    [InlineData("GET", "sockets", "https", true)]
    [InlineData("DELETE", "callbacks", "https", false)]
    [InlineData("PUT", "factory", "http", true)]
    [InlineData("GET", "HttpClientHandler", "http", true)]
    [InlineData("GET", "recipe", "http", true)]
    public async Task A_request_that_crashes_its_instance_reaches_three_instances(string method, string client, string scheme, bool isPooled)
    {
        using HttpClient http = await StartAsync(client, scheme, instances: 5);
        _instances.ForEach(static instance => instance.Start());
        if (isPooled)
            await ConnectToAsync(http, _instances);

        using HttpRequestMessage request = new(new(method), "/crash");
        await Assert.ThrowsAsync<HttpRequestException>(() => http.SendAsync(request, Cancellation));

        Assert.Equal(3, _instances.Count(static instance => instance.HasCrashed));
        Assert.Equal("ok", await GetAsync(http));
        Assert.Equal(client == "callbacks", _filtered > 0);
    }

    [Theory]
    [InlineData("sockets", "http")]
    [InlineData("sockets", "https")]
    [InlineData("recipe", "https")]
    public async Task An_HTTP2_request_that_crashes_its_instance_reaches_no_other(string client, string scheme)
    {
        using HttpClient http = await StartAsync(client, scheme, instances: 5);
        (http.DefaultRequestVersion, http.DefaultVersionPolicy) = (HttpVersion.Version20, HttpVersionPolicy.RequestVersionExact);
        _instances.ForEach(static instance => instance.UsesHttp2 = true);
        _instances.ForEach(static instance => instance.Start());

        await Assert.ThrowsAsync<HttpRequestException>(() => GetAsync(http));

        Assert.Single(_instances, static instance => instance.HasCrashed);
    }

    [Fact]
    public async Task A_GET_goes_unchanged_and_its_error_says_why_it_was_not_sent_to_all_instances()
    {
        using HttpClient http = await StartAsync("sockets", "http", instances: 4);
        _instances.ForEach(static instance => instance.Start());

        HttpRequestException error = await Assert.ThrowsAsync<HttpRequestException>(() => GetAsync(http, "/crash"));

        Assert.Equal(HttpRequestError.ResponseEnded, error.HttpRequestError);
        Assert.StartsWith("The request was sent to 3 instances of http://stock", error.Message, StringComparison.Ordinal);
        foreach (CrashingInstance instance in _instances.Where(static instance => instance.HasCrashed))
            Assert.Equal(["GET /crash HTTP/1.1", $"Host: 127.0.0.1:{instance.Port}"], Assert.Single(instance.Requests));
    }

    [Theory]
    [InlineData("sockets", "http")]
    [InlineData("sockets", "https")]
    [InlineData("callbacks", "http")]
    [InlineData("HttpClientHandler", "http")]
    [InlineData("used factory", "http")]
    [InlineData("sockets", "http", true)]
    [InlineData("sockets", "https", true)]
    public async Task The_first_GET_succeeds_after_four_of_five_instances_with_pooled_connections_have_crashed(
        string client, string scheme, bool resets = false)
    {
        using HttpClient http = await StartAsync(client, scheme, instances: 5);
        List<CrashingInstance> victims = _instances[1..];
        victims.ForEach(static instance => instance.Start());
        await ConnectToAsync(http, victims);

        // The survivor has refused a connection, so it is tried last.
        _instances[0].Start();
        victims.ForEach(resets ? static instance => instance.Kill() : static instance => instance.Crash());

        Assert.Equal("ok", await GetAsync(http));
    }

    [Fact]
    public async Task A_TLS_handshake_that_fails_does_not_count_as_sending_the_request()
    {
        using HttpClient http = await StartAsync("sockets", "https", instances: 5);
        _instances.ForEach(static instance => instance.Start());
        using X509Certificate2 presented = _certificate!;
        _certificate = null;

        HttpRequestException error = await Assert.ThrowsAsync<HttpRequestException>(() => GetAsync(http));

        Assert.Equal(HttpRequestError.SecureConnectionError, error.HttpRequestError);
    }

    [Theory]
    [InlineData("POST", "sockets", 1)]
    [InlineData("PATCH", "factory", 1)]
    [InlineData("POST", "HttpClientHandler", 1)]
    [InlineData("POST", "wrapped", 2)]
    [InlineData("POST", "wrapped factory", 2)]
    [InlineData("POST", "recipe", 1)]
    [InlineData("POST", "used recipe", 1)]
    public async Task A_POST_or_PATCH_arrives_once_if_its_instance_drops_the_connection(string method, string client, int instances)
    {
        using HttpClient http = await StartAsync(client, "http", instances);
        _instances.ForEach(static instance => instance.Start());

        using HttpRequestMessage request = new(new(method), "/drop");
        await Assert.ThrowsAsync<HttpRequestException>(() => http.SendAsync(request, Cancellation));

        Assert.Single(_instances.SelectMany(static instance => instance.Requests));
        Assert.Null(request.Content);
    }

    private static Task<string> GetAsync(HttpClient http, string path = "/") => http.GetStringAsync(new Uri(path, UriKind.Relative), Cancellation);

    /// <summary>Calls each registered instance at least once.</summary>
    private static async Task ConnectToAsync(HttpClient http, List<CrashingInstance> running)
    {
        for (int i = 0; i < 5; i++)
            await GetAsync(http);
        Assert.All(running, static instance => Assert.NotEmpty(instance.Requests));
    }

    private async Task<HttpClient> StartAsync(string client, string scheme, int instances)
    {
        if (scheme == "https")
        {
            using TestAuthority authority = new();
            _certificate = authority.Issue("CN=stock", use: TestAuthority.ServerUse);
        }

        // The instances are registered before the caller starts, so that its first list has them all.
        WebApplication registrar = await _fixture.StartAsync(builder => _fixture.AddClient(builder.Services));
        foreach (int port in LoopbackPort.Free(instances))
        {
            _instances.Add(new(port, _certificate) { Script = _script, HalfRead = _halfRead.Task });
            ServiceInstance instance = new() { Name = "stock", Id = $"{port}", Address = "127.0.0.1" };
            await _fixture.RegisterAsync(registrar, scheme == "https" ? instance with { SslPort = port } : instance with { Port = port });
        }

        HttpMessageHandler primary = await NewPrimaryAsync(client);
        WebApplication caller = await _fixture.StartAsync(builder =>
        {
            _fixture.AddClient(builder.Services.AddSingleton<TimeProvider>(new FakeTimeProvider())).AddServiceDiscovery();
            IHttpClientBuilder http = builder.Services.AddHttpClient("").ConfigurePrimaryHttpMessageHandler(() => primary);
            _ = client.EndsWith("recipe", StringComparison.Ordinal)
                ? http.AddCoordinationServiceDiscovery(options => options.Strategy = client == "sticky recipe" ? PickStrategy.Sticky : options.Strategy)
                : http.AddServiceDiscovery();
        });

        HttpClient result = client.EndsWith("factory", StringComparison.Ordinal)
            ? new(caller.Services.GetRequiredService<IServiceDiscoveryHttpMessageHandlerFactory>().CreateHandler(primary))
            : caller.Services.GetRequiredService<IHttpClientFactory>().CreateClient();
        result.BaseAddress = new($"{scheme}://stock");
        return result;
    }

    private async Task<HttpMessageHandler> NewPrimaryAsync(string client)
    {
        if (client == "HttpClientHandler")
            return new HttpClientHandler { UseProxy = false, CheckCertificateRevocationList = true };

        SocketsHttpHandler sockets = new() { UseProxy = false };
        sockets.SslOptions.RemoteCertificateValidationCallback = (_, presented, _, _) => presented?.Equals(_certificate) == true;
        sockets.ResponseHeaderEncodingSelector = (name, _) =>
        {
            if (name == "Half")
                _halfRead.TrySetResult();
            return null;
        };
        if (_refusals > 0)
        {
            _fixture.ReplaceDns(sockets);
            Func<SocketsHttpConnectionContext, CancellationToken, ValueTask<Stream>> connect = sockets.ConnectCallback!;
            sockets.ConnectCallback = (context, token) =>
                Interlocked.Decrement(ref _refusals) >= 0 ? throw new SocketException((int)SocketError.ConnectionRefused) : connect(context, token);
        }

        if (client == "callbacks")
        {
            _fixture.ReplaceDns(sockets);
            sockets.PlaintextStreamFilter = (context, _) =>
            {
                Interlocked.Increment(ref _filtered);
                return new(context.PlaintextStream);
            };
        }

        HttpMessageHandler primary = client is "wrapped" or "wrapped factory" or "used recipe" ? new Wrapper { InnerHandler = sockets } : sockets;
        if (client.StartsWith("used", StringComparison.Ordinal))
        {
            using HttpClient earlier = new(primary, disposeHandler: false) { BaseAddress = new($"http://127.0.0.1:{LoopbackPort.Free()}") };
            await Assert.ThrowsAsync<HttpRequestException>(() => GetAsync(earlier));
        }

        return primary;
    }

    private sealed class Wrapper : DelegatingHandler;
}
