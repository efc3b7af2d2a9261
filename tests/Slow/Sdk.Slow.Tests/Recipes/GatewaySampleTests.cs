using System.Net;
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
    public async Task A_command_without_a_length_gets_502_if_its_owner_dies_after_receiving_it()
    {
        using var owner = new TcpListener(IPAddress.Loopback, 0);
        owner.Start();
        using var stop = new CancellationTokenSource();
        await using var client = new CoordinationClient(new() { ConnectionString = _server.ConnectionString });
        string[] devices = [.. Enumerable.Range(1, GatewayInstance.Devices).Select(static number => $"{number}")];
        string address = $"http://{owner.LocalEndpoint}";
        Task running = client.CreatePartitioner("/workers/devices", Observable.Return(devices), new() { Identity = address })
            .RunAsync(static (_, token) => Task.Delay(Timeout.Infinite, token), stop.Token);
        var gateway = new GatewayInstance(_server.ConnectionString);
        _all.Add(gateway);
        await gateway.WaitUntilStartedAsync();
        PartitionOwners owners = await client.ObservePartitionOwners("/workers/devices")
            .FirstAsync(latest => latest.Identities?.Values.Count(identity => identity == address) == devices.Length / 2).Timeout(Hang.Limit);
        string device = Array.Find(devices, name => owners.OwnerOf(name) == address)!;
        Task dying = DieAsync(owner);

        string? status = null;
        await Eventually.HoldsAsync(
            async () => (status = await gateway.SendWithoutLengthAsync(device)) != "503" || dying.IsCompleted, () => $"The status is {status}.");

        Assert.Equal("502", status);
        await stop.CancelAsync();
        await running.WaitAsync(Hang.Limit, Cancellation);
    }

    private static async Task DieAsync(TcpListener owner)
    {
        using Socket connection = await owner.AcceptSocketAsync(Cancellation);
        await connection.ReceiveAsync(new byte[4096], Cancellation);
        owner.Stop();
    }

    private static bool IsEven(string[] owners) =>
        owners.CountBy(static owner => owner, StringComparer.Ordinal).All(static share => share.Value == GatewayInstance.Devices / 3);

    private async Task<GatewayInstance> StartAsync()
    {
        var instance = new GatewayInstance(_server.ConnectionString);
        _all.Add(instance);
        await instance.StartLoadAsync();
        return instance;
    }
}
