using Coordination.Client;
using Coordination.Recipes.Tests;
using Coordination.Testing;
using Microsoft.Playwright;

namespace Coordination.Browser.Tests.Dashboard;

[CollectionDefinition(nameof(ProductionTests), DisableParallelization = true)]
[Collection(nameof(ProductionTests))]
public sealed class ProductionTests(Chromium chromium) : IAsyncDisposable
{
    private const string Support = "ensemble/people/support/context.json";
    private const string Orders = "ensemble/apps/orders/orders.pem";
    private const string Billing = "ensemble/apps/billing/context.json";

    private readonly ProductionEnsemble _production = new() { RelaxesTimeouts = true };

    [Fact]
    public async Task A_read_only_operator_sees_both_applications_and_an_application_sees_only_itself()
    {
        (ProductionApplication orders, ProductionApplication billing) = await _production.StartAsync();
        await _production.FollowAsync("Give people access");
        string ordersLabel = $"{Environment.MachineName}/{orders.Process.Id}";
        string billingLabel = $"{Environment.MachineName}/{billing.Process.Id}";

        await ViewAsOperatorAsync(ordersLabel, billingLabel);
        await ViewAsApplicationAsync(billingLabel);
        await EditAsAdministratorAsync(ordersLabel);
    }

    [Fact]
    public async Task The_ensemble_page_names_a_failed_voter_and_the_remaining_fault_tolerance()
    {
        await _production.FollowAsync("Start the ensemble");
        await using DashboardWindow window = await OpenAsync("--context", "ensemble/context.json");
        await ShowsAsync(window, "Ensemble", "healthy", "can take 1 more failure");

        _production.Members[1].Kill();

        await ShowsAsync(window, "Ensemble", "failed", "can take no failure", "New connections to voter 1 fail");
        await window.Page.SetViewportSizeAsync(360, 900);
        await window.AssertFitsAsync();
        await ShowsAsync(window, "Clients", "failed", "x509:CN=admin", "are unknown: there was no answer");
        await window.AssertFitsAsync();
    }

