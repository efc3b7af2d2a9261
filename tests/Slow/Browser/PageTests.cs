using Microsoft.Playwright;
using static Coordination.Browser.Tests.ScriptedPage;
using static Microsoft.Playwright.Assertions;

namespace Coordination.Browser.Tests;

/// <summary>Checks how the page renders each state. The page renders synchronously, so most assertions do not need to wait.</summary>
public sealed class PageTests(ScriptedPage fixture) : IClassFixture<ScriptedPage>
{
    private const string EnabledControls = ":is(button, input):enabled";

    [Theory]
    [InlineData(360)]
    [InlineData(780)]
    public async Task The_server_table_and_long_values_do_not_overflow_horizontally(int width)
    {
        IPage page = await fixture.OpenAsync(width);
        await SendAsync(page, """
            const long = 'W'.repeat(120);
            board.instance = board.server = board.motto = board.instances[0].id = board.servers[0].address = long;
            board.lock.queue[0].id = board.leadership.participants[0].id = long;
            board.instances[0].address += long
            """);

        Assert.Equal(width, await page.EvaluateAsync<int>("document.documentElement.scrollWidth"));
        Assert.Empty(await page.EvaluateAsync<string[]>(
            "[...document.querySelectorAll('.card')].filter(card => card.scrollWidth > card.clientWidth).map(card => card.id)"));
    }

    [Theory]
    [InlineData("light")]
    [InlineData("dark")]
    public async Task Every_badge_has_the_contrast_that_small_text_needs(string scheme)
    {
        IPage page = await fixture.OpenAsync();

        double[] contrasts = await page.EvaluateAsync<double[]>("""
            scheme => ['', 'good', 'warn', 'bad'].map(tone => {
                document.documentElement.style.colorScheme = scheme;
                const badge = document.getElementById('lock-badge');
                badge.dataset.tone = tone;
                const canvas = new OffscreenCanvas(1, 1).getContext('2d');
                const paint = color => {
                    canvas.fillStyle = color;
                    canvas.fillRect(0, 0, 1, 1);
                    const [r, g, b] = [...canvas.getImageData(0, 0, 1, 1).data].map(value => ((value / 255 + .055) / 1.055) ** 2.4);
                    return .2126 * r + .7152 * g + .0722 * b + .05;
                };
                paint(getComputedStyle(badge.closest('.card')).backgroundColor);
                const luminances = [paint(getComputedStyle(badge).backgroundColor), paint(getComputedStyle(badge).color)];
                return Math.max(...luminances) / Math.min(...luminances);
            })
            """, scheme);

        Assert.All(contrasts, static contrast => Assert.InRange(contrast, 4.5, 21));
    }

    [Fact]
    public async Task Page_shows_loading_and_disables_its_controls_until_data_arrives()
    {
        IPage page = await fixture.OpenAsync();
        await page.EvaluateAsync("feed.onopen?.()");

        foreach (string id in (string[])["leader", "holder", "session-id", "motto", "instance-count"])
            Assert.Equal("Loading…", await TextAsync(page, id));
        Assert.Equal("Connecting…", await TextAsync(page, "link"));
        Assert.Equal(0, await page.Locator(EnabledControls).CountAsync());

        await SendAsync(page);
        Assert.DoesNotContain("Loading", await page.InnerTextAsync("body"), StringComparison.Ordinal);
        Assert.True(await page.IsEnabledAsync("#take"));
    }

    [Theory]
    [InlineData("Idle", "", "Available", "No holder")]
    [InlineData("Idle", "board-2", "Held by another instance", "board-2")]
    [InlineData("Idle", "board-1", "Releasing", "board-1")]
    [InlineData("Waiting", "board-2", Board.WaitsForLock, "board-2")]
    [InlineData("Held", "", Board.HoldsLock, "board-1")]
    public async Task The_lock_badge_and_the_holder_name_match_the_lock_state(string state, string first, string status, string holder)
    {
        IPage page = await fixture.OpenAsync();
        await SendAsync(page, $$"""
            board.lock = { state: '{{state}}', queue: ['{{first}}'].filter(Boolean).map(id => ({ id, isSelf: id === board.instance })) }
            """);

        Assert.Equal((status, holder), (await TextAsync(page, "lock-badge"), await TextAsync(page, "holder")));
    }

