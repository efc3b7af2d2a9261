using Coordination.Client;
using Coordination.Dashboard.Tests;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Playwright;

namespace Coordination.Browser.Tests.Dashboard;

public sealed class DashboardTests(Chromium chromium)
{
    [Fact]
    public async Task Live_updates_preserve_focus_and_selection_and_an_outage_shows_a_banner()
    {
        await using Site site = await Site.StartAsync();
        await site.QueueAsync("/locks/m", "first");
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "locks");
        IPage page = window.Page;
        await page.GetByRole(AriaRole.Link, new() { Name = "/locks/m" }).FocusAsync();

        await site.QueueAsync("/locks/a", "second");
        await window.ShowsAsync("second");
        Assert.Equal("/locks/m", await page.EvaluateAsync<string>("document.activeElement.textContent"));

        await page.Keyboard.PressAsync("/");
        await page.Keyboard.TypeAsync("locks/m");
        await window.ShowsAsync("1 lock");
        Assert.Equal("locks/m", await page.EvaluateAsync<string>("document.activeElement.value"));

        await page.EvaluateAsync("getSelection().selectAllChildren(document.querySelector('.holder'))");
        await window.ShowsAsync("Paused", "#state");
        await site.QueueAsync("/locks/m", "third");
        await site.ViewAsync("locks?path=/locks/m", static data => (int)data["list"]!["total"]! == 2);
        await page.WaitForRequestFinishedAsync(new() { Timeout = 60_000 });
        Assert.Equal("first", await page.EvaluateAsync<string>("getSelection().toString()"));
        await page.EvaluateAsync("getSelection().removeAllRanges()");
        await window.ShowsAsync("third");

