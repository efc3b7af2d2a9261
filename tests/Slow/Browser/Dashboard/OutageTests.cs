using System.Text.RegularExpressions;
using Coordination.Client;
using Coordination.Dashboard.Tests;
using Coordination.Recipes;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Coordination.Browser.Tests.Dashboard;

/// <summary>These tests run alone, because they open many windows, and a page calls data old after five real seconds.</summary>
[CollectionDefinition(nameof(OutageTests), DisableParallelization = true)]
[Collection(nameof(OutageTests))]
public sealed class OutageTests(Chromium chromium) : IAsyncDisposable
{
    private const string Reports = "/:config-status/%2Fconfig";
    private const string Report = """{"application":"shop","host":"h","processId":1,"layout":0,"zxids":{"/":9223372036854775807}""";

    private static readonly Regex SixSecondsOrMore = new(@"\b(?:[6-9]|\d\d) s (?:old|ago)", RegexOptions.None, Hang.Limit);

    private readonly List<DashboardWindow> _windows = [];

    [Fact]
    public async Task Every_page_follows_a_change_just_after_a_restart()
    {
        await using Site site = await Site.StartAsync();
        await site.CreateAsync($"{Reports}/one", Report + "}");
        (string Route, string Text)[] pages =
        [
            ("overview", "1 instance rejected"), ("overview", "1 queue"), ("locks", "/locks/new"), ("elections", "/leaders/new"),
            ("partitions", "/workers"), ("services", "stock"), ("jobs", "report"), ("queues", "/queues/mails"), ("configuration", "NewKey"),
            ("configuration", "1 rejected"), ("history", "NewKey"), ("znodes", "workers"), ("clients", "billing"), ("ensemble", "1 of 1 server"),
        ];
        Dictionary<string, DashboardWindow> windows = [];
        foreach (string route in pages.Select(static page => page.Route).Distinct())
            windows[route] = await OpenLiveAsync(site, route);

        await site.Server.StopAsync();
        await ShowsOldAsync(windows["locks"].Page.Locator("#banner"));
        await Task.WhenAll(_windows.Select(static window => window.ShowsAsync("Stale", "#state")));
        await site.Server.RestartAsync();
        await windows["configuration"].ShowsAsync("Live", "#state");

        await new ConfigurationWriter(site.Client, "/config").SetAsync("NewKey", "1");
        await site.CreateAsync($"{Reports}/two", Report + ""","rejection":"NewKey is invalid."}""");
        await new TestQueue(site.Client).PutAsync();
        await site.QueueAsync("/locks/new", "web-1");
        await site.QueueAsync("/leaders/new", "web-1", "latch-");
        await site.CreateAsync("/workers/members/01234567-1111-8111-9111-111189abcdef", kind: CreateKind.Ephemeral);
        await site.QueueAsync("/workers/partitions/a", "web-1");
        await site.CreateAsync("/services/stock/one", """{"name":"stock","registrationTimeUTC":1}""");
        await site.CreateAsync("/billing/scheduled-jobs/report/state", """{"version":1,"schedule":"@daily","runs":[]}""");
        await site.CreateAsync("/apps/:registry/billing", """{"root":"/billing"}""");

        // The default timeout is shorter than ten times the outage, and than the interval of the application selector.
        await Task.WhenAll(pages.Select(page => Expect(windows[page.Route].Page.Locator("#content")).ToContainTextAsync(page.Text)));
        await Task.WhenAll(_windows.Select(static window => Expect(window.Page.Locator("#state")).ToHaveTextAsync("Live")));
        await Expect(windows["locks"].Page.Locator("#application")).ToContainTextAsync("billing");
    }

