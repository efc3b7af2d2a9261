using Coordination.Testing;
using Microsoft.Playwright;

[assembly: AssemblyFixture(typeof(Coordination.Browser.Tests.Chromium))]

// The tests mostly wait for sessions and elections, so run more tests in parallel than a small machine has cores.
[assembly: CollectionBehavior(MaxParallelThreads = 3)]

namespace Coordination.Browser.Tests;

/// <summary>One headless Chromium for all tests, with its background networking turned off.</summary>
public sealed class Chromium : IAsyncLifetime
{
    private IPlaywright? _playwright;
    private IBrowser? _browser;

    /// <summary>Whether this run replaces the screenshot in the README.</summary>
    public static bool SavesScreenshot => Environment.GetEnvironmentVariable("COORDINATION_SAVE_PICTURE") == "1";

    public async ValueTask InitializeAsync()
    {
        if (!Peers.Has(Peer.Chromium))
            return;
        _playwright = await Playwright.CreateAsync();
        _browser = await _playwright.Chromium.LaunchAsync(new BrowserTypeLaunchOptions
        {
            ExecutablePath = Peers.Chromium,
            Headless = true,
            Args =
            [
                "--no-sandbox", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
                "--disable-component-update", "--disable-sync",

                // Disables the renderers for Chromium's own UI, which use more CPU than the tests. This switch overrides Playwright's own
                // list of disabled features, so it must also disable the features that delay input or contact other hosts.
                "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,SpareRendererForSitePerProcess,"
                    + "PaintHolding,AimEnabled,MediaRouter,NetworkTimeServiceQuerying,OptimizationHints,Translate",
            ],
        });
        Assertions.SetDefaultExpectTimeout(20_000);
    }

    /// <summary>Opens a page in a new context, which has its own window. Dispose the page's context to close it.</summary>
    /// <remarks>
    /// Pages that share a context are tabs of one window. Chromium throttles the frames of a background tab, and a click waits for frames.
    /// </remarks>
    public async Task<IPage> OpenWindowAsync()
    {
        Peers.Require(Peer.Chromium);
        IBrowserContext context = await _browser!.NewContextAsync(new BrowserNewContextOptions
        {
            ViewportSize = new ViewportSize { Width = 1180, Height = 900 },
            ColorScheme = ColorScheme.Light,

            // Without a GPU, animations and extra pixels use processor time that the instances under test need.
            ReducedMotion = ReducedMotion.Reduce,
            DeviceScaleFactor = SavesScreenshot ? 1.5f : 1,
        });
        context.SetDefaultTimeout(20_000);
        return await context.NewPageAsync();
    }

    public async ValueTask DisposeAsync()
    {
        if (_browser is not null)
            await _browser.CloseAsync();
        _playwright?.Dispose();
    }
}