        await site.Server.StopAsync();
        await window.ShowsAsync("Not connected to a server", "#banner");
        await window.ShowsAsync("first");
        await site.Server.RestartAsync();
        await window.ShowsAsync("Live", "#state");
        await site.App.StopAsync();
        await window.ShowsAsync("Cannot reach the dashboard", "#banner");
    }

    [Fact]
    public async Task Locks_can_be_sorted_and_a_holder_can_be_asked_to_release()
    {
        await using Site site = await Site.WritableAsync();
        await site.QueueAsync("/locks/a", "192.0.2.1");
        await using IDistributedLockHandle handle = await site.Client.CreateLock("/locks/b").AcquireAsync();
        await site.QueueAsync("/locks/b", "waiter");
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "locks");

        await window.Page.GetByRole(AriaRole.Link, new() { Name = "Most waiters" }).ClickAsync();
        await window.ShowsAsync($"{Environment.MachineName}/{Environment.ProcessId} Coordination.Browser.Tests", "tbody tr:first-child");
        await window.Button("Ask to release").First.ClickAsync();
        await window.Button("Send request").ClickAsync();

        await window.ShowsAsync("asked to release", "tbody tr:first-child");
        await Assert.ThrowsAsync<TaskCanceledException>(() => Task.Delay(Hang.Limit, handle.ReleaseRequestedToken));
    }

    [Fact]
    public async Task A_revision_diff_hides_values_until_Show_values_is_clicked()
    {
        await using Site site = await Site.StartAsync();
        await new ConfigurationWriter(site.Client, "/config").SetAsync("Smtp:Pass", "hunter2");
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "history");

        await window.Button("Compare with revision 0").ClickAsync();
        await window.ShowsAsync("Smtp:Pass = (hidden)", "dialog");
        await window.Button("Show values").ClickAsync();
        await window.ShowsAsync("Smtp:Pass = hunter2", "dialog");
    }

    [Fact]
    public async Task The_editor_validates_JSON_shows_a_diff_and_detects_a_concurrent_change()
    {
        await using Site site = await Site.WritableAsync();
        await site.CreateAsync("/config/app", "{\r\n  \"Vat\": 19\r\n}");
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "configuration");
        ILocator value = window.Page.Locator("textarea");

        await window.Button("Edit app").PressAsync("Enter");
        await value.FillAsync("{\n  \"Vat\": \n}");
        await window.ShowsAsync("not valid JSON", "dialog");
        await value.FillAsync("{\n  \"Vat\": 21\n}");
        await value.PressAsync("Escape");
        await site.Client.SetAsync("/config/app", "{\r\n  \"Vat\": 20\r\n}"u8.ToArray());
        await site.CreateAsync("/config/arrived", "1");
        await window.ShowsAsync("arrived");
        await Assertions.Expect(value).ToBeFocusedAsync();

        await window.Button("Review changes").PressAsync("Enter");
        await window.ShowsAsync("\"Vat\": 19", "dialog del");
        await window.ShowsAsync("\"Vat\": 21", "dialog ins");
        await window.Button("Save").PressAsync("Enter");
        await window.ShowsAsync("changed after you opened it", "dialog");
        await window.ShowsAsync("\"Vat\": 20", "dialog del");
        await window.Button("Save").PressAsync("Enter");
        await window.ShowsAsync("Saved", "#toast");

        Assert.Equal("{\r\n  \"Vat\": 21\r\n}", (await site.Client.TryGetAsync("/config/app"))!.ReadText());
    }

    [Fact]
    public async Task A_configuration_key_can_be_added_found_and_deleted()
    {
        await using Site site = await Site.WritableAsync();
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "configuration");
        IPage page = window.Page;

        await window.Button("Add key").ClickAsync();
        await page.Keyboard.TypeAsync("Prices:a&b #1+%20");
        await page.Keyboard.PressAsync("Tab");
        await page.Keyboard.TypeAsync("EUR");
        await window.Button("Review changes").ClickAsync();
        await window.Button("Save").ClickAsync();
        await window.ShowsAsync("EUR");
        await window.GoAsync("znodes");
        await page.GetByLabel("Values").CheckAsync();
        await page.GetByRole(AriaRole.Searchbox).FillAsync("eur");
        await page.Keyboard.PressAsync("Enter");
        await page.GetByRole(AriaRole.Link, new() { Name = "/config/Prices/a&b #1+%20" }).ClickAsync();
        await window.Button("Delete").ClickAsync();
        await page.Locator("dialog .danger").ClickAsync();
        await window.ShowsAsync("Deleted", "#toast");

        Assert.Empty((await site.Client.GetChildrenAsync("/config/Prices")).Names);
    }

    [Fact]
    [Trait("Category", "Gate")]
    public async Task HTML_in_stored_data_is_shown_as_text_and_fits_a_phone_screen()
    {
        const string Markup = "<img src=x onerror=alert(1)>";
        string name = $"{Markup}\u202egpj.exe{new string('w', 1000)}";
        await using Site site = await Site.StartAsync();
        await site.QueueAsync($"/locks/{name}", name);
        await site.QueueAsync($"/leaders/{name}", name, "latch-");
        await site.CreateAsync($"/config/{name}", name);
        await site.CreateAsync($"/services/{name}/{name}", $$"""{"name":"{{name}}","address":"{{name}}","registrationTimeUTC":1,"enabled":false}""");
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "znodes");
        await window.Page.SetViewportSizeAsync(360, 700);

        foreach (string route in (string[])
            ["overview", "locks", "elections", "services", "configuration", "znodes?path=/config", "search?text=img", $"znodes?path=/config/{Uri.EscapeDataString(name)}"])
        {
            await window.GoAsync(route);
            await window.ShowsAsync($"{Markup}U+202Egpj.exe");
            Assert.DoesNotContain('\u202e', await window.Page.Locator("main").InnerTextAsync());
            Assert.Equal(0, await window.Page.Locator("main img, #content button:not([aria-label^=Show])").CountAsync());
            await window.AssertFitsAsync();
        }
    }

    [Fact]
    public async Task The_dashboard_shows_a_jobs_error_as_plain_text_and_can_control_the_job()
    {
        await using Site site = await Site.WritableAsync();
        await site.CreateAsync("/scheduled-jobs/report/state", """
            {"version":1,"schedule":"0 2 * * *","timeZone":"UTC","next":"2030-01-02T02:00:00Z","last":"2030-01-01T02:00:00Z","paused":false,
            "triggered":false,"losses":0,"runs":[{"scheduledTime":"2030-01-01T02:00:00Z","attempt":1,"startTime":"2030-01-01T02:00:00Z",
            "instance":"web/7","fencingToken":7,"outcome":"Failed","isManual":false,"duration":"00:03:20","error":"<img src=x> is full"}]}
            """);
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "jobs");
        await window.Page.SetViewportSizeAsync(360, 700);
        await window.Page.GetByRole(AriaRole.Link, new() { Name = "Show the error" }).ClickAsync();
        await window.ShowsAsync("<img src=x> is full");
        await window.AssertFitsAsync();

        await window.Button("Pause job").ClickAsync();
        await window.ShowsAsync("Paused");
        await window.Button("Run now").ClickAsync();
        await window.Button("Run job").ClickAsync();
        await window.ShowsAsync("Triggered");
        await window.ShowsAsync("No running instance has this job", "#toast");

        await site.CreateAsync("/scheduled-jobs/report/attempts", """{"pending":[]}""");
        await window.Button("Run again").ClickAsync();
        await window.Button("Run job").ClickAsync();
        await window.ShowsAsync("Rerun waiting");
        await window.AssertFitsAsync();
        await window.Button("Cancel run").ClickAsync();
        await window.Button("Stop run").ClickAsync();
        await window.ShowsAsync("Cancellation requested", "#toast");
    }

    [Fact]
    public async Task Every_dashboard_page_works_with_an_Apache_ZooKeeper_server()
    {
        await using ApacheServer apache = await ApacheServer.StartAsync(new() { TickTime = 3000 });
        await using Site site = await Site.StartAsync(static options => options.WritePolicy = Site.Everyone, connectionString: apache.ConnectionString);
        Znode first = await site.QueueKazooAsync("/locks/a", "first");
        await site.CreateAsync("/config/private", "classified", acl: [new(Protocol.Permissions.All, "ip", "192.0.2.1")]);
        await site.CreateAsync("/config/Vat", "19");
        await site.CreateAsync("/services/orders/one", """{"name":"orders","address":"192.0.2.1","port":80,"registrationTimeUTC":1}""");
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "locks");

        await window.ShowsAsync("first");
        await site.Client.DeleteAsync(first.Path);
        await window.ShowsAsync("No locks found");
        await using IDistributedLockHandle handle = await site.Client.CreateLock("/locks/b").AcquireAsync();
        await window.Button("Ask to release").ClickAsync();
        await window.Button("Send request").ClickAsync();
        await Assert.ThrowsAsync<TaskCanceledException>(() => Task.Delay(Hang.Limit, handle.ReleaseRequestedToken));
        await window.Button("Break").ClickAsync();
        await window.Button("Break the lock").ClickAsync();
        await Assert.ThrowsAsync<TaskCanceledException>(() => Task.Delay(Hang.Limit, handle.HandleLostToken));
        await window.GoAsync("overview");
        await window.ShowsAsync("No problems found");
        await window.GoAsync("services");
        await window.ShowsAsync("192.0.2.1:80");
        await window.GoAsync("znodes?path=/config/private");
        await window.ShowsAsync("no permission to read");
        await window.GoAsync("ensemble");
        await window.ShowsAsync("Standalone");
        await window.GoAsync("configuration");
        await window.Button("Edit Vat").ClickAsync();
        await window.Page.Locator("textarea").FillAsync("21");
        await window.Button("Review changes").ClickAsync();
        await window.Button("Save").ClickAsync();
        await window.ShowsAsync("21", "#content td code");
    }
}
