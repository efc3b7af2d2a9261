using Coordination.Client;
using Coordination.Dashboard.Tests;
using Coordination.Server;
using Microsoft.Playwright;

namespace Coordination.Browser.Tests.Dashboard;

/// <summary>
/// Visits every dashboard page with the data of a sample shop. Set <c>COORDINATION_SAVE_PICTURE=1</c> to update the screenshots in the
/// docs.
/// </summary>
public sealed class ShopTourTests(Chromium chromium)
{
    private const string Settings = """
        {
          "Checkout": {
            "MaxItems": 50,
            "ReservationTime": "00:15:00",
            "Providers": [ "card", "invoice" ]
          },
          "Features": { "GiftCards": false }
        }
        """;

    [Fact]
    public async Task Every_page_shows_the_sample_data_and_fits_desktop_and_phone_screens()
    {
        await using EmbeddedEnsemble ensemble = await EmbeddedEnsemble.StartAsync(3, new() { SyncLimit = 300, InitLimit = 300 });
        await using Site site = await Site.StartAsync(static options => options.WritePolicy = Site.Everyone, connectionString: ensemble.ConnectionString);
        await AddRecipesAsync(site);
        await AddDataAsync(site);
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "ensemble");
        await window.ShowsAsync("3 of 3 servers reporting");
        await window.ShowsAsync("Leader");
        if (Chromium.SavesScreenshot)
            await AddLoadAsync(site);
        await VisitAsync(window, "ensemble");

        foreach ((string route, string expected, string name) in ((string, string, string)[])
        [
            ("overview", "rejected the current values", "overview"),
            ("locks?sort=waiters", "web-1/412 Orders", "locks"),
            ("locks?path=/locks/inventory/sku-1042", "Waiting", "queue"),
            ("elections", "scheduler-0", "elections"),
            ("services", "2 of 3 available", "services"),
            ("znodes?path=/locks/inventory/sku-1042", "ephemeral", "children"),
            ("znodes?path=/config/checkout", "ReservationTime", "znodes"),
            ("search?text=orders&values=true", "/services/orders", "search"),
            ("configuration", "orders:Prices:Vat", "configuration"),
        ])
        {
            await window.GoAsync(route);
            await window.ShowsAsync(expected);
            await VisitAsync(window, name);
        }

        await window.Button("Edit checkout").ClickAsync();
        await window.Page.Locator("textarea").FillAsync(
            Settings.Replace("50", "\"fifty\"", StringComparison.Ordinal).Replace("false", "true", StringComparison.Ordinal));
        await window.Button("Review changes").ClickAsync();
        await window.ShowsAsync("\"GiftCards\": true", "dialog .diff");
        await window.ShowsAsync("Checkout:MaxItems is a whole number", "dialog");
        await VisitAsync(window, "editor");
    }

    /// <summary>Saves a screenshot next to the test assembly for review. If requested, also updates the copy in the docs.</summary>
    internal static async Task SaveAsync(IPage page, string name, ColorScheme scheme)
    {
        if (!Chromium.SavesScreenshot)
            return;

        string file = $"dashboard-{name}.png";
        await page.EmulateMediaAsync(new() { ColorScheme = scheme });
        byte[] image = await page.ScreenshotAsync(new() { Path = Path.Combine(AppContext.BaseDirectory, "screenshots", file) });
        string published = Path.Combine(AppContext.BaseDirectory, "../../../../../../docs/images", file);
        if (File.Exists(published))
            await File.WriteAllBytesAsync(published, image);
    }

    private static async Task VisitAsync(DashboardWindow window, string name)
    {
        await window.Page.SetViewportSizeAsync(390, 800);
        await window.AssertFitsAsync();
        await SaveAsync(window.Page, $"{name}-phone", ColorScheme.Dark);
        await window.Page.SetViewportSizeAsync(1180, name is "znodes" ? 490 : name is "overview" ? 660 : 620);
        await window.AssertFitsAsync();
        await SaveAsync(window.Page, name, name is "ensemble" ? ColorScheme.Dark : ColorScheme.Light);
    }

    private static async Task AddRecipesAsync(Site site)
    {
        foreach (string process in (string[])["web-1/412", "web-3/398", "web-2/405", "web-1/412", "web-4/377"])
            await site.QueueAsync("/locks/inventory/sku-1042", $"{process} application=Orders");
        await site.QueueAsync("/locks/billing/invoice-run", "batch-1/88 application=Billing");
        await site.QueueAsync("/locks/catalog", "search-0/7 application=Search", "__READ__");
        await site.QueueAsync("/locks/catalog", "search-1/7 application=Search", "__READ__");
        await site.QueueAsync("/locks/catalog", "batch-2/91 application=Importer", "__WRIT__");
        await site.QueueAsync("/locks/payment-gateway/leases", "web-2/530 application=Checkout", "lease-");
        await site.QueueAsync("/locks/payment-gateway/leases", "web-3/544 application=Checkout", "lease-");
        await site.QueueKazooAsync("/analytics/nightly-export", "airflow-worker-2");
        await site.QueueKazooAsync("/analytics/nightly-export", "airflow-worker-5");
        for (int i = 0; i < 3; i++)
            await site.QueueAsync("/leaders/scheduler", $"scheduler-{i}", "latch-");
        await site.QueueKazooAsync("/leaders/forecast", "forecast-0");
    }

    private static async Task AddDataAsync(Site site)
    {
        foreach ((string service, int number) in ((string, int)[])[("orders", 11), ("orders", 12), ("orders", 13), ("billing", 21), ("billing", 22)])
        {
            string enabled = number == 13 ? "false" : "true";
            await site.CreateAsync(
                $"/services/{service}/{service}-{number}",
                $$"""{"name":"{{service}}","address":"10.0.4.{{number}}","port":8080,"registrationTimeUTC":1,"enabled":{{enabled}}}""",
                CreateKind.Ephemeral);
        }

        await site.CreateAsync(
            "/:config-status/%2Fconfig%2Forders/web-1",
            """{"application":"Orders","host":"web-1","processId":412,"layout":0,"zxids":{"/":9223372036854775807},"rejection":"Vat is invalid."}""",
            CreateKind.Ephemeral);
        await site.CreateAsync("/config/checkout", Settings);
        await site.CreateAsync("/config/orders/Prices/Vat", "19");
        await site.CreateAsync("/config/orders/Prices/Currency", "EUR");
        await site.CreateAsync("/config/orders/Database/Password", "not shown");
        await site.CreateAsync("/config/orders/Shipping/Endpoint", "https://shipping.example/v2");
        await site.CreateAsync("/config/billing/RetryDelay", "00:00:30");
    }

    /// <summary>Generates traffic for the charts.</summary>
    private static async Task AddLoadAsync(Site site)
    {
        await site.CreateAsync("/load");
        for (int i = 0; i < 160; i++)
        {
            await Task.WhenAll(Enumerable.Range(0, 30 + (int)(20 * Math.Sin(i / 14.0))).Select(_ => site.Client.SetAsync("/load", new byte[8]).AsTask()));
            await Task.Delay(100);
        }
    }
}
