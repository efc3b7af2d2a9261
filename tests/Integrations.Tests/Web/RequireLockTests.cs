using System.Net;
using System.Reactive.Linq;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Mvc.ApiExplorer;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Integrations.Tests;

public sealed class RequireLockTests : IClassFixture<LockedApplication>
{
    private readonly LockedApplication _app;
    private readonly HandlerGate _gate;

    public RequireLockTests(LockedApplication app)
    {
        _app = app;
        _gate = app.Services.GetRequiredService<HandlerGate>();
        _gate.Reset();
    }

    [Theory]
    [InlineData("orders/7", "/api/orders/7/pay")]
    [InlineData("orders/7", "/api/orders/007/pay")]
    [InlineData("orders/7", "/mvc/orders/+007/pay")]
    [InlineData("orders/7", "/api/orders/6/move/07")]
    [InlineData("orders/7", "/mvc/orders/07/move/8")]
    [InlineData("names/..", "/api/names?name=..")]
    [InlineData("names/a%2Fb", "/api/names?name=a/b")]
    [InlineData("names/..%2Forders", "/api/names?name=..%2Forders")]
    [InlineData("names/5%", "/api/names?name=5%25")]
    [InlineData("typed/0f8fad5b-d9cb-469f-a165-70867728950e-1.5-Monday", "/api/typed/0F8FAD5BD9CB469FA16570867728950E/01.500/1")]
    public async Task Equivalent_spellings_of_a_route_value_map_to_the_same_lock(string name, string url)
    {
        await using (await Lock(name).AcquireAsync())
            await AssertProblemAsync(HttpStatusCode.Conflict, name, _app.Http.GetAsync(url));

        Assert.Equal(HttpStatusCode.OK, (await _app.Http.GetAsync(url)).StatusCode);
        await AssertReleasedAsync("orders/6", "orders/7", "orders/8", name);
    }

    [Theory]
    [InlineData("/api/orders/11/pay", "11")]
    [InlineData("/mvc/orders/12/pay", "12")]
    [InlineData("/api/orders/14/move/13", "13")]
    [InlineData("/mvc/orders/15/move/16", "16")]
    [InlineData("/api/orders/17/move/17", "17")]
    [InlineData("/mvc/orders/18/move/18", "18")]
    public async Task An_endpoint_with_several_locks_receives_the_handle_of_the_last_declared_lock(string url, string order) =>
        Assert.StartsWith($"/locks/orders/{order}/", await _app.Http.GetStringAsync(url), StringComparison.Ordinal);

    [Theory]
    [InlineData("/api/orders/20/secret", "orders/20", HttpStatusCode.Unauthorized)]
    [InlineData("/mvc/orders/20/secret", "orders/20", HttpStatusCode.Unauthorized)]
    [InlineData("/api/orders/abc/pay", "orders/0", HttpStatusCode.BadRequest)]
    [InlineData("/mvc/orders/abc/pay", "orders/0", HttpStatusCode.BadRequest)]
    public async Task A_request_that_fails_authorization_or_model_binding_does_not_acquire_the_lock(
        string url, string name, HttpStatusCode status)
    {
        await using (await Lock(name).AcquireAsync())
            Assert.Equal(status, (await _app.Http.GetAsync(url)).StatusCode);
    }

    [Fact]
    public async Task A_query_value_that_is_not_a_valid_lock_name_segment_returns_400()
    {
        foreach (string query in (string[])["", "?name=", "?name=" + new string('x', 256)])
            await AssertProblemAsync(HttpStatusCode.BadRequest, "1 to 255 characters", _app.Http.GetAsync("/api/names" + query));
    }

    [Fact]
    public async Task A_request_waits_for_a_lock_that_is_released_in_time()
    {
        Task<string> response;
        await using (await Lock("patient").AcquireAsync())
        {
            response = _app.Http.GetStringAsync("/api/patient");
            await _app.Other.ObserveChildren("/locks/patient").FirstAsync(static view => view.Current?.Names.Count == 2).Timeout(Hang.Limit);
        }

        Assert.Equal("done", await response);
    }

    [Theory]
    [InlineData("/api/orders/30/stream")]
    [InlineData("/mvc/orders/30/stream")]
    public async Task The_lock_stays_held_while_the_response_is_streamed(string url)
    {
        Task<string> response = _app.Http.GetStringAsync(url);
        await _gate.Entered.Task.WaitAsync(Hang.Limit);

        Assert.Null(await Lock("orders/30").TryAcquireAsync());
        _gate.Opened.SetResult();
        Assert.Equal("""["first","done"]""", await response);
        await AssertReleasedAsync("orders/30");
    }

