using Coordination.Testing;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Coordination.Browser.Tests;

/// <summary>Runs LiveBoard with three embedded servers, and kills and restarts them from the page.</summary>
public sealed class EnsembleTests(Chromium chromium)
{
    [Fact]
    public async Task Killing_the_ensemble_leader_does_not_change_the_session_the_lock_holder_or_the_elected_instance()
    {
        using TempDirectory directory = new("liveboard-ensemble-");
        await using Board host = await Board.HostEnsembleAsync(chromium, directory.Combine("data"), 3);
        await using Board joined = await Board.JoinAsync(chromium, host.Server);
        await host.SeesInstancesAsync(2);
        await host.SeesAsync("servers-up", "3 of 3 running");
        await Expect(joined["servers-card"]).ToBeHiddenAsync();
        await host.ClickAsync("take");
        await host.SeesAsync("lock-badge", Board.HoldsLock);
        string session = (await host["session-id"].TextContentAsync())!;
        string leader = (await Board.FindElectedAsync(host, joined)).Name;

        for (int round = 0; round < 2; round++)
        {
            string killed = (await Role(host, "Leader").GetAttributeAsync("data-server"))!;
            await Button(host, killed).ClickAsync();
            await Expect(Row(host, killed)).ToContainTextAsync("Stopped");
            await Expect(Role(host, "Leader")).Not.ToHaveAttributeAsync("data-server", killed);
            await host.SeesAsync("servers-up", "2 of 3 running");

            // Writes still reach every instance, and the session, the lock holder and the elected instance are unchanged.
            await host["motto-input"].FillAsync($"without server {killed}");
            await host["motto-form"].Locator("button").ClickAsync();
            await joined.SeesAsync("motto", $"without server {killed}");
            await host.SeesAsync("session-id", session);
            await host.SeesAsync("session-state", "Connected");
            await host.SeesAsync("lock-badge", Board.HoldsLock);
            await joined.SeesAsync("leader", leader);

            await Button(host, killed).ClickAsync();
            await Expect(Row(host, killed)).ToContainTextAsync("Follower");
            await host.SeesAsync("servers-up", "3 of 3 running");
        }
    }

    [Fact]
    public async Task A_page_opened_while_there_is_no_quorum_shows_the_outage_and_can_restart_a_server()
    {
        using TempDirectory directory = new("liveboard-quorum-");
        await using Board host = await Board.HostEnsembleAsync(chromium, directory.Combine("data"), 3);
        await host.SeesAsync("session-state", "Connected");

        // The quorum is lost while no page is open.
        string address = host.Page.Url;
        await host.Page.GotoAsync("about:blank");
        await Expect(await host.Page.APIRequest.DeleteAsync($"{address}api/servers/1")).ToBeOKAsync();
        await Expect(await host.Page.APIRequest.DeleteAsync($"{address}api/servers/2")).ToBeOKAsync();
        await host.Page.GotoAsync(address);

        await Expect(host["servers-up"]).ToContainTextAsync("1 of 3");
        await host.SeesAsync("lock-badge", "Last known");
        await Button(host, "1").ClickAsync();
        await host.SeesAsync("session-state", "Connected");
        await host.SeesAsync("lock-badge", "Available");
    }

    private static ILocator Row(Board board, string server) => board["servers"].Locator($"tr[data-server='{server}']");

    private static ILocator Button(Board board, string server) => Row(board, server).Locator("button");

    private static ILocator Role(Board board, string role) =>
        board["servers"].Locator("tr", new() { Has = board.Page.GetByText(role, new() { Exact = true }) });
}
