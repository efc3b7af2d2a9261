using Coordination.Client;
using Coordination.Dashboard.Tests;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Coordination.Browser.Tests.Dashboard;

/// <summary>What a page says when it has nothing to list, or when an action is pending or risky.</summary>
public sealed class GuidanceTests(Chromium chromium)
{
    [Fact]
    public async Task Configuration_and_History_lead_to_every_root_that_instances_report()
    {
        const string Report = """{"application":"board","host":"h","processId":1,"layout":0,"zxids":{"/":9223372036854775807}}""";
        await using Site site = await Site.StartAsync();
        await site.CreateAsync("/liveboard/config/Motto", "Hi");
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "configuration");
        await window.ShowsAsync("No keys");

        await site.CreateAsync("/:config-status/%2Fliveboard%2Fconfig/one", Report);
        await site.CreateAsync("/shop/:config-status/%2F%3Cb%3Esettings/one", Report);
        await Expect(window.Page.Locator("#content")).ToContainTextAsync("/shop/<b>settings");
        await ShopTourTests.SaveAsync(window.Page, "roots", ColorScheme.Light);
        await window.Page.GetByRole(AriaRole.Link, new() { Name = "/liveboard/config" }).ClickAsync();
        await window.ShowsAsync("Motto");

        foreach (string route in (string[])["history", "history?path=/"])
        {
            await window.GoAsync(route);
            await window.Page.GetByRole(AriaRole.Link, new() { Name = "/liveboard/config" }).ClickAsync();
            await window.ShowsAsync("No change to /liveboard/config");
        }

