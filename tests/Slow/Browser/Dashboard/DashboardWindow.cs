using System.Collections.Concurrent;
using Coordination.Dashboard.Tests;
using Coordination.Testing;
using Microsoft.Playwright;

namespace Coordination.Browser.Tests.Dashboard;

/// <summary>A browser window that shows the dashboard. Disposing it asserts that there was no script error or CSP violation.</summary>
internal sealed class DashboardWindow : IAsyncDisposable
{
    private readonly ConcurrentQueue<string> _errors = new();

    private DashboardWindow(IPage page)
    {
        Page = page;
        page.SetDefaultTimeout((float)Hang.Limit.TotalMilliseconds);
        page.PageError += (_, error) => _errors.Enqueue(error);
        page.Console += (_, message) =>
        {
            // The browser also logs failed HTTP requests as errors. Ignore those, because some tests cause them deliberately.
            if (message.Type == "error" && !message.Text.StartsWith("Failed to load resource", StringComparison.Ordinal))
                _errors.Enqueue(message.Text);
        };
    }

    public IPage Page { get; }

    /// <summary>Opens the dashboard's URL without a trailing slash, as a user would type it.</summary>
    public static Task<DashboardWindow> OpenAsync(Chromium chromium, Site site, string route) =>
        OpenAsync(chromium, $"{site.Http.BaseAddress!.AbsoluteUri.TrimEnd('/')}#/{route}");

    public static async Task<DashboardWindow> OpenAsync(Chromium chromium, string address)
    {
        var window = new DashboardWindow(await chromium.OpenWindowAsync());

        // If one module fails to load, no script runs, and a test would only time out.
        ConcurrentQueue<string> failures = [];
        window.Page.RequestFailed += (_, request) => Record(request, request.Failure);
        window.Page.Response += (_, response) => Record(response.Request, response.Ok ? null : $"HTTP {response.Status}");
        await window.Page.GotoAsync(address);
        Assert.Empty(failures);
        return window;

        void Record(IRequest request, string? failure)
        {
            if (failure is not null && request.ResourceType == "script")
                failures.Enqueue($"{failure}: {request.Url}");
        }
    }

    /// <summary>Navigates to a route, and waits until the previous view has been removed.</summary>
    public Task GoAsync(string route) =>
        Page.EvaluateAsync("route => new Promise(done => { onhashchange = () => done(); location.hash = `#/${route}`; })", route);

    public ILocator Button(string name) => Page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true });

    public Task ShowsAsync(string text, string selector = "#content") =>
        Assertions.Expect(Page.Locator(selector)).ToContainTextAsync(text, new() { Timeout = (float)Hang.Limit.TotalMilliseconds });

    public async Task AssertFitsAsync() => Assert.True(
        await Page.EvaluateAsync<bool>("document.documentElement.scrollWidth <= innerWidth"), $"{Page.Url} is wider than the window.");

    public async ValueTask DisposeAsync()
    {
        await Page.Context.DisposeAsync();
        Assert.Empty(_errors);
    }
}