    [Theory]
    [InlineData("/api/orders/40/work")]
    [InlineData("/mvc/orders/41/work")]
    [InlineData("/api/bundle/43")]
    public async Task A_lost_lock_cancels_the_handler_and_returns_503(string url)
    {
        Task<HttpResponseMessage> response = _app.Http.GetAsync(url);
        await LoseLockAsync();

        await AssertProblemAsync(HttpStatusCode.ServiceUnavailable, "lock was lost", response);
    }

    [Theory]
    [InlineData("/api/orders/50/deaf")]
    [InlineData("/mvc/orders/51/deaf")]
    public async Task A_handler_that_ignores_the_loss_of_its_lock_still_returns_503(string url)
    {
        Task<HttpResponseMessage> response = _app.Http.GetAsync(url);
        await LoseLockAsync();
        _gate.Opened.SetResult();

        await AssertProblemAsync(HttpStatusCode.ServiceUnavailable, "lock was lost", response);
    }

    [Theory]
    [InlineData("/api/orders/60/stream")]
    [InlineData("/mvc/orders/61/stream")]
    public async Task A_streaming_response_is_aborted_when_its_lock_is_lost(string url)
    {
        // Wait until the response has started, because losing the lock before the first flush returns 503 instead of aborting.
        using HttpResponseMessage response = await _app.Http.GetAsync(url, HttpCompletionOption.ResponseHeadersRead);
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        await LoseLockAsync();

        await Assert.ThrowsAsync<HttpRequestException>(() => response.Content.ReadAsStringAsync());
    }

    [Theory]
    [InlineData("/api/orders/70/work")]
    [InlineData("/mvc/orders/70/work")]
    public async Task A_handler_that_throws_releases_the_lock(string url)
    {
        _gate.Opened.SetException(new InvalidOperationException());

        Assert.Equal(HttpStatusCode.InternalServerError, (await _app.Http.GetAsync(url)).StatusCode);
        await AssertReleasedAsync("orders/70");
    }

    [Theory]
    [InlineData("api", "orders/171")]
    [InlineData("api", "orders/172")]
    [InlineData("mvc", "orders/171")]
    [InlineData("mvc", "orders/172")]
    public async Task A_handler_gets_each_handle_by_name_and_cannot_release_it(string kind, string name)
    {
        Task<string> response = _app.Http.GetStringAsync($"/{kind}/orders/171/pick/172?name={name}");
        IDistributedLockHandle handle = await _gate.Entered.Task.WaitAsync(Hang.Limit);
        await handle.DisposeAsync();

        Assert.StartsWith($"/locks/{name}/", handle.HolderPath?.Value, StringComparison.Ordinal);
        Assert.Null(await Lock(name).TryAcquireAsync());
        _gate.Opened.SetResult();
        Assert.Equal("done", await response);
        await AssertReleasedAsync("orders/171", "orders/172");
    }

    [Fact]
    public async Task Asking_for_another_lock_throws_and_names_those_that_are_held()
    {
        Assert.Equal(HttpStatusCode.InternalServerError, (await _app.Http.GetAsync("/api/orders/173/pick/174?name=orders/175")).StatusCode);

        Assert.Contains(
            _app.Services.GetFakeLogCollector().GetSnapshot(),
            static log => log.Exception?.Message.Contains("'orders/175'. It holds [orders/173, orders/174]", StringComparison.Ordinal) == true);
        await AssertReleasedAsync("orders/173", "orders/174");
    }

