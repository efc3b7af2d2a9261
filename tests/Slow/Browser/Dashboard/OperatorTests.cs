using Coordination.Client;
using Coordination.Dashboard.Tests;
using Coordination.Recipes;
using Coordination.Server;
using Microsoft.Extensions.Time.Testing;
using Microsoft.Playwright;

namespace Coordination.Browser.Tests.Dashboard;

/// <summary>What an operator sees and stores, in cases that only the page's scripts decide.</summary>
public sealed class OperatorTests(Chromium chromium)
{
    private const string State = "/scheduled-jobs/report/state";

    private const string Job = """
        {"version":1,"schedule":"@daily","runs":[{"scheduledTime":"2020-01-01T00:00:00Z","attempt":1,"startTime":"2020-01-01T00:00:00Z",
        "instance":"web/7","fencingToken":7,"outcome":"Failed","error":"The run was canceled on request."}]}
        """;

    [Fact]
    public async Task The_overview_does_not_report_good_health_beside_a_young_cycle()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider(DateTimeOffset.UtcNow.AddSeconds(-11)) });
        await using Site site = await Site.StartAsync(connectionString: server.ConnectionString);
        long token = (await site.QueueAsync("/locks/a", "web-1")).Stat.Czxid;
        Znode waiter = await site.QueueAsync("/locks/a", FormattableString.Invariant($"web-1 _c_holds=/locks/a@{token}"));
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "overview");
        ILocator tile = window.Page.Locator(".tile", new() { HasText = "Locks" });

        await window.ShowsAsync("web-1 holds /locks/a and waits for it again");
        await Assertions.Expect(window.Page.Locator(".verdict:is(.warn, .bad)")).ToBeVisibleAsync();
        await Assertions.Expect(tile.Locator(".badge.warn")).ToBeVisibleAsync();
        await ShopTourTests.SaveAsync(window.Page, "deadlock", ColorScheme.Light);

        await site.Client.DeleteAsync(waiter.Path);
        await Assertions.Expect(tile.Locator(".badge.good")).ToBeVisibleAsync();
    }

    [Fact]
    public async Task The_default_page_leads_to_the_history_of_each_root_and_names_its_instances()
    {
        await using Site site = await Site.StartAsync();
        await new ConfigurationWriter(site.Client, "/config/shop").SetAsync("Vat", "19");
        await new ConfigurationWriter(site.Client, "/config/stock").SetAsync("Limit", "3");
        await site.CreateAsync(
            "/:config-status/%2Fconfig%2Fshop/one", """{"application":"shop","host":"h","processId":1,"layout":0,"zxids":{"/":9223372036854775807}}""");
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "configuration");

        await Assertions.Expect(window.Page.Locator(".roots")).ToContainTextAsync("Applied by h/1 shop");
        await ShopTourTests.SaveAsync(window.Page, "applied", ColorScheme.Light);
        await window.Page.GetByRole(AriaRole.Link, new() { Name = "History" }).ClickAsync();
        await window.ShowsAsync("own history");
        await ShopTourTests.SaveAsync(window.Page, "histories", ColorScheme.Light);
        await window.Page.GetByRole(AriaRole.Link, new() { Name = "/config/stock" }).ClickAsync();
        await window.ShowsAsync("Limit");
    }

    [Fact]
    public async Task A_second_tap_on_Pause_job_does_not_resume_the_job()
    {
        await using Site site = await Site.WritableAsync();
        await site.CreateAsync(State, Job);
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "jobs");
        await window.Button("Pause job").WaitForAsync();

        // Hold the page's timers of half a second or more, except its refresh, so that the second tap is always early.
        await window.Page.EvaluateAsync("""
            () => {
                const later = setTimeout.bind(window);
                const held = [];
                window.setTimeout = (action, delay) => delay >= 500 && action.name !== 'refresh' ? void held.push(action) : later(action, delay);
                window.release = () => {
                    window.setTimeout = later;
                    held.forEach(action => action());
                };
            }
            """);
        await window.Button("Pause job").ClickAsync();

        Assert.True(await window.Button("Resume job").IsDisabledAsync());
        await window.Page.EvaluateAsync("release()");
        await window.Button("Resume job").ClickAsync();
        await window.Button("Pause job").WaitForAsync();
    }

    [Fact]
    public async Task A_double_click_acts_once_whatever_is_under_the_pointer_by_then()
    {
        await using Site site = await Site.WritableAsync();
        await site.CreateAsync("/data", "1");
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "znodes?path=/data");
        IMouse mouse = window.Page.Mouse;
        await window.Button("Edit").WaitForAsync();

        await window.Button("Pause").DblClickAsync();
        Assert.Equal("Paused", await window.Page.Locator("#state").InnerTextAsync());

        await window.Button("Edit").ClickAsync();
        await window.Page.Locator("textarea").FillAsync("2");
        await window.Button("Review changes").ClickAsync();
        await window.Button("Back").HoverAsync();
        await mouse.DownAsync(new() { ClickCount = 2 });
        await mouse.UpAsync(new() { ClickCount = 2 });
        Assert.True(await window.Button("Save").IsVisibleAsync());
    }

    [Fact]
    public async Task A_run_that_could_not_be_requested_can_be_requested_again()
    {
        await using Site site = await Site.WritableAsync();
        await site.CreateAsync(State, Job);
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "jobs");
        await window.Page.RouteAsync("**/api/jobs/*", static route => route.FulfillAsync(new() { Status = 503, ContentType = "text/plain", Body = "No server." }));

        await window.Button("Pause job").ClickAsync();
        await window.ShowsAsync("No server.", "#toast");
        await window.Button("Run now").ClickAsync();
        await window.Button("Run job").ClickAsync();
        await window.ShowsAsync("No server.", "dialog");
        Assert.True(await window.Button("Run job").IsEnabledAsync());

        await window.Page.UnrouteAllAsync();
        await window.Button("Run job").ClickAsync();
        await window.ShowsAsync("Triggered");
        await window.Button("Pause job").ClickAsync();
        await window.ShowsAsync("Paused");
    }

    [Fact]
    public async Task A_canceled_run_is_not_shown_as_a_failure()
    {
        await using Site site = await Site.StartAsync();
        await site.CreateAsync(State, Job);
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "jobs");

        Assert.Equal("Canceled", await window.Page.Locator("td .badge").InnerTextAsync());
        Assert.Equal(0, await window.Page.Locator("td :is(.bad, a)").CountAsync());
    }

    [Fact]
    public async Task An_edit_keeps_the_ending_of_each_line()
    {
        string large = string.Concat(Enumerable.Range(0, 2100).Select(static i => FormattableString.Invariant($"{i}{(i % 2 == 0 ? "\n" : "\r\n")}")));
        (string Before, string Typed, string After)[] edits =
        [
            ("a\r\nb\nc\rd", "a\nb\nc\nd\ne", "a\r\nb\nc\rd\ne"),
            ("a\r\nb\nc\r\nd\re\n", "A\nnew\nb\nd\nE\n", "A\r\nnew\nb\nd\rE\n"),
            ("a\r\nb", "a\nb\nc", "a\r\nb\r\nc"),
            ("a\rb\n", "a\n\nb\n", "a\r\r\nb\n"),
            ($"{large}end", $"new\n{large.ReplaceLineEndings("\n")}END", $"new\n{large}END"),
        ];
        await using Site site = await Site.WritableAsync();
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "znodes");

        foreach ((string before, string typed, string after) in edits)
        {
            Znode znode = await site.CreateAsync("/text", before, CreateKind.PersistentSequential);
            await window.GoAsync($"znodes?path={znode.Path}");
            await window.Button("Edit").ClickAsync();
            await window.Page.Locator("textarea").EvaluateAsync("(area, value) => area.value = value", typed);
            await SaveAsync(window);

            Assert.Equal(after, (await site.Client.TryGetAsync(znode.Path))!.ReadText());
        }
    }

    [Theory]
    [InlineData("znodes?path=/config", "Add child", "Name")]
    [InlineData("configuration", "Add key", "Key")]
    public async Task A_name_keeps_its_spaces_and_shows_those_that_are_easy_to_miss(string route, string button, string label)
    {
        await using Site site = await Site.WritableAsync();
        await site.CreateAsync("/config/one two");
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, route);

        await window.Button(button).ClickAsync();
        await window.Page.GetByLabel(label, new() { Exact = true }).FillAsync(" pad ");
        await window.Page.Locator("textarea").FillAsync("1");
        await SaveAsync(window);

        Assert.Equal([" pad ", "one two"], (await site.Client.GetChildrenAsync("/config")).Names.Order(StringComparer.Ordinal));
        await Assertions.Expect(window.Page.Locator("td .name")).ToHaveTextAsync(["␣pad␣", "one two"]);
        await ShopTourTests.SaveAsync(window.Page, $"spaces-{label}", ColorScheme.Light);
        await window.Page.GetByRole(AriaRole.Link, new() { Name = "␣pad␣" }).ClickAsync();
        await window.ShowsAsync("␣pad␣", ".crumbs");
    }

    private static async Task SaveAsync(DashboardWindow window)
    {
        await window.Button("Review changes").ClickAsync();
        await window.Button("Save").ClickAsync();
        await window.Page.Locator("dialog").WaitForAsync(new() { State = WaitForSelectorState.Detached });
    }
}
