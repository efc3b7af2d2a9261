using System.Diagnostics;
using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Reactive.Linq;
using Coordination.Client;
using Coordination.Sdk.Slow.Tests;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Runs the Gateway sample as processes. It depends on real time, because the sessions must outlast the server's restart.</summary>
[Collection(nameof(Exclusive))]
public sealed class GatewaySampleTests : IAsyncLifetime
{
    private static readonly TimeSpan Outage = TimeSpan.FromSeconds(5);

    // A client waits up to 2 s between attempts to connect.
    private static readonly TimeSpan LongestReconnect = TimeSpan.FromSeconds(3);

    private readonly List<GatewayInstance> _all = [];
    private EmbeddedServer _server = null!;

    public async ValueTask InitializeAsync() => _server = await EmbeddedServer.StartAsync(new() { Port = LoopbackPort.Free() }, Cancellation);

    public async ValueTask DisposeAsync()
    {
        foreach (GatewayInstance instance in _all)
            await instance.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task Every_command_runs_once_through_a_server_restart_and_a_rolling_deployment()
    {
        GatewayInstance[] old = await Task.WhenAll(StartAsync(), StartAsync(), StartAsync());
        string[] owners = [];
        await Eventually.HoldsAsync(async () => IsEven(owners = await old[0].SendToAllAsync()), () => string.Join(' ', owners));
        foreach (GatewayInstance instance in old)
            Assert.Equal(owners, await instance.SendToAllAsync());

        await _server.StopAsync(Cancellation);
        Task outage = Task.Delay(Outage, Cancellation);
        foreach (GatewayInstance instance in old)
        {
            Assert.Equal(owners, await instance.SendToAllAsync());
            Assert.Equal(instance.Url == owners[0] ? HttpStatusCode.OK : HttpStatusCode.ServiceUnavailable, await instance.ForwardAsync(device: 1));
        }

        await outage;
        await _server.RestartAsync(Cancellation);

        foreach (GatewayInstance instance in old)
        {
            await StartAsync();
            await instance.RetireAsync();
        }

        GatewayInstance[] current = [.. _all.Except(old)];
        Assert.Empty((await current[0].SendToAllAsync()).Except(current.Select(static instance => instance.Url), StringComparer.Ordinal));
        await Task.WhenAll(current.Select(static instance => instance.EndLoadAsync()));
        await Task.WhenAll(current.Select(static instance => instance.StopAsync()));
        Assert.Equal(
            _all.SelectMany(static instance => instance.Accepted).Order(StringComparer.Ordinal),
            _all.SelectMany(static instance => instance.Ran).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Draining_outlasts_a_reconnect_and_still_ends_if_an_instance_keeps_forwarding()
    {
        GatewayInstance leaving = (await Task.WhenAll(StartAsync(), StartAsync()))[0];
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        long start = Stopwatch.GetTimestamp();

        Task drained = leaving.DrainAsync();
        while (!drained.IsCompleted && await pace.WaitForNextTickAsync(Cancellation))
            await leaving.ForwardAsync(device: 1);

        await drained;
        Assert.InRange(Stopwatch.GetElapsedTime(start), LongestReconnect, Hang.Limit);
    }

    [Theory]
    [InlineData("\r\n", true)]
    [InlineData("Expect: 100-continue\r\nContent-Length: 2\r\n\r\n{}", true)]
    [InlineData("Expect: 100-continue\r\nContent-Length: 2\r\n\r\n{}", false)]
    [InlineData("Expect: 100-continue\r\n\r\n", false)]
    public async Task A_command_arrives_once_and_gets_502_if_its_owner_closes_the_connection(string rest, bool dies)
    {
        int arrivals = 0;
        await WithOwnerAsync("http", [], ServeAsync, async (gateway, device) =>
        {
            string? status = null;
            await Eventually.HoldsAsync(
                async () => (status = await gateway.SendRawAsync(device, rest)) != "503" || arrivals > 0, () => $"The status is {status}.");

            Assert.Equal(("502", 1), (status, arrivals));
        });

        async Task ServeAsync(TcpListener owner, Socket connection)
        {
            await connection.ReceiveAsync(new byte[4096], Cancellation);
            Interlocked.Increment(ref arrivals);
            if (dies)
                owner.Stop();
            connection.Shutdown(SocketShutdown.Send);
        }
    }

    [Fact]
    public Task A_command_gets_503_if_the_handshake_with_its_owner_fails() => AssertUnavailableAsync(isSilent: false);

    [Fact]
    public Task A_command_gets_503_if_connecting_to_its_owner_times_out() => AssertUnavailableAsync(isSilent: true);

    [Theory]
    [InlineData("Http2", false)]
    [InlineData("Http1", true)]
    public async Task A_body_without_a_length_reaches_the_owner(string protocol, bool expectsContinue)
    {
        // Without a timeout, the client sends its body only after the gateway has answered with 100 Continue.
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false, Expect100ContinueTimeout = Timeout.InfiniteTimeSpan })
        {
            DefaultRequestVersion = protocol == "Http2" ? HttpVersion.Version20 : HttpVersion.Version11,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
            DefaultRequestHeaders = { ExpectContinue = expectsContinue },
            Timeout = Hang.Limit,
        };
        List<string> received = [];
        await WithOwnerAsync("http", ["--Kestrel:EndpointDefaults:Protocols", protocol], ServeAsync, async (gateway, device) =>
        {
            HttpStatusCode status = default;
            await Eventually.HoldsAsync(
                async () =>
                {
                    string url = $"{gateway.Url}/devices/{device}?command=a";
                    using HttpResponseMessage response = await http.PostAsJsonAsync(url, "body", Cancellation);
                    return (status = response.StatusCode) != HttpStatusCode.ServiceUnavailable;
                },
                () => $"The status is {status}.");

            Assert.Equal(HttpStatusCode.OK, status);
            Assert.Contains("\"body\"", received);
        });

        async Task ServeAsync(TcpListener owner, Socket connection)
        {
            using var reader = new StreamReader(new NetworkStream(connection));
            while (await reader.ReadLineAsync(Cancellation) is { } line and not "0")
                received.Add(line);
            await connection.SendAsync("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"u8.ToArray(), Cancellation);
        }
    }

    private static bool IsEven(string[] owners) =>
        owners.CountBy(static owner => owner, StringComparer.Ordinal).All(static share => share.Value == GatewayInstance.Devices / 3);

    private async Task AssertUnavailableAsync(bool isSilent)
    {
        int connections = 0;
        await WithOwnerAsync("https", [], ServeAsync, (gateway, device) => Eventually.HoldsAsync(
            async () =>
            {
                Assert.Equal("503", await gateway.SendRawAsync(device, "\r\n").WaitAsync(Hang.Limit, Cancellation));
                return connections > 0;
            },
            static () => "The gateway has not connected to the owner."));

        Task ServeAsync(TcpListener owner, Socket connection)
        {
            Interlocked.Increment(ref connections);
            if (!isSilent)
                connection.Shutdown(SocketShutdown.Send);
            return Task.CompletedTask;
        }
    }

    /// <summary>Runs a test with a gateway and a device whose owner is a socket of the test.</summary>
    private async Task WithOwnerAsync(
        string scheme, string[] arguments, Func<TcpListener, Socket, Task> serve, Func<GatewayInstance, string, Task> test)
    {
        using var owner = new TcpListener(IPAddress.Loopback, 0);
        owner.Start();
        using var stop = new CancellationTokenSource();
        await using var client = new CoordinationClient(new() { ConnectionString = _server.ConnectionString });
        string[] devices = [.. Enumerable.Range(1, GatewayInstance.Devices).Select(static number => $"{number}")];
        string address = $"{scheme}://{owner.LocalEndpoint}";
        Task running = client.CreatePartitioner("/workers/devices", Observable.Return(devices), new() { Identity = address })
            .RunAsync(static (_, token) => Task.Delay(Timeout.Infinite, token), stop.Token);
        var gateway = new GatewayInstance(_server.ConnectionString, arguments);
        _all.Add(gateway);
        await gateway.WaitUntilStartedAsync();
        PartitionOwners owners = await client.ObservePartitionOwners("/workers/devices")
            .FirstAsync(latest => latest.Identities?.Values.Count(identity => identity == address) == devices.Length / 2).Timeout(Hang.Limit);
        List<Socket> connections = [];
        Task serving = ServeAllAsync();
        try
        {
            await test(gateway, Array.Find(devices, name => owners.OwnerOf(name) == address)!);
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(running, serving).WaitAsync(Hang.Limit, Cancellation).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            connections.ForEach(static connection => connection.Dispose());
        }

        async Task ServeAllAsync()
        {
            while (true)
            {
                connections.Add(await owner.AcceptSocketAsync(stop.Token));
                await serve(owner, connections[^1]);
            }
        }
    }

    private async Task<GatewayInstance> StartAsync()
    {
        var instance = new GatewayInstance(_server.ConnectionString);
        _all.Add(instance);
        await instance.StartLoadAsync();
        return instance;
    }
}
