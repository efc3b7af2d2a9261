using System.Net;
using Coordination.Protocol;
using Coordination.Testing;
using static Microsoft.Playwright.Assertions;

namespace Coordination.Browser.Tests;

/// <summary>Kills or stops one instance and checks what the pages show afterward.</summary>
public sealed class ShutdownTests(Chromium chromium)
{
    [Fact]
    public async Task When_the_elected_instance_is_killed_its_page_shows_offline_and_another_instance_is_elected()
    {
        using TempDirectory directory = new("liveboard-kill-");
        await using Board host = await Board.HostAsync(chromium, directory.Combine("data"));
        await host.SeesAsync("leader-badge", Board.Elected);
        await using Board joined = await Board.JoinAsync(chromium, host.Server);
        await Expect(host["participants"].Locator("li")).ToHaveCountAsync(2);
        await host.ClickAsync("resign");
        await joined.SeesAsync("leader-badge", Board.Elected);
        await host.SeesAsync("leader", joined.Name);

        await joined.KillAsync();

        await joined.SeesAsync("link", "Offline");
        await joined.SeesAsync("leader-badge", "Last known");
        await host.SeesAsync("leader-badge", Board.Elected);
        await host.SeesInstancesAsync(1);
    }

    [Fact]
    public async Task Stopped_instance_deregisters_before_it_exits()
    {
        using TempDirectory directory = new("liveboard-stop-");
        await using Board host = await Board.HostAsync(chromium, directory.Combine("data"));
        await using Board joined = await Board.JoinAsync(chromium, host.Server);
        await host.SeesInstancesAsync(2);
        using RawClient client = await RawClient.ConnectAsync(IPEndPoint.Parse(host.Server), 30_000);

        Assert.Equal(0, await joined.StopAsync());

        // Read once, without polling. Polling would also pass if the instance did not deregister and its session merely expired.
        RawReply reply = await client.CallAsync(OpCode.GetChildren2, new GetChildren2Request("/services/liveboard", Watch: false));
        Assert.Equal(1, reply.As<GetChildren2Response>().Stat.NumChildren);
        await host.SeesInstancesAsync(1);
    }
}
