using System.Net;
using System.Net.Sockets;
using Coordination.Server.Hosting;
using Coordination.Server.Network;
using Coordination.Testing;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Server.Tests.Hosting;

public sealed class HostNameResolutionTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly FakeLoggerProvider _log = new();
    private readonly ReservedPort[] _ports = [new(), new(), new(), new(), new()];
    private volatile Func<Task<IPAddress[]>> _resolve = Unknown;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        Array.ForEach(_ports, static port => port.Dispose());
        _log.Dispose();
        _directory.Dispose();
    }

    [Fact]
    public async Task Member_answers_ruok_while_its_host_name_is_unresolved_and_joins_once_it_resolves_locally()
    {
        await using ServerHost first = await StartAsync(1);
        await using ServerHost late = await StartAsync(2);
        await WaitForLogAsync("it cannot be resolved");
        using (TcpClient probe = new())
        {
            await probe.ConnectAsync(late.Endpoint, Cancellation);
            await probe.GetStream().WriteAsync("ruok"u8.ToArray(), Cancellation);
            using StreamReader response = new(probe.GetStream());
            Assert.Equal("imok", await response.ReadToEndAsync(Cancellation));
        }

        // The server only tries to bind this address and never sends to it.
        _resolve = static () => Task.FromResult<IPAddress[]>([IPAddress.Parse("192.0.2.1")]);
        await WaitForLogAsync("it resolves to 192.0.2.1, which is not an address of this machine");
        Assert.False(await ServesAsync(late));

        _resolve = static () => Task.FromResult<IPAddress[]>([IPAddress.Parse("192.0.2.1"), IPAddress.Loopback]);
        await Eventually.HoldsAsync(async () => await ServesAsync(first) && await ServesAsync(late), Hang.Limit, Report, Cancellation);
    }

    [Fact]
    public async Task Member_can_be_stopped_while_a_DNS_lookup_hangs()
    {
        TaskCompletionSource asked = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using ServerHost late = await StartAsync(2);
        _resolve = () =>
        {
            asked.TrySetResult();
            return new TaskCompletionSource<IPAddress[]>(TaskCreationOptions.RunContinuationsAsynchronously).Task;
        };
        await asked.Task.WaitAsync(Hang.Limit, Cancellation);

        await late.StopAsync(Cancellation).WaitAsync(Hang.Limit, Cancellation);

        Assert.False(late.Faulted.IsCompleted);
    }

    [Fact]
    public async Task Member_fails_if_its_quorum_port_is_in_use_when_its_host_name_finally_resolves()
    {
        await using ServerHost late = await StartAsync(2);
        using Socket other = Listener.Bind(new IPEndPoint(IPAddress.Loopback, _ports[2].Port), "test port");

        _resolve = static () => Task.FromResult<IPAddress[]>([IPAddress.Loopback]);

        Assert.Contains("the quorum port", (await late.Faulted.WaitAsync(Hang.Limit, Cancellation)).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Startup_waits_until_the_host_name_of_the_client_port_resolves_or_startup_is_canceled(bool resolves)
    {
        using CancellationTokenSource cancel = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        Task<ServerHost> start = StartAsync(2, $";localhost:{_ports[4].Port}", cancel.Token);
        await WaitForLogAsync("it cannot be resolved");
        if (!resolves)
        {
            await cancel.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => start.WaitAsync(Hang.Limit, Cancellation));
            return;
        }

        _resolve = static () => Task.FromResult<IPAddress[]>([IPAddress.Loopback]);
        await using ServerHost late = await start.WaitAsync(Hang.Limit, Cancellation);
        Assert.Equal(new IPEndPoint(IPAddress.Loopback, _ports[4].Port), late.Endpoint);
    }

    private static Task<IPAddress[]> Unknown() => Task.FromException<IPAddress[]>(new SocketException((int)SocketError.HostNotFound));

    private static Task<bool> ServesAsync(ServerHost server) => server.CallAsync(static (replica, _) => replica.IsServing);

    private string Report() => string.Join('\n', _log.Lines());

    private Task WaitForLogAsync(string text) =>
        Eventually.HoldsAsync(() => Report().Contains(text, StringComparison.Ordinal), Hang.Limit, Report, Cancellation);

    private Task<ServerHost> StartAsync(int id) => StartAsync(id, clientAddress: "", Cancellation);

    private async Task<ServerHost> StartAsync(int id, string clientAddress, CancellationToken cancellationToken)
    {
        Array.ForEach(_ports, static port => port.AllowListener());
        CoordinationServerOptions options = TestServer.Options(_directory.Combine($"{id}"));
        options.Ensemble.MyId = id;
        options.Ensemble.InitLimit = options.Ensemble.SyncLimit = 100;
        options.Ensemble.Servers[1] = EnsembleMemberOptions.Parse($"127.0.0.1:{_ports[0].Port}:{_ports[1].Port}");
        options.Ensemble.Servers[2] = EnsembleMemberOptions.Parse($"localhost:{_ports[2].Port}:{_ports[3].Port}{clientAddress}");
        using ILoggerFactory loggers = LoggerFactory.Create(logging => logging.AddProvider(_log));
        return await ServerHost.StartAsync(options, new ServerEnvironment { Loggers = loggers, Resolve = (_, _) => _resolve() }, cancellationToken);
    }
}
