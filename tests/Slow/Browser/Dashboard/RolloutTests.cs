using Coordination.Client;
using Coordination.Dashboard.Tests;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Playwright;

namespace Coordination.Browser.Tests.Dashboard;

public sealed class RolloutTests(Chromium chromium)
{
    [Fact]
    public async Task A_saved_change_shows_the_rollout_status_of_each_host_and_can_be_rolled_back()
    {
        await using Site site = await Site.WritableAsync();
        await site.CreateAsync("/config/Prices/Vat", "19");
        await using var hosts = new ThreeHosts(site.Server.ConnectionString);
        await hosts.StartAsync(site.Client);
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "configuration?path=/config/Prices");
        IPage page = window.Page;
        await window.ShowsAsync("3 applied", ".roots");

        hosts.Link.BlackHole();
        await window.Button("Edit Vat").ClickAsync();
        await page.Locator("textarea").FillAsync("21%");
        await page.GetByLabel("Message").FillAsync("<b>New rate</b>");
        await window.Button("Review changes").ClickAsync();
        await window.Button("Save").ClickAsync();

        await window.ShowsAsync("The change was undone. 1 applied, 1 rejected, 1 unknown.", "#toast");
        await window.ShowsAsync("Prices:Vat is not an Int32", "dialog[open] .bad");
        await window.ShowsAsync($"{Environment.MachineName}/{Environment.ProcessId} remote", "dialog[open] .warn");
        await new ConfigurationWriter(site.Client, "/config").SetAsync("Prices:Vat", "21%");
        await window.ShowsAsync("1 applied1 rejected1 unknown", ".roots");

        hosts.Link.Heal();
        await page.Locator("dialog[open]").GetByRole(AriaRole.Link, new() { Name = "History" }).ClickAsync();
        await window.ShowsAsync("<b>New rate</b>");
        await page.SetViewportSizeAsync(360, 700);
        await window.AssertFitsAsync();
        await window.Button("Compare with revision 0").ClickAsync();
        await window.ShowsAsync("Prices:Vat = 19", "dialog[open] ins");
        await window.Button("Roll back").ClickAsync();
        await window.ShowsAsync("Rolled back. 3 applied.", "#toast");
        Assert.Equal("19", (await site.Client.TryGetAsync("/config/Prices/Vat"))!.ReadText());

        await window.Button("Purge").ClickAsync();
        await window.Button("Purge history").ClickAsync();
        await window.ShowsAsync("No history");
    }

    [Fact]
    public async Task A_key_shows_which_value_each_instance_uses()
    {
        await using Site site = await Site.WritableAsync();
        await site.CreateAsync("/config/Prices/Vat", "19");
        await using var hosts = new ThreeHosts(site.Server.ConnectionString);
        await hosts.StartAsync(site.Client);
        await new ConfigurationWriter(site.Client, "/config").SetAsync("Prices:Vat", "21%");
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "configuration?path=/config/Prices");
        await window.ShowsAsync("2 applied1 rejected", ".roots");

        await window.Button("Instances of Vat").ClickAsync();
        await window.ShowsAsync("Held back by NumericPrices since revision 1.", "dialog[open]");
        await window.ShowsAsync("It uses the stored value.", "dialog[open]");
        await window.Page.SetViewportSizeAsync(360, 700);
        await window.AssertFitsAsync();
        await window.Page.Locator("dialog[open] input").FillAsync("Prices:Fee");
        await window.Button("Check").ClickAsync();

        await window.ShowsAsync("The key is not stored", "dialog[open]");
    }

    [Fact]
    public async Task A_rejected_or_ineffective_edit_is_explained_and_can_be_undone()
    {
        await using Site site = await Site.WritableAsync();
        await site.CreateAsync("/config/Prices/Vat", "19");
        await using var hosts = new ThreeHosts(site.Server.ConnectionString);
        await hosts.StartAsync(site.Client);
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "configuration");
        IPage page = window.Page;

        await window.Button("Edit Prices:Vat").ClickAsync();
        await SaveAsync(window, "21%");
        await window.ShowsAsync("The change was undone.", "dialog[open]");
        await ShopTourTests.SaveAsync(page, "rejected", ColorScheme.Light);
        Assert.Equal(0, await page.Locator("dialog[open] button.primary").CountAsync());
        await window.Button("Close").ClickAsync();
        Assert.Equal("19", (await site.Client.TryGetAsync("/config/Prices/Vat"))!.ReadText());

        await window.Button("Add key").ClickAsync();
        await page.GetByLabel("Key", new() { Exact = true }).FillAsync("Prices:Vatt");
        await SaveAsync(window, "21");
        await window.ShowsAsync("warning", "#toast");
        await window.ShowsAsync("Not checked", "dialog[open]");
        await window.ShowsAsync("Prices:Vatt", "dialog[open]");
        await window.ShowsAsync("Prices:Vatt", ".roots");
        await ShopTourTests.SaveAsync(page, "warning", ColorScheme.Light);
        await window.Button("Close").ClickAsync();
        await window.GoAsync("overview");
        await window.ShowsAsync("may not have their intended effect");

        await window.GoAsync("configuration");
        await window.Button("Add key").ClickAsync();
        await page.GetByLabel("Key", new() { Exact = true }).FillAsync("Prices:Vaat");
        await SaveAsync(window, "21");
        await window.Button("Undo").ClickAsync();
        await window.ShowsAsync("Undone. 3 applied", "#toast");
        Assert.Null(await site.Client.ExistsAsync("/config/Prices/Vaat"));
    }

    [Fact]
    public async Task An_edit_is_not_blamed_for_an_older_rejection()
    {
        await using Site site = await Site.WritableAsync();
        await site.CreateAsync("/config/Prices/Vat", "19");
        await site.CreateAsync("/config/Fees/Fee", "1");
        await using var hosts = new ThreeHosts(site.Server.ConnectionString) { AddOptions = static builder => builder.AddLiveOptions<Fees>("Fees") };
        await hosts.StartAsync(site.Client);
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "configuration");
        await new ConfigurationWriter(site.Client, "/config").SetAsync("Prices:Vat", "21%");
        await window.ShowsAsync("1 rejected", ".roots");

        await window.Button("Edit Fees:Fee").ClickAsync();
        await SaveAsync(window, "2");

        await window.ShowsAsync("A rejection began before this change", "dialog[open] .bad");
        await window.ShowsAsync("Prices:Vat is not an Int32", "dialog[open] .bad");
        string report = await window.Page.Locator("dialog[open]").InnerTextAsync();
        Assert.DoesNotContain("Rejected change", report, StringComparison.Ordinal);
        Assert.Contains("This change is", report, StringComparison.Ordinal);
        Assert.Equal(0, await window.Page.Locator("dialog[open] button.primary").CountAsync());
        await window.Button("Close").ClickAsync();

        await window.Button("Edit Fees:Fee").ClickAsync();
        await SaveAsync(window, "2%");

        await window.ShowsAsync("Rejected change to", "dialog[open]");
        await window.ShowsAsync("Another rejection began before this change", "dialog[open]");
    }

    private static async Task SaveAsync(DashboardWindow window, string value)
    {
        await window.Page.Locator("textarea").FillAsync(value);
        await window.Button("Review changes").ClickAsync();
        await window.Button("Save").ClickAsync();
    }

    public sealed class Fees
    {
        public int Fee { get; set; }
    }
}
