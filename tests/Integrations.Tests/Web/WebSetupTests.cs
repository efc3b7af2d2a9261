using System.Reflection;
using Coordination.AspNetCore;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Mvc.ApplicationModels;
using Microsoft.AspNetCore.Mvc.RazorPages;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Coordination.Integrations.Tests;

public sealed class WebSetupTests(ServerFixture fixture) : IClassFixture<ServerFixture>
{
    [Theory]
    [InlineData("orders/{order}", "no parameter 'order'")]
    [InlineData("orders/{id:int}", "no parameter 'id:int'")]
    [InlineData("orders/{}", "no parameter ''")]
    [InlineData("orders/{id.Value}", "no public property 'Value'")]
    [InlineData("orders/{at}", "of type DateTimeOffset")]
    public async Task A_lock_name_placeholder_that_cannot_be_bound_fails_at_startup(string template, string reason)
    {
        await using WebApplication app = Build();
        app.MapGet("/{id}/{at}", static (int id, DateTimeOffset at) => id).RequireLock(template);

        Assert.Contains(reason, (await Assert.ThrowsAsync<InvalidOperationException>(() => app.StartAsync())).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("/orders/{id}")]
    [InlineData("orders/{id}/")]
    [InlineData("orders/{id")]
    [InlineData("orders/}id{")]
    public async Task A_malformed_lock_name_template_is_rejected_immediately(string template)
    {
        await using WebApplication app = Build();

        Assert.Throws<ArgumentException>(() => app.MapGroup("/").RequireLock(template));
    }

    [Fact]
    public async Task The_lock_attribute_on_a_minimal_API_fails_at_startup()
    {
        await using WebApplication app = Build();
        app.MapGet("/{id}", [RequireLock("orders/{id}")] static (int id) => id);

        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => app.StartAsync());
        Assert.Contains("only on controllers", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_lock_attribute_on_a_page_or_hub_method_fails_at_startup(bool isHub)
    {
        // OrdersController stands in for a page model or hub. Any type will do if one of its methods has the lock attribute.
        TypeInfo handlers = typeof(OrdersController).GetTypeInfo();
        object metadata = isHub ? new HubMetadata(handlers) : new CompiledPageActionDescriptor { HandlerTypeInfo = handlers };
        await using WebApplication app = Build();
        app.MapGet("/{id}", static (int id) => id).WithMetadata(metadata);

        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => app.StartAsync());
        Assert.Contains("OrdersController.Move has [RequireLock]", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task RequireLock_on_controller_routes_fails_at_startup()
    {
        WebApplicationBuilder builder = LockedApplication.NewBuilder();
        builder.AddCoordination(fixture.Server.ConnectionString).UseTestClock();
        builder.Services.AddRouting().AddControllers().AddApplicationPart(typeof(OrdersController).Assembly);
        await using WebApplication app = builder.Build();
        app.MapGroup("/grouped").RequireLock("group").MapControllers();

        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => app.StartAsync());
        Assert.Contains("Put [RequireLock]", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_lock_attribute_validates_its_placeholders_when_MVC_builds_the_application_model()
    {
        var action = new ActionModel(typeof(OrdersController).GetMethod(nameof(OrdersController.Pay))!, []);
        IActionModelConvention attribute = new RequireLockAttribute("orders/{order}");
        action.Controller = new(typeof(OrdersController).GetTypeInfo(), []);

        Assert.Contains("no parameter", Assert.Throws<InvalidOperationException>(() => attribute.Apply(action)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Using_the_handle_outside_a_locked_request_throws_and_suggests_RequireLock()
    {
        await using WebApplication app = Build();
        await using AsyncServiceScope scope = app.Services.CreateAsyncScope();
        var handle = scope.ServiceProvider.GetRequiredService<IDistributedLockHandle>();

        Assert.Contains("RequireLock", Assert.Throws<InvalidOperationException>(() => handle.FencingToken).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_connection_string_in_code_replaces_the_configured_one_and_keeps_the_other_options()
    {
        WebApplicationBuilder builder = LockedApplication.NewBuilder();
        builder.Configuration.AddInMemoryCollection(
        [
            new("ConnectionStrings:Coordination", fixture.Server.ConnectionString + "/other"),
            new("Coordination:ConnectionString", fixture.Server.ConnectionString + "/another"),
            new("Coordination:SessionTimeout", "00:00:07"),
        ]);
        builder.AddCoordination(fixture.Server.ConnectionString);
        await using WebApplication app = builder.Build();

        CoordinationOptions options = app.Services.GetRequiredService<IOptions<CoordinationOptions>>().Value;
        Assert.Equal((fixture.Server.ConnectionString, TimeSpan.FromSeconds(7)), (options.ConnectionString, options.SessionTimeout));
    }

    [Fact]
    public void Passing_a_connection_string_name_to_AddCoordination_fails_and_suggests_AddCoordinationClient()
    {
        WebApplicationBuilder builder = LockedApplication.NewBuilder();
        builder.Configuration.AddInMemoryCollection([new("ConnectionStrings:zk", fixture.Server.ConnectionString)]);

        var error = Assert.Throws<ArgumentException>(() => builder.AddCoordination("zk"));
        Assert.Contains("AddCoordinationClient(\"zk\")", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("zk")]
    public async Task The_error_for_a_missing_named_connection_string_shows_the_setting_that_an_embedded_server_needs(string? key)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new() { EnvironmentName = Environments.Development });
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Services.AddRoutingCore();
        ICoordinationBuilder Register() => key is null ? builder.AddCoordinationClient("zk") : builder.AddKeyedCoordinationClient(key);

        var error = Assert.Throws<InvalidOperationException>(Register);
        Assert.Contains("""UseSetting("ConnectionStrings:zk", "unused")""", error.Message, StringComparison.Ordinal);

        builder.WebHost.UseSetting("ConnectionStrings:zk", "unused");
        Register().UseTestClock();
        builder.Services.AddEmbeddedCoordinationServer();
        await using WebApplication app = builder.Build();
        Assert.Empty(app.Services.GetRequiredService<IOptionsMonitor<CoordinationOptions>>().Get(key).ConnectionString);
        await app.StartAsync(Cancellation);
        Assert.NotNull(await app.Services.GetRequiredKeyedService<ICoordinationClient>(key).ExistsAsync("/", Cancellation));
        await app.StopAsync(Cancellation);
    }

    private WebApplication Build()
    {
        WebApplicationBuilder builder = LockedApplication.NewBuilder();
        builder.AddCoordination(fixture.Server.ConnectionString).UseTestClock();
        return builder.Build();
    }
}
