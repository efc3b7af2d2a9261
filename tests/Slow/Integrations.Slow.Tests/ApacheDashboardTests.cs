using System.Net;
using System.Text.Json.Nodes;
using Coordination.Dashboard.Tests;
using Coordination.Testing;

namespace Coordination.Integrations.Slow.Tests;

[Trait("Category", "Gate")]
public sealed class ApacheDashboardTests
{
    [Fact]
    public async Task The_dashboard_shows_Curator_holders_on_Apache_and_can_revoke_and_break_their_locks()
    {
        Peers.Require(Peer.Apache);
        Peers.Require(Peer.Curator);
        await using ApacheServer server = await ApacheServer.StartAsync();
        await using RunningProcess recipes = Curator("CuratorQueues", server.ConnectionString);
        await using RunningProcess revocable = Curator("CuratorRevocation", server.ConnectionString, "/revocable");
        await ExpectAsync(recipes, "ready");
        await ExpectAsync(revocable, "acquired");
        await using Site site = await Site.StartAsync(
            static options =>
            {
                options.WritePolicy = Site.Everyone;
                options.ElectionPaths.Add("/curator/selector");
            },
            connectionString: server.ConnectionString);

        Assert.Equal(
            ["/curator/mutex Mutex 1 1", "/curator/rw ReaderWriterLock 2 2", "/curator/semaphore Semaphore 2 2", "/revocable Mutex 1 0"],
            Rows(await site.ViewAsync("locks")));
        Assert.Equal(["/curator/latch Election 1 1", "/curator/selector Mutex 1 0"], Rows(await site.ViewAsync("elections")));
        Assert.Equal(["orders"], Site.Column((await site.ViewAsync("services"))["list"], "name"));

        await ActAsync(site, "release", "/revocable");
        await ExpectAsync(revocable, "asked");

        string broken = await ActAsync(site, "break", "/curator/mutex");
        JsonNode rest = await site.ViewAsync("locks?path=/curator/mutex", static data => (int)data["list"]!["total"]! == 1);
        Assert.DoesNotContain(broken, Site.Column(rest["list"], "path"));
        Assert.Equal(["true"], Site.Column(rest["list"], "isHolder"));
    }

    private static IEnumerable<string> Rows(JsonNode view) =>
        view["list"]!["items"]!.AsArray().Select(static row => $"{row!["path"]} {row["kind"]} {row["holderCount"]} {row["waiterCount"]}");

    /// <returns>The znode of the holder.</returns>
    private static async Task<string> ActAsync(Site site, string action, string path)
    {
        JsonNode holder = (await site.ViewAsync($"locks?path={path}"))["list"]!["items"]![0]!;
        Assert.Equal(HttpStatusCode.OK, (await site.PostAsync(action, new { path = holder["path"], created = holder["token"] })).Status);
        return (string)holder["path"]!;
    }

    private static RunningProcess Curator(string program, params string[] arguments) => RunningProcess.Start(
        Peers.Java, ["-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", .. JavaProgram.Arguments(program, Peers.CuratorClassPath), .. arguments]);

    private static Task<string> ExpectAsync(RunningProcess peer, string step) =>
        peer.WaitForLineAsync(line => line == $"> {step}", Hang.Limit, TestContext.Current.CancellationToken);
}
