using Coordination.Testing;

namespace Coordination.Browser.Tests;

public sealed class ApacheTests(Chromium chromium)
{
    [Fact]
    public async Task Configuration_lock_and_election_work_with_Apache_ZooKeeper()
    {
        await using ApacheServer apache = await ApacheServer.StartAsync();
        await using Board first = await Board.JoinAsync(chromium, apache.ConnectionString);
        await using Board second = await Board.JoinAsync(chromium, apache.ConnectionString);
        await first.SeesInstancesAsync(2);
        await second.SeesInstancesAsync(2);

        await second["motto-input"].FillAsync("Two languages, one tree");
        await second["motto-input"].PressAsync("Enter");
        await first.SeesAsync("motto", "Two languages, one tree");

        await first.ClickAsync("take");
        await second.SeesAsync("holder", first.Name);
        await second.ClickAsync("take");
        await second.SeesAsync("lock-badge", Board.WaitsForLock);
        await first.ClickAsync("release");
        await second.SeesAsync("lock-badge", Board.HoldsLock);

        Board leader = await Board.FindElectedAsync(first, second);
        Board other = leader == first ? second : first;
        await leader.ClickAsync("resign");
        await leader.SeesAsync("leader", other.Name);
    }
}
