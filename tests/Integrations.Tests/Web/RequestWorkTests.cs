using System.Diagnostics.CodeAnalysis;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using NSubstitute;

namespace Coordination.Integrations.Tests;

public sealed class RequestWorkTests : IAsyncDisposable
{
    private readonly LockedApplication _app = new();

    private HandlerGate Gate => _app.Services.GetRequiredService<HandlerGate>();

    public ValueTask DisposeAsync()
    {
        Gate.Opened.TrySetResult();
        return _app.DisposeAsync();
    }

    [Theory]
    [InlineData("/api/orders/7/work?user=ann", null, LockWorkKind.Request, "GET /api/orders/{id}/work")]
    [InlineData("/mvc/orders/7/work", null, LockWorkKind.Request, "GET /mvc/orders/{id}/work")]
    [InlineData("/api/orders/7/work", "Accept: application/json, text/event-stream", LockWorkKind.Request, "GET /api/orders/{id}/work")]
    [InlineData("/api/orders/7/work", "Accept: text/event-stream", LockWorkKind.Stream, "GET /api/orders/{id}/work")]
    [InlineData("/api/orders/7/work", "Upgrade: WebSocket", LockWorkKind.Stream, "GET /api/orders/{id}/work")]
    public async Task A_request_records_its_method_and_route_template(string url, string? header, LockWorkKind kind, string name)
    {
        await StartAsync();
        using var request = new HttpRequestMessage(HttpMethod.Get, url);
        if (header?.Split(": ") is [var key, var value])
            request.Headers.Add(key, value);
        Task<HttpResponseMessage> response = _app.Http.SendAsync(request);
        await Gate.Entered.Task.WaitAsync(Hang.Limit);

        LockWork? work = await WorkOfAsync("orders/7");

        Assert.Equal((kind, name), (work?.Kind, work?.Name));
        await FinishAsync(response);
    }

    [Fact]
    public async Task A_request_records_its_limits()
    {
        await StartAsync();
        Task<HttpResponseMessage> response = _app.Http.GetAsync("/mvc/orders/7/limited");
        await Gate.Entered.Task.WaitAsync(Hang.Limit);

        LockWork? work = await WorkOfAsync("orders/7");

        Assert.Equal((TimeSpan.Zero, TimeSpan.FromSeconds(1)), (work?.Timeout, work?.MaximumHoldTime));
        await FinishAsync(response);
    }

    [Fact]
    public async Task A_lock_that_the_handler_takes_is_not_recorded_as_the_request()
    {
        await StartAsync();
        Task<HttpResponseMessage> response = _app.Http.GetAsync("/api/orders/7/by-hand");
        await Gate.Entered.Task.WaitAsync(Hang.Limit);

        Assert.Equal(LockWorkKind.Handler, (await WorkOfAsync("by-hand"))?.Kind);
        await FinishAsync(response);
    }

    [Theory]
    [InlineData("events", false)]
    [InlineData("quiet-events", false)]
    [InlineData("events", true)]
    public async Task An_event_stream_that_the_client_did_not_announce_corrects_its_record_once_it_lasts(string endpoint, bool wrapsHandles)
    {
        await StartAsync(wrapsHandles ? WrapHandles : null);
        Task<HttpResponseMessage> response = _app.Http.GetAsync($"/api/orders/7/{endpoint}");
        await Gate.Entered.Task.WaitAsync(Hang.Limit);
        Assert.Equal(LockWorkKind.Request, (await WorkOfAsync("orders/7"))?.Kind);

        await _app.Clock.AdvanceToTimerAsync(TimeSpan.FromSeconds(10));

        await Eventually.HoldsAsync(async () => (await WorkOfAsync("orders/7"))?.Kind == LockWorkKind.Stream, static () => "it is not a stream.");
        await FinishAsync(response);
    }

    [Fact]
    public async Task A_download_that_lasts_is_not_written_to()
    {
        await StartAsync();
        Task<HttpResponseMessage> response = _app.Http.GetAsync("/api/orders/7/stream");
        IDistributedLockHandle handle = await Gate.Entered.Task.WaitAsync(Hang.Limit);

        await _app.Clock.AdvanceToTimerAsync(TimeSpan.FromSeconds(10));

        // The second round trip is behind a write that the reply to a read would cause.
        var client = _app.Services.GetRequiredService<ICoordinationClient>();
        await client.ExistsAsync(handle.HolderPath!.Value);
        Assert.Equal(0, (await client.ExistsAsync(handle.HolderPath!.Value))?.Version);
        await FinishAsync(response);
    }

    [SuppressMessage("Reliability", "CA2012:Use ValueTasks correctly", Justification = "The call only selects what to stub.")]
    private static void WrapHandles(IServiceCollection services) => services.AddSingleton(static provider =>
    {
        IDistributedLockProvider real = provider.GetRequiredService<ICoordinationClient>().CreateLockProvider();
        var wrapper = Substitute.For<IDistributedLockProvider>();
        var mutex = Substitute.For<IDistributedLock>();
        wrapper.CreateLock("orders/7").Returns(mutex);
        mutex.TryAcquireAsync().ReturnsForAnyArgs(_ => WrapAsync(real.CreateLock("orders/7")));
        return wrapper;
    });

    [SuppressMessage("Reliability", "CA2012:Use ValueTasks correctly", Justification = "The call only selects what to stub.")]
    private static async ValueTask<IDistributedLockHandle?> WrapAsync(IDistributedLock mutex)
    {
        IDistributedLockHandle real = await mutex.AcquireAsync();
        var handle = Substitute.For<IDistributedLockHandle>();
        handle.CreateLinkedTokenSource().ReturnsForAnyArgs(_ => real.CreateLinkedTokenSource());
        handle.DisposeAsync().Returns(_ => real.DisposeAsync());
        return handle;
    }

    private async Task StartAsync(Action<IServiceCollection>? configure = null)
    {
        _app.Configure = configure;
        await _app.InitializeAsync();
        Gate.Reset();
    }

    private async Task<LockWork?> WorkOfAsync(string name) => (await _app.Other.CreateLockProvider().CreateLock(name).InspectAsync()).Holder!.Work;

    private async Task FinishAsync(Task<HttpResponseMessage> pending)
    {
        Gate.Opened.SetResult();
        using HttpResponseMessage response = await pending.WaitAsync(Hang.Limit);
        response.EnsureSuccessStatusCode();
    }
}
