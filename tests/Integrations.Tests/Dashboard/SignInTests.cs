using System.Net;
using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Dashboard.Tests;

public sealed class SignInTests
{
    [Fact]
    public async Task Both_policies_follow_a_cookie_sign_in_and_sign_out_in_Production()
    {
        await using Site site = await Site.StartAsync(map: MapShop, services: static (services, _) => AddSignIn(services), environment: "Production");
        await site.CreateAsync("/secret", "hunter2");
        var znode = new { path = "/new", text = "value" };

        using HttpResponseMessage challenge = await site.Http.GetAsync("");
        Assert.Equal("/login?ReturnUrl=%2Fcoordination%2F", challenge.Headers.Location?.PathAndQuery);
        Assert.DoesNotContain("hunter2", (await site.GetAsync("api/value?path=/secret")).Body, StringComparison.Ordinal);

        await site.GetAsync("/login?name=carl&role=Customer");
        Assert.Equal(HttpStatusCode.Forbidden, (await site.GetAsync("api/value?path=/secret")).Status);

        await site.GetAsync("/login?name=dana&role=Developer");
        Assert.Equal("hunter2", (string?)(await site.ViewAsync("value?path=/secret"))["value"]!["text"]);
        Assert.Equal(HttpStatusCode.Forbidden, (await site.PostAsync("save", znode)).Status);
        Assert.Null(await site.Client.ExistsAsync("/new"));

        await site.GetAsync("/login?name=olga&role=Operator");
        Assert.Equal(HttpStatusCode.Forbidden, (await site.PostAsync("save", znode, "Origin: https://other.example")).Status);
        Assert.Equal(HttpStatusCode.OK, (await site.PostAsync("save", znode)).Status);
        Assert.Equal("olga created /new in the dashboard.", Assert.Single(site.Log));

        await site.GetAsync("/logout");
        Assert.Equal(HttpStatusCode.Redirect, (await site.GetAsync("api/value?path=/secret")).Status);
    }

    private static void AddSignIn(IServiceCollection services)
    {
        services.AddAuthentication().AddCookie(static options => options.LoginPath = "/login");
        services.AddDataProtection().UseEphemeralDataProtectionProvider();
        services.AddAuthorizationBuilder()
            .AddPolicy("view", static policy => policy.RequireRole("Developer", "Operator"))
            .AddPolicy("edit", static policy => policy.RequireRole("Operator"));

        // This service would create a key in the user's profile.
        services.Remove(services.Single(static service => service.ImplementationType?.Name == "DataProtectionHostedService"));
    }

    private static void MapShop(WebApplication app)
    {
        app.MapGet("/login", static (HttpContext context, string name, string role) =>
            context.SignInAsync(new(new ClaimsIdentity([new(ClaimTypes.Name, name), new(ClaimTypes.Role, role)], "password"))));
        app.MapGet("/logout", static (HttpContext context) => context.SignOutAsync());
        app.MapCoordinationDashboard(configure: static options => (options.ReadPolicy, options.WritePolicy) = ("view", "edit"));
    }
}
