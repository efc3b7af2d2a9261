using System.Collections.Concurrent;
using System.IO.Pipelines;
using System.Net;
using System.Net.Http.Json;
using System.Reactive.Linq;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Threading.Channels;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Time.Testing;
using Yarp.ReverseProxy.Configuration;
using Yarp.ReverseProxy.Transforms;
using Yarp.ReverseProxy.Transforms.Builder;

namespace Coordination.ServiceDiscovery.Tests;

/// <summary>Another service starts on the address of a crashed instance that is still registered.</summary>
public sealed class MisdirectionTests : IAsyncLifetime
{
    private const string Header = "Coordination-Target";
    private const string Text = "\"pay\"";

    /// <summary>The application and the body of each request that has reached middleware.</summary>
    private readonly ConcurrentQueue<(string Application, string Body)> _handled = new();

    /// <summary>The header of each request that has reached a service, before the check.</summary>
    private readonly ConcurrentQueue<string> _arrived = new();
    private readonly TaskCompletionSource _bodyBegan = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Fixture _fixture = null!;
    private HttpProtocols _protocols = HttpProtocols.Http1;

    public static TheoryData<string> Clients => ["provider", "handler"];

    public static MatrixTheoryData<string, string> RepeatableBodies =>
        new(["provider", "handler"], ["none", "text", "json", "file", "form", "upload", "http2", "http2 json", "localhost", "named host"]);

    public static MatrixTheoryData<string, string> LazyBodies =>
        new(["provider", "handler"], ["iterator", "nested channel", "nested queue", "filtered queue", "long channel", "expected channel", "latin1"]);

    public static MatrixTheoryData<string, string> OtherBodies =>
        new(["provider", "handler"], ["pipe", "form with pipe", "oversized channel", "form with channel"]);

    public static MatrixTheoryData<string, string> EmptyBodies => new(["provider", "handler"], ["none", "empty", "typed delete"]);

    public static MatrixTheoryData<string, string> LocalAddresses =>
        new(["provider", "handler"], ["127.0.0.1", "::1", "::ffff:127.0.0.1", "127.0.0.2"]);

    public static MatrixTheoryData<string, string> OtherNames => new(["provider", "handler"], ["hosted", "copy", "sidecar", "curator", "restart"]);

    public static MatrixTheoryData<string, bool> ClientsWithFlag => new(["provider", "handler"], [false, true]);

