using System.Net;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Integrations.Tests;

/// <summary>Runs locked endpoints whose JSON options cannot use reflection, as in a Native AOT application.</summary>
public sealed class ProblemJsonTests(ServerFixture server) : IClassFixture<ServerFixture>
{
    [Theory]
    [InlineData("/names?name=busy", HttpStatusCode.Conflict)]
    [InlineData("/mvc/orders/7/pay", HttpStatusCode.Conflict)]
    [InlineData("/names", HttpStatusCode.BadRequest)]
    [InlineData("/endless", HttpStatusCode.ServiceUnavailable)]
    public async Task A_problem_is_written_without_reflection(string url, HttpStatusCode status)
    {
        await using WebApplication app = await StartAsync(static _ => { });

        JsonNode problem = await GetProblemAsync(app, url, status);

        Assert.Equal((int)status, (int?)problem["status"]);
        Assert.Null(app.Services.GetService<IProblemDetailsService>());
    }

    [Fact]
    public async Task The_applications_customization_applies()
    {
        await using WebApplication app = await StartAsync(static services =>
            services.AddProblemDetails(static options => options.CustomizeProblemDetails = static c => c.ProblemDetails.Extensions["shop"] = "north"));

        JsonNode problem = await GetProblemAsync(app, "/names?name=busy", HttpStatusCode.Conflict);

        Assert.Equal("north", (string?)problem["shop"]);
    }

    [Fact]
    public async Task The_applications_validation_problem_keeps_its_errors()
    {
        await using WebApplication app = await StartAsync(static _ => { });

        JsonNode problem = await GetProblemAsync(app, "/invalid", HttpStatusCode.BadRequest);

        Assert.Equal("missing", (string?)problem["errors"]?["name"]?[0]);
    }

    private static async Task<JsonNode> GetProblemAsync(WebApplication app, string url, HttpStatusCode status)
    {
        IDistributedLockProvider locks = app.Services.GetRequiredService<IDistributedLockProvider>();
        await using IDistributedLockHandle name = await locks.CreateLock("names/busy").AcquireAsync(Cancellation);
        await using IDistributedLockHandle order = await locks.CreateLock("orders/7").AcquireAsync(Cancellation);
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Hang.Limit };
        using HttpResponseMessage response = await http.GetAsync(new Uri(app.Urls.Single() + url), Cancellation);

        Assert.Equal(status, response.StatusCode);
        Assert.Equal("application/problem+json", response.Content.Headers.ContentType?.MediaType);
        return JsonNode.Parse(await response.Content.ReadAsStringAsync(Cancellation))!;
    }

    private async Task<WebApplication> StartAsync(Action<IServiceCollection> configure)
    {
        ObservedTimeProvider clock = new();
        WebApplicationBuilder builder = LockedApplication.NewBuilder();
        builder.AddCoordination(server.Server.ConnectionString).UseTestClock(clock);
        builder.Services.AddSingleton<TimeProvider>(clock).AddSingleton<HandlerGate>();
        builder.Services.ConfigureHttpJsonOptions(static json => json.SerializerOptions.TypeInfoResolver = JsonTypeInfoResolver.Combine());
        builder.Services.AddRouting().AddControllers().AddApplicationPart(typeof(OrdersController).Assembly)
            .AddJsonOptions(static json => json.JsonSerializerOptions.TypeInfoResolverChain.Clear());
        configure(builder.Services);
        WebApplication app = builder.Build();
        app.MapControllers();
        app.MapGet("/invalid", static () => Results.ValidationProblem(new Dictionary<string, string[]> { ["name"] = ["missing"] }));
        app.MapGet("/names", static (string? name) => name).RequireLock("names/{name}", TimeSpan.Zero);
        app.MapGet("/endless", (CancellationToken ct) =>
        {
            clock.Advance(TimeSpan.FromSeconds(1));
            return Task.Delay(Timeout.Infinite, ct);
        }).RequireLock("endless", timeout: null, TimeSpan.FromSeconds(1));
        await app.StartAsync(Cancellation);
        return app;
    }
}
