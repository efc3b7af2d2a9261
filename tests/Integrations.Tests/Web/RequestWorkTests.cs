using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Integrations.Tests;

public sealed class RequestWorkTests : IAsyncLifetime
{
    private readonly LockedApplication _app = new();

    private HandlerGate Gate => _app.Services.GetRequiredService<HandlerGate>();

    public async ValueTask InitializeAsync()
    {
        await _app.InitializeAsync();
        Gate.Reset();
    }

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
        Task<HttpResponseMessage> response = _app.Http.GetAsync("/mvc/orders/7/limited");
        await Gate.Entered.Task.WaitAsync(Hang.Limit);

        LockWork? work = await WorkOfAsync("orders/7");

        Assert.Equal((TimeSpan.Zero, TimeSpan.FromSeconds(1)), (work?.Timeout, work?.MaximumHoldTime));
        await FinishAsync(response);
    }

    [Fact]
    public async Task A_lock_that_the_handler_takes_is_not_recorded_as_the_request()
    {
        Task<HttpResponseMessage> response = _app.Http.GetAsync("/api/orders/7/by-hand");
        await Gate.Entered.Task.WaitAsync(Hang.Limit);

        Assert.Null(await WorkOfAsync("by-hand"));
        await FinishAsync(response);
    }

    [Fact]
    public async Task An_event_stream_that_the_client_did_not_announce_corrects_its_record_once_it_lasts()
    {
        Task<HttpResponseMessage> response = _app.Http.GetAsync("/api/orders/7/events");
        await Gate.Entered.Task.WaitAsync(Hang.Limit);
        Assert.Equal(LockWorkKind.Request, (await WorkOfAsync("orders/7"))?.Kind);

        await _app.Clock.AdvanceToTimerAsync(TimeSpan.FromSeconds(10));

        await Eventually.HoldsAsync(async () => (await WorkOfAsync("orders/7"))?.Kind == LockWorkKind.Stream, static () => "it is not a stream.");
        await FinishAsync(response);
    }

    private async Task<LockWork?> WorkOfAsync(string name) => (await _app.Other.CreateLockProvider().CreateLock(name).InspectAsync()).Holder!.Work;

    private async Task FinishAsync(Task<HttpResponseMessage> pending)
    {
        Gate.Opened.SetResult();
        using HttpResponseMessage response = await pending.WaitAsync(Hang.Limit);
        response.EnsureSuccessStatusCode();
    }
}
