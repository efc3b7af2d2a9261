using Coordination.Dashboard.Tests;
using Coordination.Server;
using Microsoft.Extensions.Time.Testing;
using Microsoft.Playwright;

namespace Coordination.Browser.Tests.Dashboard;

public sealed class PastEventTests(Chromium chromium)
{
    [Fact]
    public async Task Links_lead_to_an_old_holder_and_to_the_error_of_an_old_failure()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider(DateTimeOffset.UtcNow.AddHours(-1)) });
        await using Site site = await Site.StartAsync(connectionString: server.ConnectionString);
        await site.QueueAsync("/locks/shows/7", "web-1");
        await site.CreateAsync("/scheduled-jobs/report/state", """
            {"version":1,"schedule":"@hourly","paused":true,"runs":[],"earlierFailure":{"scheduledTime":"2020-01-01T02:00:00Z","attempt":1,
            "startTime":"2020-01-01T02:00:00Z","instance":"web-1","fencingToken":1,"outcome":"Failed","error":"IOException: full"}}
            """);
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "overview");

        await window.ShowsAsync("1 lock holder queued over a minute ago: /locks/shows/7 (web-1).");
        await ShopTourTests.SaveAsync(window.Page, "old-holder", ColorScheme.Light);
        await window.Page.GetByText("Show the oldest").ClickAsync();
        await window.ShowsAsync("Oldest", ".chips [aria-current]");

        await window.GoAsync("jobs");
        await window.ShowsAsync("Last failure");
        Assert.DoesNotContain("IOException", await window.Page.ContentAsync(), StringComparison.Ordinal);
        await window.Page.GetByText("Last failure").ClickAsync();
        await window.ShowsAsync("on web-1: IOException: full");
    }
}