    [Fact]
    public async Task The_overview_leads_to_a_stuck_request_and_only_a_person_with_full_access_can_break_its_lock()
    {
        StuckRequest incident = await StuckRequest.StartAsync(_production);
        await using DashboardWindow support = await OpenAsync("--context", Support, "--allow-writes");
        await using DashboardWindow full = await OpenAsync("--context", StuckRequest.FullContext, "--allow-writes");

        // The warning needs a minute of real time, because the servers are processes.
        ILocator Warning(DashboardWindow window) => window.Page.GetByText($"The request {StuckRequest.Work} on {incident.Instance}");
        await Eventually.HoldsAsync(
            async () => await incident.IsRefusedAsync() && await Warning(support).IsVisibleAsync() && await Warning(full).IsVisibleAsync(),
            static () => "the overviews do not name the request.");
        await ShopTourTests.SaveAsync(full.Page, "stuck-overview", ColorScheme.Light);

        await BreakAsync(support, incident);
        await support.ShowsAsync("does not permit", "dialog[open] .bad");
        Assert.True(await incident.IsRefusedAsync());

        await BreakAsync(full, incident);
        await full.ShowsAsync("The holder was removed.", "#toast");
        Assert.Contains("The lock was lost.", await incident.EndAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_read_only_person_sees_failing_work_and_only_a_writer_moves_the_leader()
    {
        foreach (string heading in (string[])["Start the ensemble", "Add the applications", "Give people access"])
            await _production.FollowAsync(heading);
        await using DashboardWindow support = await OpenAsync("--context", Support, "--allow-writes");
        await using DashboardWindow full = await OpenAsync("--allow-writes");
        await using CoordinationClient first = _production.Connect(Orders, "/apps/orders"), second = _production.Connect(Orders, "/apps/orders");
        await using WorkInstance one = await WorkInstance.StartAsync(first, "web-1");
        await HandOverAsync(full);
        await full.ShowsAsync("no candidate other than its leader", "dialog[open] .bad");
        await using WorkInstance two = await WorkInstance.StartAsync(second, "web-2");

        await ShowsAsync(support, "Overview", "failing", "failing on web-1, web-2 with System.InvalidOperationException", "10 partitions failing");
        await ShowsAsync(support, "Elections", "failing", WorkInstance.Broken, "System.InvalidOperationException");
        await ShowsAsync(support, "Locks", "failing", "partition locks");
        Assert.DoesNotContain("tenant-00", await support.Page.ContentAsync(), StringComparison.Ordinal);
        await ShowsAsync(support, "Partitions", "failing", "20 partitions, 10 running, 10 failing", "tenant-07", "HttpRequestException");
        await support.Page.GetByRole(AriaRole.Link, new() { Name = WorkInstance.Tenants }).ClickAsync();
        await support.ShowsAsync("tenant-00");
        await support.Page.SetViewportSizeAsync(360, 900);
        await support.AssertFitsAsync();
        await ShopTourTests.SaveAsync(support.Page, "failing-phone", ColorScheme.Dark);
        await HandOverAsync(support);
        await support.ShowsAsync("does not permit", "dialog[open] .bad");

        await ShopTourTests.SaveAsync(full.Page, "failing-dialog", ColorScheme.Light);
        await full.Button("Request handover").ClickAsync();
        await full.ShowsAsync("The new leader is web-2.", "#toast");
        one.Repair();
        two.Repair();
        await ShowsAsync(full, "Overview", "repaired", "ElectionsOK", "PartitionsOK");
    }

    public ValueTask DisposeAsync() => _production.DisposeAsync();

    private static async Task HandOverAsync(DashboardWindow window)
    {
        await window.GoAsync($"elections?path=/apps/orders{WorkInstance.Healthy}");
        await window.Button("Hand over").ClickAsync();
        await window.Button("Request handover").ClickAsync();
    }

    private static async Task BreakAsync(DashboardWindow window, StuckRequest incident)
    {
        await window.Page.GetByRole(AriaRole.Link, new() { Name = StuckRequest.Lock }).ClickAsync();
        await window.Button("Break").ClickAsync();
        foreach (string text in (string[])[incident.Instance, "Coordination.ProductionApp", StuckRequest.Work, incident.Trace, "may continue and overlap"])
            await window.ShowsAsync(text, "dialog[open]");
        await ShopTourTests.SaveAsync(window.Page, "stuck-dialog", ColorScheme.Light);
        await window.Button("Break the lock").ClickAsync();
    }

    private static Task VisitAsync(DashboardWindow window, string tab) => window.Page.Locator("#top").GetByText(tab).ClickAsync();

    private static async Task ShowsAsync(DashboardWindow window, string tab, string picture, params string[] texts)
    {
        await VisitAsync(window, tab);
        await window.ShowsAsync(tab, "h1");
        foreach (string text in texts)
            await window.ShowsAsync(text);
        await ShopTourTests.SaveAsync(window.Page, $"{picture}-{tab}", ColorScheme.Light);
    }

    private async Task ViewAsOperatorAsync(string orders, string billing)
    {
        await using DashboardWindow window = await OpenAsync("--context", Support);
        await ShowsAsync(window, "Overview", "all", "No problems found", "2 jobs", "2 services, 2 instances", "2 instances reporting");
        foreach (string tab in (string[])["Locks", "Elections", "Jobs", "Services"])
            await ShowsAsync(window, tab, "all", orders, billing);
        await ShowsAsync(window, "Clients", "all", "x509:CN=orders", "x509:CN=billing", "x509:CN=support", "Valid");
        await ShowsAsync(window, "Configuration", "all", "billing", "orders");

        await window.Page.Locator("#application").SelectOptionAsync("orders");
        await window.ShowsAsync("Prices:Vat");
        await ShowsAsync(window, "Jobs", "orders", "1 job", orders);
        await ShowsAsync(window, "Znodes", "orders", "x509:CN=orders");
        await window.Page.GetByRole(AriaRole.Link, new() { Name = "config", Exact = true }).ClickAsync();
        await window.ShowsAsync("From /apps/orders");
        Assert.Equal(0, await window.Page.Locator("#content .warn").CountAsync());
        await window.Page.SetViewportSizeAsync(360, 900);
        await window.AssertFitsAsync();
        await ShopTourTests.SaveAsync(window.Page, "inherited", ColorScheme.Dark);
        Assert.DoesNotContain("incomplete", await _production.SucceedAsync("doctor", "--strict"), StringComparison.Ordinal);
        await _production.SucceedAsync("doctor", "--strict", "--context", Support);
    }

    private async Task ViewAsApplicationAsync(string billing)
    {
        await using (DashboardWindow window = await OpenAsync("--context", Billing))
        {
            await ShowsAsync(window, "Overview", "billing", "No problems found", "1 job", "2 services, 2 instances");
            await ShowsAsync(window, "Elections", "billing", "1 election", billing);
            await ShowsAsync(window, "Clients", "billing", "are unknown");
        }

        await using DashboardWindow outside = await OpenAsync("--context", Billing, "--server", _production.ConnectionString);
        await ShowsAsync(outside, "Overview", "denied", "Partly checked", "no permission");
        Assert.Contains("incomplete", await _production.SucceedAsync("doctor", "--context", Billing), StringComparison.Ordinal);
    }

    private async Task EditAsAdministratorAsync(string orders)
    {
        await using DashboardWindow window = await OpenAsync("--allow-writes");
        await ShowsAsync(window, "Configuration", "administrator", "orders");
        await window.Page.Locator("#application").SelectOptionAsync("orders");
        await window.Button("Edit Prices:Vat").ClickAsync();
        await window.Page.Locator("textarea").FillAsync("21%");
        await window.Button("Review changes").ClickAsync();
        await window.Button("Save").ClickAsync();
        await window.ShowsAsync(orders, "dialog[open] .bad");
        await window.ShowsAsync("(rejected): Prices:Vat is not an Int32", "dialog[open] .bad");
        await window.ShowsAsync("The change was undone.", "dialog[open]");
        await _production.SucceedAsync("config", "set", "Prices:Vat", "21%", "--app", "orders", "--keep-if-rejected");
        ProcessResult doctor = await _production.RunAsync("doctor", "--strict", "--context", Support);
        await _production.SucceedAsync("config", "set", "Prices:Vat", "19", "--app", "orders");

        Assert.Equal(27, doctor.ExitCode);
        Assert.Contains("/apps/orders/config: 1 instance rejected", doctor.Output, StringComparison.Ordinal);
        string history = await _production.SucceedAsync("config", "history", "--app", "orders");
        Assert.Contains(Environment.UserName, history.Split('\n').Single(static line => line.Contains("Undo", StringComparison.Ordinal)), StringComparison.Ordinal);
    }

    private async Task<DashboardWindow> OpenAsync(params string[] arguments)
    {
        const string Prefix = "Dashboard: ";
        string line = await _production.Start(["ui", "--port", "0", .. arguments])
            .WaitForLineAsync(static text => text.StartsWith(Prefix, StringComparison.Ordinal), Hang.Limit);
        return await DashboardWindow.OpenAsync(chromium, line[Prefix.Length..]);
    }
}
