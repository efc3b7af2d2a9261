using System.Net;
using Microsoft.AspNetCore.Builder;

namespace Coordination.Dashboard.Tests;

public sealed class LoginTokenTests
{
    private const string Secret = "api/value?path=/config/Db/Password";

    [Theory]
    [InlineData("Production")]
    [InlineData("Staging")]
    public async Task Outside_Development_a_dashboard_without_a_rule_for_viewers_is_closed_and_says_so(string environment)
    {
        await using Site site = await Site.StartAsync(
            static _ => { },
            static app =>
            {
                app.MapCoordinationDashboard(configure: static options => options.WritePolicy = Site.Everyone);
                app.MapGet("/", static () => "running");
            },
            environment: environment);

        foreach (string path in (string[])["", "assets/app.js", Secret])
        {
            (HttpStatusCode status, string body) = await site.GetAsync(path, $"X-Coordination-Token: {Site.Token}");
            Assert.Equal(HttpStatusCode.Forbidden, status);
            Assert.Contains("ReadPolicy", body, StringComparison.Ordinal);
        }

        Assert.Equal(HttpStatusCode.Forbidden, (await site.PostAsync("save", new { path = "/new", text = "value" })).Status);
        Assert.Equal((HttpStatusCode.OK, "running"), await site.GetAsync("/"));
        Assert.Equal((await site.GetAsync("")).Body, Assert.Single(site.Log));
    }

    [Fact]
    public async Task Only_the_exact_token_admits_a_reader_or_a_writer()
    {
        await using Site site = await Site.StartAsync(
            static options => (options.LoginToken, options.WritePolicy) = (Site.Token, Site.Everyone), environment: "Production");
        await site.CreateAsync("/config/Db/Password", "hunter2");
        var znode = new { path = "/new", text = "value" };

        Assert.Equal(HttpStatusCode.Unauthorized, (await site.GetAsync(Secret)).Status);
        foreach (string wrong in (string[])["", "x", Site.Token[..^1], Site.Token + "0"])
        {
            Assert.Equal(HttpStatusCode.Unauthorized, (await site.GetAsync(Secret, $"X-Coordination-Token: {wrong}")).Status);
            Assert.Equal(HttpStatusCode.Unauthorized, (await site.PostAsync("save", znode, $"X-Coordination-Token: {wrong}")).Status);
        }

        Assert.Null(await site.Client.ExistsAsync("/new"));
        site.Http.DefaultRequestHeaders.Add("X-Coordination-Token", Site.Token);
        Assert.Equal("hunter2", (string?)(await site.ViewAsync(Secret["api/".Length..]))["value"]!["text"]);
        Assert.Equal(HttpStatusCode.OK, (await site.PostAsync("save", znode, "X-Forwarded-For: 192.0.2.1")).Status);
    }

    [Fact]
    public async Task No_token_is_required_with_an_authorization_policy_or_after_opting_out()
    {
        await using Site site = await Site.StartAsync(
            static _ => { },
            static app =>
            {
                app.MapCoordinationDashboard("/policy", static options => options.ReadPolicy = Site.Everyone);
                app.MapCoordinationDashboard("/local", static options => options.TrustLoopback = true);
            },
            environment: "Production");

        Assert.Equal(HttpStatusCode.OK, (await site.GetAsync("/policy/api/znode", "X-Forwarded-For: 192.0.2.1")).Status);
        Assert.Equal(HttpStatusCode.OK, (await site.GetAsync("/local/api/znode")).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await site.GetAsync("/local/api/znode", "X-Forwarded-For: 192.0.2.1")).Status);
        Assert.Empty(site.Log);
    }

    [Fact]
    public async Task A_configured_token_is_always_required_and_never_logged()
    {
        await using Site site = await Site.StartAsync(
            static options => (options.LoginToken, options.TrustLoopback, options.ReadPolicy) = (Site.Token, true, Site.Everyone));

        Assert.Equal(HttpStatusCode.Unauthorized, (await site.GetAsync(Secret)).Status);
        Assert.Equal(HttpStatusCode.OK, (await site.GetAsync(Secret, $"X-Coordination-Token: {Site.Token}")).Status);
        Assert.Empty(site.Log);
    }
}