    [Fact]
    public async Task No_page_is_live_or_advises_TLS_while_the_server_is_frozen()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider(DateTimeOffset.UtcNow) });
        await using FaultProxy link = FaultProxy.Start(server.ConnectionString);
        await using Site site = await Site.StartAsync(connectionString: link.ConnectionString);
        DashboardWindow overview = await OpenLiveAsync(site, "overview"), ensemble = await OpenLiveAsync(site, "ensemble");
        await OpenLiveAsync(site, "search?text=a");

        link.BlackHole();
        try
        {
            await Task.WhenAll(_windows.Select(static window => Expect(window.Page.Locator("#state")).ToHaveTextAsync("Stale")));
            await overview.ShowsAsync("The server is not responding", "#banner");
            await Expect(overview.Page.Locator("main .good")).ToHaveCountAsync(0);
            await ensemble.ShowsAsync("No answer within");
            await ShopTourTests.SaveAsync(overview.Page, "frozen", ColorScheme.Light);
            Assert.DoesNotContain("TLS", await ensemble.Page.Locator("main").InnerTextAsync(), StringComparison.Ordinal);
            Assert.DoesNotContain("TLS", await overview.Page.Locator("main").InnerTextAsync(), StringComparison.Ordinal);
        }
        finally
        {
            link.Heal();
        }

        await Task.WhenAll(_windows.Select(static window => window.ShowsAsync("Live", "#state")));
    }

    [Fact]
    public async Task A_slow_scan_pauses_and_its_pages_show_the_age_of_their_data()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider(DateTimeOffset.UtcNow) });
        await using FaultProxy link = FaultProxy.Start(server.ConnectionString);
        await using Site site = await Site.StartAsync(connectionString: link.ConnectionString);
        await site.CreateAsync("/a/b/c/d/e/f/g/h/i/j");
        DashboardWindow overview = await OpenLiveAsync(site, "overview"), queues = await OpenLiveAsync(site, "queues");

        link.DelayToClient = TimeSpan.FromMilliseconds(50);

        await ShowsOldAsync(queues.Page.Locator("#state"));
        await ShowsOldAsync(overview.Page.Locator(".tile", new() { HasText = "Queues" }));
        await ShowsOldAsync(overview.Page.Locator("#state"));
        await ShopTourTests.SaveAsync(overview.Page, "old", ColorScheme.Light);
    }

    [Fact]
    public async Task Quiet_pages_stay_live_and_a_search_says_when_it_ran()
    {
        await using Site site = await Site.StartAsync();
        foreach (string route in (string[])["overview", "locks", "services", "configuration"])
            await OpenLiveAsync(site, route);
        DashboardWindow search = await OpenLiveAsync(site, "search?text=a");

        await ShowsOldAsync(search.Page.Locator("#content"));

        await Task.WhenAll(_windows.Select(static window => Expect(window.Page.Locator("#state")).ToHaveTextAsync("Live")));
    }

    [Fact]
    public async Task An_outage_refuses_a_retry_at_once_and_explains_a_page_without_data()
    {
        await using Site site = await Site.WritableAsync();
        var mails = new TestQueue(site.Client);
        await mails.RecordAsync(await mails.PutAsync());
        DashboardWindow window = await OpenLiveAsync(site, "queues");
        await window.Button("Retry").ClickAsync();
        await site.Server.StopAsync();
        await window.ShowsAsync("Stale", "#state");

        await window.Button("Retry item").ClickAsync();
        await window.ShowsAsync("Nothing was changed. Not connected to a server.", "dialog");
        await window.Button("Close").ClickAsync();
        await window.GoAsync("jobs");
        await window.ShowsAsync("as soon as a server responds");
        await ShopTourTests.SaveAsync(window.Page, "no-data", ColorScheme.Light);

        await site.Server.RestartAsync();
        await window.ShowsAsync("No jobs found");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (DashboardWindow window in _windows)
            await window.DisposeAsync();
    }

    private static Task ShowsOldAsync(ILocator element) =>
        Expect(element).ToContainTextAsync(SixSecondsOrMore, new() { Timeout = (float)Hang.Limit.TotalMilliseconds });

    private async Task<DashboardWindow> OpenLiveAsync(Site site, string route)
    {
        DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, route);
        _windows.Add(window);
        await window.ShowsAsync("Live", "#state");
        await Expect(window.Page.Locator("#content .busy")).ToHaveCountAsync(0);
        return window;
    }
}
