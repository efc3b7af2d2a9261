using System.Collections.Concurrent;
using System.Net;
using System.Reactive.Linq;
using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;
using NSubstitute;

namespace Coordination.Recipes.Tests;

/// <summary>A circuit breaker routes requests away from reachable instances that fail, and probes them before using them again.</summary>
public sealed class CircuitBreakerTests : IDisposable
{
    private static readonly TimeSpan Break = TimeSpan.FromSeconds(30);

    private readonly FakeTimeProvider _time = new();
    private readonly Instances _instances = new();
    private readonly ServiceRouter _router;
    private readonly HttpMessageInvoker _http;

    public CircuitBreakerTests()
    {
        IServiceDirectory directory = Substitute.For<IServiceDirectory>();
#pragma warning disable CA2012 // The substitute records the call; its result is not awaited.
        directory.GetServicesAsync(Arg.Any<CancellationToken>()).Returns(new ValueTask<IReadOnlyList<string>>(["orders"]));
#pragma warning restore CA2012
        ServiceInstance[] all = [Instance("a", 1), Instance("b", 2)];
        directory.Observe("orders").Returns(Observable.Return(new ServiceSnapshot("orders", all, 0, Freshness.Live)).Concat(Observable.Never<ServiceSnapshot>()));
        var options = new ServicePickerOptions
        {
            ConfigureCircuitBreaker = static breaker =>
                (breaker.FailureRatio, breaker.MinimumThroughput, breaker.BreakDuration) = (0.5, 4, Break),
        };
        _router = new(directory, options, _time);
        _http = new(new ServiceDiscoveryHandler(_router) { InnerHandler = _instances });
    }

    public void Dispose()
    {
        _http.Dispose();
        _router.Dispose();
    }

    [Fact]
    public async Task A_failing_instance_is_skipped_until_a_trial_request_succeeds()
    {
        _instances.Failing.TryAdd(1, true);
        await CallAsync(8);
        Assert.Equal(4, _instances.Take(1));

        // The failing instance is skipped, so every request succeeds.
        Assert.All(await CallAsync(10), static status => Assert.Equal(HttpStatusCode.OK, status));
        Assert.Equal(0, _instances.Take(1));

        // After the circuit's break duration, a single trial request finds that the instance still fails.
        _time.Advance(Break + TimeSpan.FromSeconds(1));
        Assert.Single(await CallAsync(10), HttpStatusCode.InternalServerError);
        Assert.Equal(1, _instances.Take(1));

        // The instance recovers and gets its share of requests again.
        _instances.Failing.Clear();
        _time.Advance(Break + TimeSpan.FromSeconds(1));
        await CallAsync(10);
        Assert.Equal(5, _instances.Take(1));
    }

    [Fact]
    public async Task During_a_trial_request_other_requests_use_other_instances()
    {
        _instances.Failing.TryAdd(1, true);
        await CallAsync(8);
        _time.Advance(Break + TimeSpan.FromSeconds(1));
        _instances.Take(1);
        _instances.Take(2);
        _instances.Hold = new(TaskCreationOptions.RunContinuationsAsynchronously);

        Task<HttpStatusCode[]> calls = Task.WhenAll(Enumerable.Range(0, 10).Select(async _ => (await CallAsync(1))[0]));
        await RecipeFixture.UntilAsync(() => _instances.Count == 10, "all requests are in flight");
        _instances.Hold.SetResult();

        Assert.Single(await calls, HttpStatusCode.InternalServerError);
        Assert.Equal(1, _instances.Take(1));
    }

    /// <summary>A caller's timeout, such as <see cref="HttpClient.Timeout"/>, reaches the handler as a cancellation.</summary>
    [Fact]
    public async Task An_instance_that_does_not_respond_is_skipped()
    {
        _instances.Silent.TryAdd(1, true);
        await GiveUpAsync(8, after: TimeSpan.FromSeconds(2));
        Assert.Equal(4, _instances.Take(1));

        await GiveUpAsync(10, after: TimeSpan.Zero);
        Assert.Equal(0, _instances.Take(1));

        // A trial request that is cancelled immediately does not show that the instance has recovered, so the instance is still skipped.
        _time.Advance(Break + TimeSpan.FromSeconds(1));
        await GiveUpAsync(2, after: TimeSpan.Zero);
        Assert.Equal(1, _instances.Take(1));
        await GiveUpAsync(10, after: TimeSpan.Zero);
        Assert.Equal(0, _instances.Take(1));
    }

    [Fact]
    public async Task Requests_cancelled_immediately_do_not_count_as_failures()
    {
        _instances.Silent.TryAdd(1, true);
        await GiveUpAsync(20, after: TimeSpan.Zero);
        Assert.Equal(10, _instances.Take(1));
    }

    [Fact]
    public async Task Requests_are_still_sent_when_all_instances_fail()
    {
        _instances.Failing.TryAdd(1, true);
        _instances.Failing.TryAdd(2, true);

        Assert.All(await CallAsync(40), static status => Assert.Equal(HttpStatusCode.InternalServerError, status));
        Assert.Equal(40, _instances.Take(1) + _instances.Take(2));
    }

    private static ServiceInstance Instance(string id, int port) => new() { Name = "orders", Id = id, Address = "10.0.0.1", Port = port };

    /// <summary>Sends requests sequentially, and cancels each one that gets no response.</summary>
    private async Task GiveUpAsync(int times, TimeSpan after)
    {
        for (int i = 0; i < times; i++)
        {
            using var impatience = new CancellationTokenSource();
            Task waits = _instances.BecomesSilent();
            using var request = new HttpRequestMessage(HttpMethod.Get, "http://orders/");
            Task<HttpResponseMessage> call = _http.SendAsync(request, impatience.Token);
            if (await Task.WhenAny(call, waits) == call)
                continue;
            _time.Advance(after);
            await impatience.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call);
        }
    }

    private async Task<HttpStatusCode[]> CallAsync(int times)
    {
        var responses = new HttpStatusCode[times];
        for (int i = 0; i < times; i++)
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, "http://orders/");
            using HttpResponseMessage response = await _http.SendAsync(request, Cancellation);
            responses[i] = response.StatusCode;
        }

        return responses;
    }

    /// <summary>Counts requests per port, and fails or ignores those for selected ports.</summary>
    private sealed class Instances : HttpMessageHandler
    {
        private readonly ConcurrentQueue<int> _requests = new();
        private TaskCompletionSource? _silence;

        public ConcurrentDictionary<int, bool> Failing { get; } = new();

        public ConcurrentDictionary<int, bool> Silent { get; } = new();

        public TaskCompletionSource? Hold { get; set; }

        public int Count => _requests.Count;

        /// <summary>Completes when the next request reaches an instance that does not respond.</summary>
        public Task BecomesSilent() => (_silence = new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

        /// <summary>Returns the number of requests for a port and resets that count.</summary>
        public int Take(int port)
        {
            int[] all = [.. _requests];
            _requests.Clear();
            foreach (int other in all.Where(one => one != port))
                _requests.Enqueue(other);
            return all.Count(one => one == port);
        }

        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            int port = request.RequestUri!.Port;
            _requests.Enqueue(port);
            if (Hold is { } hold)
                await hold.Task.WaitAsync(cancellationToken);
            if (Silent.ContainsKey(port))
            {
                _silence?.TrySetResult();
                await Task.Delay(Timeout.Infinite, cancellationToken);
            }

            return new(Failing.ContainsKey(port) ? HttpStatusCode.InternalServerError : HttpStatusCode.OK);
        }
    }
}
