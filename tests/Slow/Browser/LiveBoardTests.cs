using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Coordination.Browser.Tests;

/// <summary>Exercises each recipe through the web pages of three running LiveBoard instances.</summary>
public sealed class LiveBoardTests(ThreeBoards fixture) : IClassFixture<ThreeBoards>
{
    [Fact]
    public async Task The_page_of_each_instance_shows_its_session_the_elected_instance_and_the_instance_list()
    {
        Board[] boards = await fixture.GetAsync();
        Board elected = await Board.FindElectedAsync(boards);
        foreach (Board board in boards)
        {
            await board.SeesAsync("instance", board.Name);
            await board.SeesAsync("session-state", "Connected");
            await Expect(board["session-id"]).ToContainTextAsync("0x");
            await board.SeesAsync("timeout", "6.0 s");
            await board.SeesAsync("leader", elected.Name);
            await Expect(board["participants"].Locator("li")).ToHaveCountAsync(3);
            foreach (Board other in boards)
                await Expect(board["instances"].Locator($"tr[data-instance={other.Name}]")).ToHaveCountAsync(1);
        }
    }

    [Fact]
    public async Task Each_instance_page_opens_in_its_own_browser_window()
    {
        HashSet<int> windows = [];
        Board[] boards = await fixture.GetAsync();
        foreach (Board board in boards)
        {
            await using ICDPSession session = await board.Page.Context.NewCDPSessionAsync(board.Page);
            windows.Add((await session.SendAsync("Browser.getWindowForTarget"))!.Value.GetProperty("windowId").GetInt32());
        }

        Assert.Equal(boards.Length, windows.Count);
    }

    [Fact]
    public async Task A_saved_motto_appears_on_every_page_as_plain_text()
    {
        Board[] boards = await fixture.GetAsync();
        await boards[1]["motto-input"].FillAsync("Hello from the second instance");
        await boards[1]["motto-form"].Locator("button").ClickAsync();
        foreach (Board board in boards)
            await board.SeesAsync("motto", "Hello from the second instance");

        await boards[0]["motto-input"].FillAsync("<b>Tea</b> &amp; cake");
        await boards[0]["motto-input"].PressAsync("Enter");
        foreach (Board board in boards)
            await board.SeesAsync("motto", "<b>Tea</b> &amp; cake");
    }

    [Fact]
    public async Task Releasing_the_lock_passes_it_to_the_waiting_instance()
    {
        Board[] boards = await fixture.GetAsync();
        (Board observer, Board holder, Board waiter) = (boards[0], boards[1], boards[2]);
        await holder.ClickAsync("take");
        await holder.SeesAsync("lock-badge", Board.HoldsLock);
        await waiter.ClickAsync("take");
        await waiter.SeesAsync("lock-badge", Board.WaitsForLock);
        await observer.SeesAsync("holder", holder.Name);
        await observer.SeesAsync("lock-badge", "Held by another instance");
        await Expect(observer["waiters"].Locator("li")).ToHaveTextAsync([holder.Name, waiter.Name]);

        await holder.ClickAsync("release");
        await waiter.SeesAsync("lock-badge", Board.HoldsLock);
        await holder.SeesAsync("lock-badge", "Held by another instance");
        await waiter.ClickAsync("release");
        foreach (Board board in boards)
        {
            await board.SeesAsync("holder", "No holder");
            await board.SeesAsync("lock-badge", "Available");
        }
    }

    [Fact]
    public async Task Another_instance_is_elected_when_the_elected_instance_resigns()
    {
        Board[] boards = await fixture.GetAsync();
        Board former = await Board.FindElectedAsync(boards);
        await former.ClickAsync("resign");
        await former.SeesAsync("leader-badge", "This instance is on standby");

        Board next = await Board.FindElectedAsync(boards);
        Assert.NotEqual(former.Name, next.Name);
        foreach (Board board in boards)
            await board.SeesAsync("leader", next.Name);
    }
}
