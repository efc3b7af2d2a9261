using System.Net;
using System.Net.Http.Json;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Diagnostics;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Mvc;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Integrations.Tests;

/// <summary>The responses to the SDK's exceptions in an application that does not call <c>AddExceptionHandler</c>.</summary>
public sealed class DefaultResponseTests(ServerFixture server) : IClassFixture<ServerFixture>, IAsyncDisposable
{
    private const string Lost = "The lock was lost.";

    private readonly PlainApplication _app = new(server.Server);

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    [Theory]
    [InlineData("Production", "none")]
    [InlineData("Production", "problem details")]
    [InlineData("Production", "page")]
    [InlineData("Production", "page with problem details")]
    [InlineData("Development", "none")]
    [InlineData("Development", "problem details")]
    [InlineData("Development", "page")]
    public async Task A_busy_lock_a_lost_lock_and_an_outage_get_their_status_without_a_call(string environment, string errors)
    {
        await _app.StartAsync(environment, errors);
        bool hasPage = errors.StartsWith("page", StringComparison.Ordinal);
        (Func<Task> Work, int Status, string? Title)[] cases =
        [
            (static () => throw new LockTimeoutException("zk1.example"), 409, "The resource is locked."),
            (static () => throw new ConnectionUnavailableException("zk1.example"), 503, "The request was interrupted."),
            (() => WorkAsync(loses: true), 503, Lost),
            (() => WorkAsync(loses: false), 500, null),
        ];

        foreach (string endpoint in PlainApplication.Endpoints)
        {
            foreach ((Func<Task> work, int status, string? title) in cases)
            {
                using HttpResponseMessage response = await GetAsync(endpoint, work);

                Assert.Equal((endpoint, status), (endpoint, (int)response.StatusCode));
                Assert.Equal(status switch { 409 => 1, 503 => 5, _ => null }, response.Headers.RetryAfter?.Delta?.TotalSeconds);
                if (hasPage)
                {
                    Assert.Equal("Sorry.", await response.Content.ReadAsStringAsync());
                }
                else if (title is not null)
                {
                    Assert.DoesNotContain("zk1.example", await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
                    ProblemDetails problem = (await response.Content.ReadFromJsonAsync<ProblemDetails>())!;
                    Assert.Equal((status, title), (problem.Status, problem.Title));
                    Assert.Equal(status == 409, problem.Type == "urn:coordination:problem:lock-timeout-in-handler");
                    Assert.Contains("may have been done", problem.Detail, StringComparison.Ordinal);
                }
            }
        }

        Assert.Equal(4, _app.Services.GetFakeLogCollector().GetSnapshot().Count(static log => log.Id.Name == "RequestInterrupted"));

        async Task WorkAsync(bool loses)
        {
            await using IDistributedLockHandle handle = await _app.Locks.CreateLock("order").AcquireAsync();
            if (loses)
                await _app.LoseAsync(handle);
            throw new OperationCanceledException();
        }
    }

    [Theory]
    [InlineData("Production", "page")]
    [InlineData("Development", "none")]
    public async Task A_browser_gets_the_status_with_a_page(string environment, string errors)
    {
        await _app.StartAsync(environment, errors);
        _app.Http.DefaultRequestHeaders.Add("Accept", "text/html,*/*;q=0.8");

        using HttpResponseMessage response = await GetAsync("/api", static () => throw new LockLostException("Lost."));

        Assert.Equal(HttpStatusCode.ServiceUnavailable, response.StatusCode);
        Assert.StartsWith("text/", response.Content.Headers.ContentType?.MediaType, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_cancellation_after_the_loss_of_any_kind_of_hold_gets_503()
    {
        await _app.StartAsync();
        Dictionary<string, Func<HttpContext, Task>> kinds = new(StringComparer.Ordinal)
        {
            ["queue item"] = async _ =>
            {
                await using IQueueItem item = await _app.TakeItemAsync();
                await _app.LoseSessionAsync(item.HandleLostToken);
            },
            ["term"] = async _ =>
            {
                await using ILeaderLatch latch = _app.Client.CreateLeaderLatch("/leader");
                await _app.LoseAsync(await latch.WaitForLeadershipAsync());
            },
            ["job run"] = async _ =>
            {
                await using IJobRun run = (await _app.Client.CreateJobLease("/job").TryBeginAsync())!;
                await _app.LoseAsync(run);
            },
            ["handle that outlasts the pipeline"] = async context =>
            {
                IDistributedLockHandle handle = await _app.Locks.CreateLock("late").AcquireAsync();
                context.Response.RegisterForDisposeAsync(handle);
                await _app.LoseAsync(handle);
            },
            ["healthy queue item"] = async _ =>
            {
                await using IQueueItem item = await _app.TakeItemAsync();
            },
            ["completed queue item"] = async _ =>
            {
                await using IQueueItem item = await _app.TakeItemAsync();
                Assert.True(await item.CompleteAsync());
                await _app.LoseSessionAsync(_app.Client.Session.Lost);
            },
            ["healthy term"] = async _ =>
            {
                await using ILeaderLatch latch = _app.Client.CreateLeaderLatch("/leader");
                await using LeaderTerm term = await latch.WaitForLeadershipAsync();
            },
        };

        List<(string, int)> statuses = [];
        foreach ((string kind, Func<HttpContext, Task> work) in kinds)
        {
            _app.Handler = async context =>
            {
                await work(context);
                throw new OperationCanceledException();
            };
            using HttpResponseMessage response = await _app.Http.GetAsync("/api");
            statuses.Add((kind, (int)response.StatusCode));
        }

        Assert.Equal(kinds.Keys.Zip([503, 503, 503, 503, 500, 500, 500]), statuses);
    }

    [Theory]
    [InlineData("service", 423)]
    [InlineData("service", 500)]
    [InlineData("delegate", 423)]
    [InlineData("delegate", 200)]
    [InlineData("developer page filter", 423)]
    public async Task The_applications_handler_goes_first(string kind, int status)
    {
        await StartWithOwnHandlerAsync(kind, status, callsMethod: false);

        using HttpResponseMessage response = await GetAsync("/api", static () => throw new LockLostException("Lost."));

        Assert.Equal((status, "Mine."), ((int)response.StatusCode, await response.Content.ReadAsStringAsync()));
        Assert.Null(response.Headers.RetryAfter);
        Assert.DoesNotContain(_app.Services.GetFakeLogCollector().GetSnapshot(), static log => log.Id.Name == "RequestInterrupted");
    }

    [Theory]
    [InlineData("service")]
    [InlineData("delegate")]
    [InlineData("developer page filter")]
    public async Task AddExceptionHandler_answers_before_the_applications_handler(string kind)
    {
        await StartWithOwnHandlerAsync(kind, 423, callsMethod: true);

        using HttpResponseMessage response = await GetAsync("/api", static () => throw new LockLostException("Lost."));

        Assert.Equal(HttpStatusCode.ServiceUnavailable, response.StatusCode);
        Assert.Equal(Lost, (await response.Content.ReadFromJsonAsync<ProblemDetails>())!.Title);
        Assert.Single(_app.Services.GetFakeLogCollector().GetSnapshot(), static log => log.Id.Name == "RequestInterrupted");
    }

    [Fact]
    public async Task The_applications_status_selector_and_problem_details_go_first()
    {
        await _app.StartAsync(
            add: static coordination => coordination.Services.AddProblemDetails(
                static options => options.CustomizeProblemDetails = static context => context.ProblemDetails.Detail = $"Mine: {context.ProblemDetails.Title}"),
            use: static app => app.UseExceptionHandler(new ExceptionHandlerOptions { StatusCodeSelector = static e => e is TimeoutException ? 423 : 500 }));

        using HttpResponseMessage selected = await GetAsync("/api", static () => throw new LockTimeoutException("Busy."));
        using HttpResponseMessage other = await GetAsync("/api", static () => throw new LockLostException("Lost."));

        Assert.Equal((HttpStatusCode.Locked, HttpStatusCode.ServiceUnavailable), (selected.StatusCode, other.StatusCode));
        Assert.Equal("Mine: Locked", (await selected.Content.ReadFromJsonAsync<ProblemDetails>())!.Detail);
        Assert.Equal($"Mine: {Lost}", (await other.Content.ReadFromJsonAsync<ProblemDetails>())!.Detail);
    }

    [Fact]
    public async Task An_application_with_only_a_keyed_client_needs_no_call_either()
    {
        WebApplicationBuilder builder = LockedApplication.NewBuilder();
        builder.Services.AddKeyedCoordination("audit", options => options.ConnectionString = server.Server.ConnectionString).UseTestClock().AddLocks();
        await using WebApplication app = builder.Build();
        app.MapGet("/", static () => Task.FromException(new LockTimeoutException("Busy.")));
        await app.StartAsync();

        using HttpResponseMessage response = await _app.Http.GetAsync(app.Urls.Single());

        Assert.Equal(HttpStatusCode.Conflict, response.StatusCode);
    }

    private Task StartWithOwnHandlerAsync(string kind, int status, bool callsMethod)
    {
        var own = new OwnHandler(status);
        return _app.StartAsync(
            kind == "developer page filter" ? "Development" : "Production",
            kind == "service" ? "problem details" : "none",
            coordination =>
            {
                if (callsMethod)
                    coordination.AddExceptionHandler();
                _ = kind switch
                {
                    "service" => coordination.Services.AddSingleton<IExceptionHandler>(own),
                    "delegate" => callsMethod ? null : coordination.Services.AddProblemDetails(),
                    _ => coordination.Services.AddSingleton<IDeveloperPageExceptionFilter>(own),
                };
            },
            app => _ = kind == "delegate" ? app.UseExceptionHandler(errors => errors.Run(own.WriteAsync)) : app);
    }

    private Task<HttpResponseMessage> GetAsync(string endpoint, Func<Task> work)
    {
        _app.Handler = async _ =>
        {
            await work();
            return "done";
        };
        return _app.Http.GetAsync(endpoint);
    }

    private sealed class OwnHandler(int status) : IExceptionHandler, IDeveloperPageExceptionFilter
    {
        public Task WriteAsync(HttpContext context)
        {
            context.Response.StatusCode = status;
            return context.Response.WriteAsync("Mine.");
        }

        public async ValueTask<bool> TryHandleAsync(HttpContext httpContext, Exception exception, CancellationToken cancellationToken)
        {
            await WriteAsync(httpContext);
            return true;
        }

        public Task HandleExceptionAsync(ErrorContext errorContext, Func<ErrorContext, Task> next) => WriteAsync(errorContext.HttpContext);
    }
}
