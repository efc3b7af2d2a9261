using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes.Tests;

/// <summary>Restarts five instances one after another under load. No request may fail.</summary>
public sealed class RollingRestartTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const int Instances = 5;
    private const int Callers = 8;
    private static readonly int Rounds = TestScale.Of(1, 2, 10);
    private static readonly TimeSpan Drain = TimeSpan.FromHours(1);

    private readonly ConcurrentDictionary<string, int> _responses = new(StringComparer.Ordinal);
    private readonly ConcurrentQueue<string> _failures = new();
    private readonly List<(WebApplication Application, int Port)> _running = [];
    private readonly int[] _turns = new int[Callers];
    private readonly ObservedTimeProvider _time = new();
    private EmbeddedServer _server = null!;
    private ServiceProvider _caller = null!;

    public async ValueTask InitializeAsync()
    {
        _server = await FrozenTime.StartServerAsync();
        var services = new ServiceCollection();
        services.AddCoordination(_server.ConnectionString).UseTestClock().AddServiceDirectory();
        services.AddSingleton<IServiceDirectory>(
            static provider => new RecordingDirectory(provider.GetRequiredService<ICoordinationClient>().CreateServiceDirectory()));
        services.AddHttpClient("caller").AddCoordinationServiceDiscovery()
            .UseSocketsHttpHandler((handler, _) => handler.ConnectCallback = ConnectAsync);
        _caller = services.BuildServiceProvider();
    }

    public async ValueTask DisposeAsync()
    {
        await _caller.DisposeAsync();
        Task disposed = Task.WhenAll(_running.Select(static instance => instance.Application.DisposeAsync().AsTask()));
        await _time.AdvanceUntilAsync(Drain, () => disposed.IsCompleted, "the instances have drained");
        await disposed;
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task Callers_see_no_refused_connection_through_a_rolling_restart()
    {
        for (int i = 0; i < Instances; i++)
            _running.Add(await StartAsync($"0-{i}"));
        for (int i = 0; i < Instances; i++)
            await AnsweredAsync($"0-{i}");
        using var stop = new CancellationTokenSource();
        Task[] callers = [.. Enumerable.Range(0, Callers).Select(number => Task.Run(() => CallAsync(number, stop.Token)))];

        for (int round = 1; round <= Rounds; round++)
        {
            for (int i = 0; i < Instances; i++)
            {
                (WebApplication old, int port) = _running[i];
                Task stopping = old.StopAsync(Cancellation);
                await ForgottenAsync(port);
                await _time.AdvanceToTimerAsync(Drain);
                await stopping;
                await old.DisposeAsync();
                _running[i] = await StartAsync($"{round}-{i}");
                await AnsweredAsync($"{round}-{i}");
            }
        }

        await stop.CancelAsync();
        await Task.WhenAll(callers);
        output.WriteLine($"{_responses.Values.Sum()} requests through {Rounds * Instances} restarts, {_failures.Count} failures");
        Assert.Empty(_failures);
        Assert.Equal((Rounds + 1) * Instances, _responses.Count);
    }

    /// <summary>Waits until an instance has served a request, which shows that the callers have discovered it.</summary>
    private Task AnsweredAsync(string instance) => RecipeFixture.UntilAsync(
        async () =>
        {
            await CallOnceAsync();
            return _responses.ContainsKey(instance);
        },
        $"{instance} has served a request");

    /// <summary>
    /// Waits until no request can still be routed to a deregistered instance. In production, an instance instead keeps serving for a fixed
    /// drain delay after it deregisters.
    /// </summary>
    private async Task ForgottenAsync(int port)
    {
        var directory = (RecordingDirectory)_caller.GetRequiredService<IServiceDirectory>();
        await RecipeFixture.UntilAsync(() => !directory.Lists(port), $"{port} is not listed any more");

        // Wait until each caller has finished two more calls: the one in flight, and the next one, in case a connection was still being
        // opened.
        int[] last = [.. _turns.Select(static turn => turn + 2)];
        await RecipeFixture.UntilAsync(
            () => Task.FromResult(Enumerable.Range(0, Callers).All(caller => Volatile.Read(ref _turns[caller]) >= last[caller])),
            "all calls have ended");
    }

    private async Task CallAsync(int number, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            await CallOnceAsync();
            Interlocked.Increment(ref _turns[number]);
        }
    }

    private async Task CallOnceAsync()
    {
        try
        {
            HttpClient http = _caller.GetRequiredService<IHttpClientFactory>().CreateClient("caller");
            string instance = await http.GetStringAsync(new Uri("https+http://shop/name"), Cancellation);
            _responses.AddOrUpdate(instance, 1, static (_, count) => count + 1);
        }
        catch (HttpRequestException e)
        {
            _failures.Enqueue(e.ToString());
        }
    }

    /// <summary>
    /// Records a refused connection as a failure, because the discovery handler would hide it by trying another instance.
    /// </summary>
    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(context.DnsEndPoint, cancellationToken);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch (SocketException e)
        {
            _failures.Enqueue($"{context.DnsEndPoint}: {e.SocketErrorCode}");
            socket.Dispose();
            throw;
        }
    }

    private async Task<(WebApplication Application, int Port)> StartAsync(string name)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        int port = LoopbackPort.Free();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, port));
        builder.Services.Configure<HostOptions>(static o => o.ShutdownTimeout = Hang.Limit);
        builder.Services.AddSingleton<TimeProvider>(_time);
        builder.Services.AddCoordination(_server.ConnectionString).UseTestClock().AddServiceRegistration("shop", o =>
        {
            (o.Address, o.Port) = ("127.0.0.1", port);
            o.DrainDelay = Drain;
        });
        WebApplication instance = builder.Build();
        instance.MapGet("/name", async () =>
        {
            await Task.Delay(5);
            return name;
        });
        await instance.StartAsync(Cancellation);
        return (instance, port);
    }
}