    [Fact]
    public async Task An_outage_returns_503_without_revealing_the_server_addresses()
    {
        await using var app = new LockedApplication();
        await app.InitializeAsync();
        await app.Link.RefuseAsync();

        foreach (string url in (string[])["/api/orders/7/pay", "/mvc/orders/7/pay"])
        {
            Task<HttpResponseMessage> response = app.Http.GetAsync(url);
            await app.Clock.AdvanceToTimerAsync(TimeSpan.FromSeconds(5));
            string body = await AssertProblemAsync(HttpStatusCode.ServiceUnavailable, "not processed", response);
            Assert.DoesNotContain("127.0.0.1", body, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_finished_handler_waits_five_seconds_for_its_release_during_an_outage()
    {
        await using var app = new LockedApplication();
        await app.InitializeAsync();
        HandlerGate gate = app.Services.GetRequiredService<HandlerGate>();
        Task<string> response = app.Http.GetStringAsync("/api/orders/7/deaf");
        await gate.Entered.Task.WaitAsync(Hang.Limit);
        await app.Link.RefuseAsync();
        gate.Opened.SetResult();

        await app.Clock.AdvanceToTimerAsync(TimeSpan.FromSeconds(5));

        Assert.Equal("done", await response);
    }

    [Theory]
    [InlineData("/api/orders/80/limited")]
    [InlineData("/mvc/orders/80/limited")]
    public async Task An_overdue_handler_is_canceled_and_keeps_its_lock_until_it_ends(string url)
    {
        Task<HttpResponseMessage> response = _app.Http.GetAsync(url);
        IDistributedLockHandle handle = await _gate.Entered.Task.WaitAsync(Hang.Limit);
        _app.Clock.Advance(TimeSpan.FromSeconds(1));
        await Eventually.HoldsAsync(() => handle.HandleLostToken.IsCancellationRequested, static () => "the token was not canceled.");

        Assert.Null(await Lock("orders/80").TryAcquireAsync());
        _gate.Opened.SetResult();
        await AssertProblemAsync(HttpStatusCode.ServiceUnavailable, "too long", response);
        await AssertReleasedAsync("orders/80");
    }

    [Theory]
    [InlineData("/api/orders/81/limited")]
    [InlineData("/mvc/orders/81/limited")]
    public async Task A_guarded_write_of_an_overdue_handler_returns_503(string url)
    {
        Task<HttpResponseMessage> response = _app.Http.GetAsync(url);
        IDistributedLockHandle handle = await _gate.Entered.Task.WaitAsync(Hang.Limit);
        _app.Clock.Advance(TimeSpan.FromSeconds(1));
        await Eventually.HoldsAsync(() => handle.HandleLostToken.IsCancellationRequested, static () => "the token was not canceled.");
        IZnodeTransaction write = _app.Services.GetRequiredService<ICoordinationClient>().BeginTransaction().GuardedBy(handle).Check("/locks", -1);

        _gate.Opened.SetException(await Assert.ThrowsAsync<SessionLostException>(async () => await write.TryCommitAsync()));

        await AssertProblemAsync(HttpStatusCode.ServiceUnavailable, "too long", response);
        await AssertReleasedAsync("orders/81");
    }

    [Fact]
    public async Task A_handler_that_requests_its_own_lock_is_named_in_a_warning()
    {
        using HttpResponseMessage response = await _app.Http.GetAsync("/api/orders/90/nested");

        string warning = Assert.Single(_app.Services.GetFakeLogCollector().GetSnapshot(), static record => record.Id.Id == 3012).Message;
        Assert.Matches("/locks/orders/90 .*/nested", warning);
    }

    [Fact]
    public async Task A_throwing_callback_does_not_reach_the_timer_of_a_request_timeout()
    {
        using var timeout = new CancellationTokenSource();
        WebApplicationBuilder builder = LockedApplication.NewBuilder();
        builder.AddCoordination(_app.Link.ConnectionString);
        await using WebApplication app = builder.Build();
        app.Use((context, next) =>
        {
            context.RequestAborted = timeout.Token;
            return next(context);
        });
        app.MapGet("/", async (CancellationToken ct) =>
        {
            using CancellationTokenRegistration callback = ct.Register(static () => throw new InvalidOperationException());
            return (await Record.ExceptionAsync(timeout.CancelAsync))?.Message ?? $"Canceled: {ct.IsCancellationRequested}";
        }).RequireLock("timed");
        await app.StartAsync();

        Assert.Equal("Canceled: True", await _app.Http.GetStringAsync(app.Urls.Single()));
    }

    [Fact]
    public void The_API_description_has_the_locks_responses_and_keeps_the_success()
    {
        IApiDescriptionGroupCollectionProvider explorer = _app.Services.GetRequiredService<IApiDescriptionGroupCollectionProvider>();
        ApiDescription[] endpoints = [.. explorer.ApiDescriptionGroups.Items.SelectMany(static group => group.Items)];

        foreach (string path in (string[])["api/orders/{id}/pay", "api/orders/{id}/nested", "mvc/orders/{id}/pay"])
            Assert.Equal([200, 409, 503], endpoints.Single(e => e.RelativePath == path).SupportedResponseTypes.Select(static r => r.StatusCode));
    }

    private static async Task<string> AssertProblemAsync(HttpStatusCode status, string text, Task<HttpResponseMessage> request)
    {
        using HttpResponseMessage response = await request;
        string body = await response.Content.ReadAsStringAsync();
        Assert.Equal((status, "application/problem+json"), (response.StatusCode, response.Content.Headers.ContentType?.MediaType));
        Assert.Contains(text, body, StringComparison.Ordinal);
        Assert.Equal(status != HttpStatusCode.BadRequest, response.Headers.RetryAfter is not null);
        return body;
    }

    private IDistributedLock Lock(string name) => _app.Services.GetRequiredService<IDistributedLockProvider>().CreateLock(name);

    private async Task AssertReleasedAsync(params string[] names)
    {
        foreach (string name in names)
        {
            await using IDistributedLockHandle handle = await Lock(name).AcquireAsync().AsTask().WaitAsync(Hang.Limit);
        }
    }

    private async Task LoseLockAsync()
    {
        IDistributedLockHandle handle = await _gate.Entered.Task.WaitAsync(Hang.Limit);
        await _app.Other.DeleteAsync(handle.HolderPath!.Value);
        Assert.False(await handle.ConfirmAsync());
    }
}
