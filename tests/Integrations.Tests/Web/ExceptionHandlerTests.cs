using System.Net;
using System.Net.Http.Json;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Mvc;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Coordination.Integrations.Tests;

public sealed class ExceptionHandlerTests(ServerFixture server) : IClassFixture<ServerFixture>
{
    private const string Address = "zk1.example:2281";
    private const string Interrupted = "The request was interrupted.";

    private static readonly (Exception Failure, int Status, string? Title)[] Cases =
    [
        (new LockTimeoutException(Address), 409, "The resource is locked."),
        (new LockLostException(Address), 503, "The lock was lost."),
        (new ConnectionUnavailableException(Address), 503, Interrupted),
        (new OutcomeUnknownException(Address), 503, Interrupted),
        (new SessionLostException(Address), 503, Interrupted),
        (new CoordinationException(Protocol.ErrorCode.NotReadOnly, Address), 503, Interrupted),
        (new CoordinationException(Protocol.ErrorCode.ThrottledOp, Address), 503, Interrupted),
        (new AccessDeniedException("/locks"), 500, null),
        (new TimeoutException(), 500, null),
        (new OperationCanceledException(), 500, null),
        (new Polly.CircuitBreaker.BrokenCircuitException(), 500, null),
    ];

    [Theory]
    [InlineData("none")]
    [InlineData("developer page")]
    [InlineData("exception handler")]
    public async Task Only_the_SDKs_transient_failures_are_answered_with_any_error_middleware(string middleware)
    {
        WebApplicationBuilder builder = LockedApplication.NewBuilder();
        builder.AddCoordination(server.Server.ConnectionString).UseTestClock().AddExceptionHandler();
        builder.Logging.AddFakeLogging();
        await using WebApplication app = builder.Build();
        if (middleware == "developer page")
            app.UseDeveloperExceptionPage();
        if (middleware == "exception handler")
            app.UseExceptionHandler(static errors => errors.Run(static context => context.Response.WriteAsync("Sorry.")));
        app.MapGet("/{index:int}", static (int index) => Task.FromException(Cases[index].Failure));
        app.MapGet("/stream", static async (HttpResponse response) =>
        {
            await response.WriteAsync("first");
            throw new LockLostException(Address);
        });
        await app.StartAsync();
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new(app.Urls.Single()), Timeout = Hang.Limit };

        foreach ((int index, (_, int status, string? title)) in Cases.Index())
        {
            using HttpResponseMessage response = await http.GetAsync($"/{index}");
            Assert.Equal((index, status), (index, (int)response.StatusCode));
            if (title is null)
                continue;

            Assert.DoesNotContain(Address, await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
            ProblemDetails problem = (await response.Content.ReadFromJsonAsync<ProblemDetails>())!;
            Assert.Equal(title, problem.Title);
            Assert.Contains("may have been done", problem.Detail, StringComparison.Ordinal);
            Assert.Equal(TimeSpan.FromSeconds(status == 409 ? 1 : 5), response.Headers.RetryAfter?.Delta);
        }

        await Assert.ThrowsAsync<HttpRequestException>(() => http.GetAsync("/stream"));
        Assert.Equal(
            Cases.Where(static one => one.Status == 503).Select(static Exception? (one) => one.Failure),
            app.Services.GetFakeLogCollector().GetSnapshot().Where(static log => log.Id.Name == "RequestInterrupted").Select(static log => log.Exception));
    }

    [Fact]
    public async Task A_handlers_own_lock_gives_503_during_an_outage()
    {
        await using var app = new LockedApplication();
        await app.InitializeAsync();
        await app.Link.RefuseAsync();

        Task<HttpResponseMessage> response = app.Http.GetAsync("/api/own-lock");
        await app.Clock.AdvanceUntilAsync(response, TimeSpan.FromSeconds(1));

        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await response).StatusCode);
    }
}
