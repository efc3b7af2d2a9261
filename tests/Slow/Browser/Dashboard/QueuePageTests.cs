using Coordination.Client;
using Coordination.Dashboard.Tests;
using Microsoft.Playwright;

namespace Coordination.Browser.Tests.Dashboard;

public sealed class QueuePageTests(Chromium chromium)
{
    [Fact]
    public async Task An_operator_follows_the_warning_to_an_item_and_reads_retries_and_deletes_it()
    {
        const string Markup = "<img src=x onerror=alert(1)>";
        await using Site site = await Site.WritableAsync();
        var mails = new TestQueue(site.Client);
        Znode failing = await mails.PutAsync(Markup), working = await mails.PutAsync();
        await mails.RecordAsync(await mails.PutAsync(), """{"failures":0,"crashes":9,"isDelayed":true}""");
        await mails.PutAsync();
        await mails.RecordAsync(failing, """{"failures":14,"exception":"System.Net.Mail.SmtpException<b>"}""");
        await mails.LockAsync(working);
        await new TestQueue(site.Client, "/queues/invoices").FillAsync(2103);
        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, site, "overview");
        IPage page = window.Page;

        await window.ShowsAsync("2 items keep failing");
        await LookAsync(window, "queues-overview");
        await window.GoAsync("queues");
        await window.ShowsAsync("1 in work, 2 failing");
        await window.ShowsAsync("SmtpException<b>");
        await LookAsync(window, "queues");

        await page.GetByRole(AriaRole.Link, new() { Name = failing.Path.Name }).ClickAsync();
        await window.ShowsAsync(Markup, "pre");
        await LookAsync(window, "queue-item");
        await window.Button("Retry").ClickAsync();
        await window.Button("Retry item").ClickAsync();
        await window.ShowsAsync("Requested a retry", "#toast");
        await window.Button("Delete").ClickAsync();
        await window.Button("Delete item").ClickAsync();
        await window.ShowsAsync("No such item");
        Assert.Null(await site.Client.ExistsAsync(failing.Path));

        await page.GetByRole(AriaRole.Link, new() { Name = "/queues/mails" }).ClickAsync();
        await page.Locator("tr", new() { HasText = "In work" }).GetByText("Delete").ClickAsync();
        await window.ShowsAsync("web-1/412 is working on this item", "dialog");
        await LookAsync(window, "queue-delete");
        await window.Button("Delete item in work").ClickAsync();
        await window.ShowsAsync("was not stopped", "#toast");
        Assert.Null(await site.Client.ExistsAsync(working.Path));
    }

    private static async Task LookAsync(DashboardWindow window, string name)
    {
        foreach (int width in (int[])[390, 760, 1250])
        {
            await window.Page.SetViewportSizeAsync(width, 640);
            await window.AssertFitsAsync();
            await ShopTourTests.SaveAsync(window.Page, FormattableString.Invariant($"{name}-{width}"), ColorScheme.Light);
        }
    }
}