    [Theory]
    [InlineData("true")]
    [InlineData("false")]
    public async Task The_page_uses_the_words_leader_and_follower_only_in_the_server_table(string isElected)
    {
        IPage page = await fixture.OpenAsync();
        await SendAsync(page, $"board.leadership.leads = {isElected}");

        Assert.DoesNotMatch("(?i)lead|follow", string.Join('\n', await page.Locator(".card:not(#servers-card)").AllInnerTextsAsync()));
        Assert.Equal(["Leader", "Follower", "No leader", "Stopped"], await page.Locator("#servers .badge").AllInnerTextsAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Values_are_marked_stale_while_the_event_stream_is_broken_or_silent(bool isBroken)
    {
        IPage page = await fixture.OpenAsync();
        await SendAsync(page);
        if (isBroken)
            await page.EvaluateAsync("feed.onerror()");
        else
            await page.Clock.RunForAsync(5_000);

        Assert.Equal(Enumerable.Repeat("Last known", 6), await page.Locator("h2 .badge").AllInnerTextsAsync());
        Assert.Equal("Offline", await TextAsync(page, "link"));
        Assert.Contains("out of date", await TextAsync(page, "stale"), StringComparison.Ordinal);
        Assert.Equal(0, await page.Locator(EnabledControls).CountAsync());

        await SendAsync(page);
        Assert.Equal("Live", await TextAsync(page, "link"));
        Assert.DoesNotMatch("Last known|out of date", await page.InnerTextAsync("body"));
        Assert.True(await page.IsEnabledAsync("#take"));
    }

    [Theory]
    [InlineData("Suspended")]
    [InlineData("Lost")]
    public async Task Server_data_is_marked_stale_while_the_session_is_disconnected(string state)
    {
        IPage page = await fixture.OpenAsync();
        await SendAsync(page, $"board.session.state = '{state}'");

        Assert.Equal(
            [state, "Last known", "Last known", "Last known", "Last known", "3 of 4 running"],
            await page.Locator("h2 .badge").AllInnerTextsAsync());
        Assert.Equal(["Kill", "Kill", "Kill", "Restart"], await page.Locator(EnabledControls).AllInnerTextsAsync());
    }

    [Fact]
    public async Task Stored_values_are_shown_as_text_and_only_web_addresses_are_links()
    {
        IPage page = await fixture.OpenAsync();
        await SendAsync(page, """
            board.motto = board.instances[0].id = board.lock.queue[0].id = board.leadership.participants[1].id = '<u>x</u>';
            board.instances[0].address = 'tcp://127.0.0.1:5081/'
            """);

        Assert.Equal(0, await page.Locator("u").CountAsync());
        Assert.Equal("<u>x</u>", await TextAsync(page, "holder"));
        Assert.Equal(["http://127.0.0.1:5082/"], await page.Locator("a[href]").AllInnerTextsAsync());
    }

    [Fact]
    public async Task A_focused_link_keeps_the_keyboard_focus_when_the_page_updates()
    {
        IPage page = await fixture.OpenAsync();
        await SendAsync(page);
        await page.Locator("#instances a").First.FocusAsync();

        await SendAsync(page);

        Assert.Equal("A", await page.EvaluateAsync<string>("document.activeElement.tagName"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Failed_save_shows_an_error_and_keeps_the_typed_value(bool hasResponse)
    {
        IPage page = await fixture.OpenAsync();
        await page.RouteAsync("**/api/motto", route => hasResponse ? route.FulfillAsync(new() { Status = 500 }) : route.AbortAsync());
        await SendAsync(page);

        await page.FillAsync("#motto-input", "Not saved yet");
        await page.PressAsync("#motto-input", "Enter");

        await Expect(page.Locator("#message")).Not.ToBeEmptyAsync();
        Assert.Equal("Not saved yet", await page.InputValueAsync("#motto-input"));
    }

    private static Task<string> TextAsync(IPage page, string id) => page.InnerTextAsync($"#{id}");
}