        await window.GoAsync("configuration?app=/shop");
        await window.ShowsAsync("/shop/<b>settings");
        await Expect(window.Page.Locator("#content")).Not.ToContainTextAsync("liveboard");
    }

    [Fact]
    public async Task A_rollback_warns_of_a_rejected_revision_and_not_of_a_good_one()
    {
        await using Site site = await Site.WritableAsync();
        Znode vat = await site.CreateAsync("/config/Prices/Vat", "19");
        await using var hosts = new ThreeHosts(site.Server.ConnectionString);
        await hosts.StartAsync(site.Client);
        await site.PostAsync("save", new { path = vat.Path.Value, text = "21%", version = 0, created = $"0x{vat.Stat.Czxid:x}" });
        await new ConfigurationWriter(site.Client, "/config").SetAsync("Prices:Vat", "20");
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "history");

        await window.Button("Compare with revision 1").ClickAsync();
        await window.ShowsAsync("An instance rejected", "dialog");
        await Expect(window.Button("Roll back anyway")).ToBeVisibleAsync();
        await Expect(window.Page.Locator("tr", new() { HasText = "undone" }).Locator(".name")).ToHaveTextAsync(["1"]);
        await ShopTourTests.SaveAsync(window.Page, "undone", ColorScheme.Light);
        await window.Button("Cancel").ClickAsync();

        await window.Button("Compare with revision 2").ClickAsync();
        await Expect(window.Button("Roll back")).ToBeVisibleAsync();
        await Expect(window.Page.Locator("dialog .note")).ToHaveCountAsync(0);
    }

    [Fact]
    public async Task A_queue_page_says_that_its_path_is_missing_or_no_queue()
    {
        await using Site site = await Site.StartAsync();
        await site.CreateAsync("/config/Vat", "19");
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "queues?path=/queues/mails");

        await window.ShowsAsync("/queues/mails does not exist");
        await new TestQueue(site.Client).PutAsync();
        await window.ShowsAsync("1 item");
        await window.GoAsync("queues?path=/config");
        await window.ShowsAsync("No queue found");
    }

    [Fact]
    public async Task An_empty_item_and_a_retry_without_a_consumer_are_explained()
    {
        await using Site site = await Site.WritableAsync();
        var mails = new TestQueue(site.Client);
        Znode item = await mails.PutAsync("");
        await mails.RecordAsync(item);
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, $"queues?path=/queues/mails&item={item.Path.Name}");

        await window.Button("Retry").ClickAsync();
        await window.Button("Retry item").ClickAsync();

        await window.ShowsAsync("No consumer has taken the item yet");
        await window.ShowsAsync("The content is empty");
        await ShopTourTests.SaveAsync(window.Page, "retry", ColorScheme.Light);
    }

    [Fact]
    public async Task Every_filter_without_a_match_says_so()
    {
        await using Site site = await Site.StartAsync();
        await new TestQueue(site.Client).PutAsync();
        await site.CreateAsync("/workers/members/01234567-1111-8111-9111-111189abcdef", kind: CreateKind.Ephemeral);
        await site.QueueAsync("/workers/partitions/a", "web-1");
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "znodes");

        foreach (string route in (string[])
        [
            "locks?", "elections?", "partitions?", "partitions?path=/workers&", "services?", "jobs?", "queues?", "queues?path=/queues/mails&",
            "configuration?", "clients?",
        ])
        {
            await window.GoAsync($"{route}filter=absent");
            await window.ShowsAsync("Nothing matches the filter");
        }
    }

    [Fact]
    public async Task A_handover_shows_as_pending_after_the_leader_has_read_the_request()
    {
        await using Site site = await Site.WritableAsync();
        Znode leader = await site.QueueAsync("/leaders/main", "web-1", "latch-");
        await site.QueueAsync("/leaders/main", "web-2", "latch-");
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "elections");

        // The request stays unanswered, as it does during the leader's grace period.
        var sent = new TaskCompletionSource<IRoute>(TaskCreationOptions.RunContinuationsAsynchronously);
        await window.Page.RouteAsync("**/api/handover", sent.SetResult);
        await window.Button("Hand over").ClickAsync();
        await window.Button("Request handover").ClickAsync();
        await window.Button("Close").ClickAsync();
        await window.ShowsAsync("handover pending");

        await (await sent.Task.WaitAsync(Hang.Limit)).AbortAsync();
        await Expect(window.Page.Locator("#content")).Not.ToContainTextAsync("handover pending");
        await site.Client.SetAsync(leader.Path, "__REVOKE__ web-1"u8.ToArray());
        await window.ShowsAsync("handover pending");
    }

    [Fact]
    public async Task Back_closes_a_dialog_unless_it_has_unsaved_changes()
    {
        await using Site site = await Site.WritableAsync();
        await new ConfigurationWriter(site.Client, "/config").SetAsync("Vat", "19");
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "locks");
        await window.GoAsync("configuration");
        await window.GoAsync("history");

        await window.Button("Purge").ClickAsync();
        await window.Page.GoBackAsync();
        await Expect(window.Page.Locator("dialog")).ToHaveCountAsync(0);

        await window.Button("Edit Vat").ClickAsync();
        await window.Page.Locator("textarea").FillAsync("21");
        await window.Page.GoBackAsync();
        await window.ShowsAsync("No locks found");
        await Expect(window.Page.Locator("dialog[open] textarea")).ToHaveValueAsync("21");
    }

    [Theory]
    [InlineData("history", "Compare")]
    [InlineData("configuration", "Instances")]
    public async Task On_a_phone_no_button_covers_a_long_key_or_another_button(string route, string button)
    {
        await using Site site = await Site.WritableAsync();
        var writer = new ConfigurationWriter(site.Client, "/config");
        await writer.SetAsync("Customers:NorthwindTradersInternational:Limits:MaximumRequestsPerMinute", "1");
        await writer.SetAsync("Vat", "19");
        await site.CreateAsync(
            "/:config-status/%2Fconfig/one", """{"application":"shop","host":"h","processId":1,"layout":0,"zxids":{"/":9223372036854775807}}""");
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, route);
        await window.Page.SetViewportSizeAsync(360, 700);
        await window.ShowsAsync(button, "tbody");
        await ShopTourTests.SaveAsync(window.Page, $"phone-{route}", ColorScheme.Light);

        Assert.Empty(await window.Page.EvaluateAsync<string[]>("""
            () => [...document.querySelectorAll('td button')].flatMap(button => [...document.querySelectorAll('td > div')]
                .filter(cell => {
                    const [a, b] = [button, cell].map(element => element.getBoundingClientRect());
                    return !cell.contains(button) && a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
                })
                .map(cell => `${button.textContent} covers ${cell.textContent}`))
            """));
    }

    [Fact]
    public async Task A_page_whose_script_does_not_load_says_so()
    {
        await using Site site = await Site.StartAsync();
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "locks");
        ILocator message = window.Page.GetByText("scripts have not loaded");
        await Assertions.Expect(message).ToHaveCountAsync(0);

        await window.Page.RouteAsync("**/diff.js", static route => route.AbortAsync());
        await window.Page.ReloadAsync();

        await Assertions.Expect(message).ToBeVisibleAsync();
    }
}