    public async ValueTask InitializeAsync() => _fixture = await Fixture.StartAsync();

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Theory]
    [MemberData(nameof(RepeatableBodies))]
    public async Task A_call_goes_to_a_live_instance_and_never_runs_on_the_other_service(string client, string kind)
    {
        _protocols = kind.StartsWith("http2", StringComparison.Ordinal) ? HttpProtocols.Http2 : HttpProtocols.Http1;
        await ReplaceAsync("billing", kind == "localhost" ? "localhost" : "127.0.0.1");
        await StartServiceAsync("stock");
        using HttpClient http = await StartCallerAsync(client, usesNameAsHost: kind == "named host");
        http.DefaultRequestHeaders.ExpectContinue = kind == "upload";

        for (int i = 0; i < 4; i++)
            Assert.Equal("stock", await SendAsync(http, kind));

        Assert.Equal(Enumerable.Repeat("stock", 4), _handled.Select(static request => request.Application));
        Assert.All(_handled, request => Assert.Contains(kind == "none" ? "" : Text, request.Body, StringComparison.Ordinal));
    }

    [Theory]
    [MemberData(nameof(LazyBodies))]
    public async Task JSON_from_a_source_that_can_be_read_only_once_arrives_whole(string client, string kind)
    {
        await ReplaceAsync("billing");
        await StartServiceAsync("stock");
        using HttpClient http = await StartCallerAsync(client);
        http.DefaultRequestHeaders.ExpectContinue = kind == "expected channel";
        using HttpContent sample = NewBody(kind)!;

        for (int i = 0; i < 4; i++)
            Assert.Equal($"{sample.Headers.ContentType}", await SendAsync(http, kind, "/type"));

        Assert.Equal(Enumerable.Repeat(("stock", await sample.ReadAsStringAsync(Cancellation)), 4), _handled);
    }

    [Theory]
    [MemberData(nameof(ClientsWithFlag))]
    public async Task JSON_is_streamed_while_it_is_produced(string client, bool usesHttp2)
    {
        _protocols = usesHttp2 ? HttpProtocols.Http2 : HttpProtocols.Http1;
        await StartServiceAsync("stock");
        await StartServiceAsync("stock");
        using HttpClient http = await StartCallerAsync(client);
        (http.DefaultRequestVersion, http.DefaultVersionPolicy) = (new(usesHttp2 ? "2.0" : "1.1"), HttpVersionPolicy.RequestVersionExact);
        string[] items = [.. Enumerable.Range(0, 40).Select(static i => $"{i}".PadRight(50_000))];

        using HttpResponseMessage response = await http.PostAsJsonAsync("/", new { Items = ProduceAsync() }, Cancellation);

        Assert.Equal(JsonSerializer.Serialize(new { items }), Assert.Single(_handled).Body);

        async IAsyncEnumerable<string> ProduceAsync()
        {
            foreach (string item in items)
            {
                yield return item;
                await _bodyBegan.Task.WaitAsync(Hang.Limit, Cancellation);
            }
        }
    }

    [Theory]
    [MemberData(nameof(Clients))]
    public async Task A_later_call_with_the_same_content_sends_its_current_value(string client)
    {
        await ReplaceAsync("billing");
        await StartServiceAsync("stock");
        using HttpClient http = await StartCallerAsync(client);
        int[] value = [0];
        using var content = JsonContent.Create(value);

        for (; value[0] < 4; value[0]++)
            (await http.PostAsync(http.BaseAddress, content, Cancellation)).Dispose();

        Assert.Equal(["[0]", "[1]", "[2]", "[3]"], _handled.Select(static request => request.Body));
    }

    [Theory]
    [MemberData(nameof(OtherBodies))]
    public async Task A_call_whose_body_cannot_be_sent_again_fails_and_later_calls_skip_the_address(string client, string kind)
    {
        await ReplaceAsync("billing");
        await StartServiceAsync("stock");
        using HttpClient http = await StartCallerAsync(client);

        List<Exception?> errors = [];
        for (int i = 0; i < 4; i++)
            errors.Add(await Record.ExceptionAsync(() => SendAsync(http, kind)));

        Assert.Equal(HttpStatusCode.MisdirectedRequest, Assert.IsType<HttpRequestException>(Assert.Single(errors, static e => e is not null)).StatusCode);
        Assert.Equal(Enumerable.Repeat("stock", 3), _handled.Select(static request => request.Application));
    }

    [Theory]
    [MemberData(nameof(Clients))]
    public async Task A_call_fails_if_another_service_has_the_address_of_the_only_instance(string client)
    {
        await ReplaceAsync("billing");
        using HttpClient http = await StartCallerAsync(client);

        HttpRequestException error = await Assert.ThrowsAsync<HttpRequestException>(() => SendAsync(http, "none"));

        Assert.Contains("another service now has its address", error.Message, StringComparison.Ordinal);
        Assert.Empty(_handled);
    }

    [Theory]
    [MemberData(nameof(Clients))]
    public async Task A_POST_survives_a_replaced_instance_and_a_dead_one(string client)
    {
        await ReplaceAsync("billing");
        await CrashAsync(await StartServiceAsync("stock", LoopbackPort.Free()));
        await StartServiceAsync("stock");
        using HttpClient http = await StartCallerAsync(client);

        for (int i = 0; i < 3; i++)
            Assert.Equal("stock", await SendAsync(http, "text"));

        Assert.Equal(Enumerable.Repeat(("stock", Text), 3), _handled);
    }

    [Theory]
    [MemberData(nameof(Clients))]
    public async Task A_gateway_replaces_the_header_that_it_has_copied_and_fails_over(string client)
    {
        await ReplaceAsync("billing");
        await StartServiceAsync("stock");
        await StartGatewayAsync("http://stock", hasCheck: false);
        using HttpClient http = await StartCallerAsync(client, "gateway");

        for (int i = 0; i < 4; i++)
            Assert.Equal("stock", await SendAsync(http, "none"));
    }

    [Theory]
    [MemberData(nameof(EmptyBodies))]
    public async Task A_gateway_fails_over_with_an_empty_body(string client, string kind)
    {
        await ReplaceAsync("billing");
        await StartServiceAsync("stock");
        await StartGatewayAsync("http://stock");
        using HttpClient http = await StartCallerAsync(client, "gateway");

        for (int i = 0; i < 4; i++)
            Assert.Equal(kind == "typed delete" ? "application/json" : "", await SendAsync(http, kind, "/type"));

        Assert.Equal(Enumerable.Repeat(("stock", ""), 4), _handled);
    }

    [Theory]
    [MemberData(nameof(LocalAddresses))]
    public async Task Only_the_addresses_of_localhost_are_taken_for_it(string client, string local)
    {
        int port = LoopbackPort.Free();
        await CrashAsync(await StartServiceAsync("stock", port, "localhost"));

        // macOS cannot bind 127.0.0.2, so the connection only reports the address.
        await StartServiceAsync("billing", port, "localhost", builder => builder.WebHost.ConfigureKestrel(kestrel => kestrel.ConfigureEndpointDefaults(
            endpoint => endpoint.Use(next => connection =>
            {
                connection.LocalEndPoint = new IPEndPoint(IPAddress.Parse(local), port);
                return next(connection);
            }))));
        using HttpClient http = await StartCallerAsync(client);

        Assert.Equal(local == "127.0.0.2" ? "billing" : "error", await Fixture.OrErrorAsync(SendAsync(http, "text")));
    }

    [Theory]
    [MemberData(nameof(Clients))]
    public async Task A_third_party_sees_only_digests_after_a_redirect(string client)
    {
        WebApplication other = await _fixture.StartAsync(static _ => { }, app => app.Run(context => HandleAsync("other", context)));
        await StartServiceAsync("stock");
        using HttpClient http = await StartCallerAsync(client);

        Assert.Matches("^[0-9A-F]{32}-[0-9A-F]{32}$", await SendAsync(http, "text", $"/redirect?to={other.Urls.Single()}/header"));
    }

    [Theory]
    [MemberData(nameof(Clients))]
    public async Task The_check_removes_the_header_before_a_gateway_can_copy_it(string client)
    {
        await StartGatewayAsync((await StartServiceAsync("stock")).Urls.Single());
        using HttpClient http = await StartCallerAsync(client, "gateway");

        Assert.Equal("stock", await SendAsync(http, "text"));

        Assert.Equal("", Assert.Single(_arrived));
    }

    [Theory]
    [MemberData(nameof(Clients))]
    public async Task A_service_that_restarts_in_another_chroot_serves_the_calls_for_its_old_entry(string client)
    {
        int port = LoopbackPort.Free();
        await CrashAsync(await StartServiceAsync("stock", port));
        await StartServiceAsync("stock", port, configure: static builder =>
            builder.Services.Configure<CoordinationOptions>(static options => options.ConnectionString += "/shop"));
        using HttpClient http = await StartCallerAsync(client);

        Assert.Equal("stock", await SendAsync(http, "text"));
    }

    [Theory]
    [MemberData(nameof(ClientsWithFlag))]
    public async Task A_proxy_that_copies_all_headers_reaches_its_destination(string client, bool keepsHost)
    {
        WebApplication stock = await StartServiceAsync("stock");
        await StartGatewayAsync(stock.Urls.Single(), transforms => transforms.AddOriginalHost(keepsHost), hasCheck: false);
        using HttpClient http = await StartCallerAsync(client, "gateway");

        Assert.Equal("stock", await SendAsync(http, "text"));

        Assert.NotEmpty(Assert.Single(_arrived));
    }

    [Theory]
    [MemberData(nameof(Clients))]
    public async Task A_service_can_register_the_address_of_its_gateway(string client)
    {
        int port = LoopbackPort.Free();
        int gateway = PortOf(await StartGatewayAsync($"http://127.0.0.1:{port}"));
        await StartServiceAsync("stock", port, configure: builder => builder.Services.Configure<ServiceRegistrationOptions>(
            "stock", options => (options.Address, options.Port) = ("127.0.0.1", gateway)));
        using HttpClient http = await StartCallerAsync(client);

        Assert.Equal("stock", await SendAsync(http, "text"));
    }

    [Theory]
    [MemberData(nameof(OtherNames))]
    public async Task A_process_serves_each_name_that_is_registered_for_it(string client, string registrar)
    {
        WebApplication billing = registrar == "restart"
            ? await ReplaceAsync("stock")
            : await StartServiceAsync("billing", configure: builder =>
            {
                if (registrar == "hosted")
                    _fixture.AddClient(builder.Services).AddServiceRegistration("stock");
            });
        if (registrar == "hosted")
            await RegisteredAsync(billing, "stock");
        if (registrar == "copy")
            await _fixture.RegisterAsync(billing, billing.Services.GetRequiredKeyedService<IServiceRegistration>("billing").Instance! with { Name = "stock" });
        if (registrar == "curator")
            await _fixture.RegisterAsync(billing, new ServiceInstance { Name = "stock", Id = "1", Address = "127.0.0.1", Port = PortOf(billing) });
        if (registrar == "sidecar")
        {
            await StartServiceAsync("stock", configure: builder => builder.Services.Configure<ServiceRegistrationOptions>(
                "stock", options => (options.Address, options.Port) = ("127.0.0.1", PortOf(billing))));
        }

        using HttpClient http = await StartCallerAsync(client);

        Assert.Equal(registrar == "restart" ? "stock" : "billing", await SendAsync(http, "text"));
    }

    [Theory]
    [MemberData(nameof(Clients))]
    public async Task A_redirect_to_another_service_is_served(string client)
    {
        WebApplication billing = await StartServiceAsync("billing");
        await StartServiceAsync("stock");
        using HttpClient http = await StartCallerAsync(client);

        Assert.Equal("billing", await SendAsync(http, "text", $"/redirect?to={billing.Urls.Single()}"));
    }

    [Theory]
    [MemberData(nameof(ClientsWithFlag))]
    public async Task A_signature_of_all_headers_stays_valid(string client, bool signsInPrimaryHandler)
    {
        if (!signsInPrimaryHandler)
            await ReplaceAsync("billing");
        await StartServiceAsync("stock");
        using HttpClient http = await StartCallerAsync(client, configure: builder => _ = signsInPrimaryHandler
            ? builder.ConfigurePrimaryHttpMessageHandler(static () => new Signer { InnerHandler = new SocketsHttpHandler { UseProxy = false } })
            : builder.AddHttpMessageHandler(static () => new Signer()));
        http.DefaultRequestHeaders.Add("Customer", "7");

        for (int i = 0; i < 2; i++)
            Assert.Equal("valid", await SendAsync(http, "text", "/signed"));
    }

    [Theory]
    [MemberData(nameof(ClientsWithFlag))]
    public async Task A_gateway_can_sign_the_headers_that_it_has_copied(string client, bool hasCheck)
    {
        await StartServiceAsync("stock");
        await StartGatewayAsync("http://stock", static transforms => transforms.AddRequestTransform(static context =>
        {
            Signer.Sign(context.ProxyRequest);
            return default;
        }), hasCheck);
        using HttpClient http = await StartCallerAsync(client, "gateway");

        Assert.Equal("valid", await SendAsync(http, "text", "/signed"));
    }

    [Theory]
    [InlineData("stock@{own} {own}", HttpStatusCode.MisdirectedRequest)]
    [InlineData(null, HttpStatusCode.OK)]
    [InlineData("Billing@{own} {own}", HttpStatusCode.OK)]
    [InlineData("stock@{own} gateway.test", HttpStatusCode.OK)]
    [InlineData("stock@10.0.0.5:{port} {own}", HttpStatusCode.OK)]
    [InlineData("stock@127.0.0.1:1 {own}", HttpStatusCode.OK)]
    [InlineData("stock", HttpStatusCode.OK)]
    [InlineData("-", HttpStatusCode.OK)]
    public async Task An_instance_refuses_only_a_call_that_names_its_socket_and_host_and_another_service(string? header, HttpStatusCode expected)
    {
        Uri own = new((await StartServiceAsync("billing")).Urls.Single());
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        if (header is not null)
        {
            string text = header.Replace("{own}", own.Authority, StringComparison.Ordinal).Replace("{port}", $"{own.Port}", StringComparison.Ordinal);
            http.DefaultRequestHeaders.Add(Header, text.Split('@') is [_, var place] ? $"{Digest(place)}-{Digest(text)}" : text);
        }

        using HttpResponseMessage response = await http.GetAsync(own, Cancellation);

        Assert.Equal(expected, response.StatusCode);

        static string Digest(string text) => Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(text.ToUpperInvariant())), 0, 16);
    }

    private static int PortOf(WebApplication application) => new Uri(application.Urls.Single()).Port;

    private static Task CrashAsync(WebApplication instance) => instance.Services.GetRequiredService<IServer>().StopAsync(Cancellation);

    private static async Task RegisteredAsync(WebApplication application, string service) => await application.Services
        .GetRequiredKeyedService<IServiceRegistration>(service).Status
        .FirstAsync(static status => status.State == RegistrationState.Registered).Timeout(Hang.Limit);

    private static HttpContent? NewBody(string kind) => kind switch
    {
        "none" => null,
        "empty" => new ByteArrayContent([]),
        "typed delete" => new ByteArrayContent([]) { Headers = { ContentType = new("application/json") } },
        "json" or "http2 json" => JsonContent.Create("pay"),
        "nested channel" or "expected channel" => NewChannelBody(3),
        "long channel" => NewChannelBody(100_000),
        "oversized channel" => NewChannelBody(200_000),
        "form with channel" => new MultipartFormDataContent { NewChannelBody(3) },
        "latin1" => JsonContent.Create(Drain(new([1, 2, 3])), mediaType: new("application/json", "iso-8859-1")),
        "nested queue" => JsonContent.Create(new { Orders = new[] { new { Items = Drain(new([1, 2, 3])) } } }),
        "filtered queue" => JsonContent.Create(Drain(new([1, 2, 3])).GroupBy(static item => item % 2)),
        "iterator" => JsonContent.Create(AsyncEnumerable.Range(0, 3)),
        "file" => new StreamContent(new MemoryStream(Encoding.UTF8.GetBytes(Text))),
        "pipe" => new StreamContent(PipeReader.Create(new MemoryStream(Encoding.UTF8.GetBytes(Text))).AsStream()),
        "form" => new MultipartFormDataContent { NewBody("text")!, NewBody("file")! },
        "form with pipe" => new MultipartFormDataContent { NewBody("text")!, NewBody("pipe")! },
        "upload" => new StringContent(Text.PadRight(1_100_000)),
        _ => new StringContent(Text),
    };

    private static JsonContent NewChannelBody(int count)
    {
        var channel = Channel.CreateUnbounded<int>();
        for (int i = 0; i < count; i++)
            channel.Writer.TryWrite(i);
        channel.Writer.Complete();
        return JsonContent.Create(new { Items = channel.Reader.ReadAllAsync(Cancellation) });
    }

    private static IEnumerable<int> Drain(Queue<int> queue)
    {
        while (queue.TryDequeue(out int item))
            yield return item;
    }

    private static async Task<string> SendAsync(HttpClient http, string body, string path = "/")
    {
        HttpContent? content = NewBody(body);
        using HttpRequestMessage request = new(body is "none" or "typed delete" ? HttpMethod.Delete : HttpMethod.Post, path) { Content = content };
        if (body.StartsWith("http2", StringComparison.Ordinal))
            (request.Version, request.VersionPolicy) = (HttpVersion.Version20, HttpVersionPolicy.RequestVersionExact);
        using HttpResponseMessage response = await http.SendAsync(request, Cancellation);
        Assert.False(request.Headers.Contains(Header));
        Assert.Same(content, request.Content);
        return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(Cancellation);
    }

    /// <summary>Crashes an instance of <c>stock</c>, and starts a service on its address.</summary>
    private async Task<WebApplication> ReplaceAsync(string service, string host = "127.0.0.1")
    {
        int port = LoopbackPort.Free();
        await CrashAsync(await StartServiceAsync("stock", port, host));
        return await StartServiceAsync(service, port, host);
    }

    private async Task<WebApplication> StartServiceAsync(
        string service, int port = 0, string host = "127.0.0.1", Action<WebApplicationBuilder>? configure = null)
    {
        WebApplication application = await _fixture.StartAsync(
            builder =>
            {
                builder.WebHost.UseUrls($"http://{host}:{port}")
                    .ConfigureKestrel(kestrel => kestrel.ConfigureEndpointDefaults(endpoint => endpoint.Protocols = _protocols));
                _fixture.AddClient(builder.Services).AddServiceRegistration(service);
                builder.Services.Insert(0, ServiceDescriptor.Singleton<IStartupFilter>(new HeaderRecorder(_arrived)));
                configure?.Invoke(builder);
            },
            app => app.Run(context => HandleAsync(service, context)));
        await RegisteredAsync(application, service);
        return application;
    }

    private async Task HandleAsync(string service, HttpContext context)
    {
        HttpRequest request = context.Request;
        request.BodyReader.AdvanceTo((await request.BodyReader.ReadAsync(context.RequestAborted)).Buffer.Start);
        _bodyBegan.TrySetResult();
        using StreamReader body = new(request.Body);
        _handled.Enqueue((service, await body.ReadToEndAsync(context.RequestAborted)));
        if (request.Path == "/redirect")
            context.Response.Redirect(request.Query["to"]!, permanent: false, preserveMethod: true);
        string answer = request.Path.Value switch
        {
            "/header" => $"{request.Headers[Header]}",
            "/type" => $"{request.ContentType}",
            "/signed" => Signer.IsValid(request) ? "valid" : "invalid",
            _ => service,
        };
        await context.Response.WriteAsync(answer, context.RequestAborted);
    }

    /// <param name="hasCheck">Whether the gateway behaves as one that references <c>Coordination.AspNetCore</c>.</param>
    private async Task<WebApplication> StartGatewayAsync(string destination, Action<TransformBuilderContext>? transform = null, bool hasCheck = true)
    {
        Dictionary<string, DestinationConfig> destinations = new() { ["all"] = new() { Address = destination } };
        WebApplication gateway = await _fixture.StartAsync(
            builder =>
            {
                _fixture.AddClient(builder.Services.AddSingleton<TimeProvider>(new FakeTimeProvider()))
                    .AddServiceDiscovery().AddServiceRegistration("gateway", static options => options.DrainDelay = TimeSpan.Zero);
                builder.Services.AddReverseProxy().AddTransforms(context => transform?.Invoke(context)).LoadFromMemory(
                    [new() { RouteId = "all", ClusterId = "stock", Match = new() { Path = "/{**rest}" } }],
                    [new() { ClusterId = "stock", Destinations = destinations }]);
                builder.Services.AddServiceDiscoveryForwarderFactory();
                if (!hasCheck)
                    builder.Services.RemoveAll<IStartupFilter>();
            },
            static app => app.MapReverseProxy());
        await RegisteredAsync(gateway, "gateway");
        return gateway;
    }

    private async Task<HttpClient> StartCallerAsync(
        string client, string service = "stock", bool usesNameAsHost = false, Action<IHttpClientBuilder>? configure = null)
    {
        WebApplication caller = await _fixture.StartAsync(builder =>
        {
            _fixture.AddClient(builder.Services.AddSingleton<TimeProvider>(new FakeTimeProvider()))
                .AddServiceDiscovery(options => options.UseServiceNameAsHost = usesNameAsHost);
            IHttpClientBuilder http = builder.Services.AddHttpClient("").UseSocketsHttpHandler(static (handler, _) => handler.UseProxy = false);
            _ = client == "handler"
                ? http.AddCoordinationServiceDiscovery(options => options.UseServiceNameAsHost = usesNameAsHost)
                : http.AddServiceDiscovery();
            configure?.Invoke(http);
        });
        HttpClient result = caller.Services.GetRequiredService<IHttpClientFactory>().CreateClient();
        result.BaseAddress = new($"http://{service}");
        return result;
    }

    private sealed class HeaderRecorder(ConcurrentQueue<string> values) : IStartupFilter
    {
        public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app => next(app.Use((context, inner) =>
        {
            values.Enqueue($"{context.Request.Headers[Header]}");
            return inner(context);
        }));
    }

    /// <summary>Lists all headers of a request and adds a signature of their values, as Signature Version 4 and RFC 9421 do.</summary>
    private sealed class Signer : DelegatingHandler
    {
        public static void Sign(HttpRequestMessage request)
        {
            request.Headers.Remove("Signed-Headers");
            request.Headers.Remove("Signature");

            // YARP replaces the host after an application's transforms.
            string[] names = [.. request.Headers.Select(static header => header.Key.ToLowerInvariant()).Where(static name => name != "host")];
            string signature = string.Join('|', names.Select(name => request.Headers.NonValidated[name].ToString()));
            request.Headers.Add("Signed-Headers", string.Join(';', names));
            request.Headers.Add("Signature", signature);
        }

        public static bool IsValid(HttpRequest request) =>
            request.Headers["Signature"] == string.Join('|', $"{request.Headers["Signed-Headers"]}".Split(';').Select(name => $"{request.Headers[name]}"));

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Sign(request);
            return base.SendAsync(request, cancellationToken);
        }
    }
}
