using System.Collections.Concurrent;
using System.Net.Http.Json;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Testing;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Coordination.Aspire.Tests;

/// <summary>
/// Runs <c>samples/Aspire</c> and restarts every replica of both services under load. Neither the test's client, the gateway nor the gRPC
/// client retries a call that was sent.
/// </summary>
public sealed class RollingRestartTests(ITestOutputHelper output)
{
    private const int Replicas = 2;
    private const int Callers = 4;
    private static readonly int Rounds = TestScale.Of(1, 1, 5);

    private readonly ConcurrentQueue<string> _failures = new();
    private readonly ConcurrentQueue<string> _startupFailures = new();

    // The IDs of the processes that have responded, for each service hop that a request passes through.
    private readonly ConcurrentDictionary<(string Hop, int Process), bool> _answered = new();
    private int _calls;
    private volatile bool _isRestarting;

    [Fact]
    public async Task Calls_between_the_sample_services_are_traced_and_none_fails_during_a_rolling_restart()
    {
        await using IDistributedApplicationTestingBuilder builder = await DistributedApplicationTestingBuilder.CreateAsync<Projects.AppHost>(Cancellation);
        builder.Services.AddLogging(static logging => logging.ClearProviders());
        await using TraceCollector traces = await TraceCollector.StartAsync(builder);
        await using DistributedApplication app = await builder.BuildAsync(Cancellation);
        await app.StartAsync(Cancellation).WaitAsync(Hang.Limit, Cancellation);
        await app.ResourceNotifications.WaitForResourceHealthyAsync("gateway", Cancellation).WaitAsync(Hang.Limit, Cancellation);
        await RegisteredAsync((await app.GetConnectionStringAsync("zk", Cancellation))!);
        using var gateway = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = app.GetEndpoint("gateway") };

        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        Task[] callers = [.. Enumerable.Range(0, Callers).Select(_ => Task.Run(() => CallAsync(gateway, stop.Token)))];
        try
        {
            await AnsweredAsync(Replicas, "stock", "grpc", "orders");
            await AssertTracedAsync(gateway, traces);

            // Count failures only from here on. Earlier calls may fail because the gateway has not yet discovered the service instances.
            _isRestarting = true;
            Interlocked.Exchange(ref _calls, 0);
            await Task.WhenAll(RestartAsync(app, "stock", "stock", "grpc"), RestartAsync(app, "orders", "orders"));
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(callers);
        }

        output.WriteLine($"{_calls} requests through {2 * Replicas * Rounds} restarts, {_failures.Count} failures");
        Assert.Empty(_failures);
    }

    private static async Task AssertTracedAsync(HttpClient gateway, TraceCollector traces)
    {
        const string TraceId = "0af7651916cd43dd8448eb211c80319c";
        using var order = new HttpRequestMessage(HttpMethod.Post, "/orders/apples") { Headers = { { "traceparent", $"00-{TraceId}-b7ad6b7169203331-01" } } };
        using HttpResponseMessage response = await gateway.SendAsync(order, Cancellation);
        response.EnsureSuccessStatusCode();

        // The trace must include the gateway's route, the lock taken by the orders service, and the call to the stock service.
        foreach (string text in (string[])["/orders/{**rest}", "/locks/products/apples", "stock"])
            await Eventually.HoldsAsync(() => traces.Has(TraceId, text), Hang.Limit, () => $"The trace has no span with {text}.", Cancellation);
    }

    private static async Task RegisteredAsync(string servers)
    {
        await using CoordinationClient client = new(new CoordinationOptions { ConnectionString = servers, OperationTimeout = Hang.Limit });
        IServiceDirectory directory = client.CreateServiceDirectory();
        await Eventually.HoldsAsync(
            async () => (await directory.GetInstancesAsync("stock")).Count + (await directory.GetInstancesAsync("orders")).Count == 2 * Replicas,
            Hang.Limit,
            static () => "all replicas register",
            Cancellation);
    }

    /// <summary>
    /// Restarts the replicas one at a time, and waits after each restart until the new process has responded on every hop.
    /// </summary>
    private async Task RestartAsync(DistributedApplication app, string service, params string[] hops)
    {
        List<string> replicas = await app.ResourceNotifications.WatchAsync(Cancellation)
            .Where(update => update.Resource.Name == service && update.ResourceId != service)
            .Select(static update => update.ResourceId).Distinct().Take(Replicas).ToListAsync(Cancellation);
        for (int i = 0; i < Replicas * Rounds; i++)
        {
            ExecuteCommandResult result = await app.ResourceCommands
                .ExecuteCommandAsync(replicas[i % Replicas], KnownResourceCommands.RestartCommand, Cancellation).WaitAsync(Hang.Limit, Cancellation);
            Assert.True(result.Success, result.Message);
            await AnsweredAsync(Replicas + i + 1, hops);
        }
    }

    private Task AnsweredAsync(int processes, params string[] hops) => Eventually.HoldsAsync(
        () => hops.All(hop => _answered.Keys.Count(key => key.Hop == hop) >= processes),
        Hang.Limit,
        () => $"{processes} processes answer on {string.Join(" and ", hops)}. Answered: {string.Join(", ", _answered.Keys)}. "
            + $"First failure: {_failures.FirstOrDefault() ?? _startupFailures.FirstOrDefault()}",
        Cancellation);

    private async Task CallAsync(HttpClient gateway, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            if (await GetAsync(gateway, "/stock/apples") is { } stock)
                _answered[("stock", stock.StockProcess)] = true;
            if (await GetAsync(gateway, "/orders/apples") is { } order)
                _answered[("orders", order.OrdersProcess)] = _answered[("grpc", order.StockProcess)] = true;
        }
    }

    private async Task<Reply?> GetAsync(HttpClient gateway, string path)
    {
        // A call that began before the gateway discovered the instances can wait for DNS and fail much later.
        ConcurrentQueue<string> failures = _isRestarting ? _failures : _startupFailures;
        Interlocked.Increment(ref _calls);
        try
        {
            return await gateway.GetFromJsonAsync<Reply>(path, Cancellation);
        }
        catch (HttpRequestException e)
        {
            failures.Enqueue($"{path}: {e.Message}");
            return null;
        }
    }

    private sealed record Reply(int StockProcess, int OrdersProcess);
}
