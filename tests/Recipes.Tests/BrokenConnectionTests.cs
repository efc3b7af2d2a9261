using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Polly;

namespace Coordination.Recipes.Tests;

/// <summary>Recipes stay correct when real connections break at responses chosen by a seeded random source.</summary>
public sealed class BrokenConnectionTests
{
    private static readonly int Rounds = TestScale.Of(40, 200, 2000);

    [Fact]
    public async Task A_counter_addition_is_applied_once_or_its_outcome_is_reported_as_unknown()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using FaultProxy proxy = FaultProxy.Start(server.ConnectionString);
        await using var client = ReconnectingAtOnce(proxy);
        await using var other = FrozenTime.CreateClient(server.ConnectionString);
        IDistributedCounter counter = client.CreateCounter("/counters/broken");
        await counter.SetAsync(0);
        var random = new Random(4711);
        int applied = 0;
        int unknown = 0;
        for (int i = 0; i < Rounds; i++)
        {
            // Break the connection at the response to one of the two requests of a counter addition: the read or the write. Sometimes
            // another client writes between additions.
            FrameVerdict verdict = random.Next(2) == 0 ? FrameVerdict.Cut : FrameVerdict.ForwardThenCut;
            _ = proxy.OnFrame(FrameDirection.ToClient, random.Next(1, 3), verdict);
            if ((await counter.AddAsync(1)).IsApplied)
                applied++;
            else
                unknown++;
            proxy.Filter = null;
            if (random.Next(4) == 0)
                applied += (await other.CreateCounter("/counters/broken").AddAsync(1)).IsApplied ? 1 : 0;
        }

        await other.SyncAsync("/counters/broken");
        long sum = await other.CreateCounter("/counters/broken").GetAsync();
        Assert.InRange(sum, applied, applied + unknown);
        Assert.True(applied > 0 && unknown > 0, $"{applied} applied, {unknown} unknown: both outcomes must occur.");
    }

    [Fact]
    public async Task A_cache_reaches_the_servers_state_after_random_disconnects()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using FaultProxy proxy = FaultProxy.Start(server.ConnectionString);
        await using var client = ReconnectingAtOnce(proxy);
        await using var writer = FrozenTime.CreateClient(server.ConnectionString);
        await writer.CreateAsync("/history");
        await using IZnodeCache cache = client.CreateCache("/history");
        await cache.GetAsync();
        var random = new Random(4712);
        for (int i = 0; i < Rounds * 5; i++)
        {
            string path = $"/history/{random.Next(5)}";
            if (random.Next(25) == 0)
                proxy.CutAll();
            if (random.Next(3) == 0)
                await writer.DeleteAsync(path);
            else if (await writer.ExistsAsync(path) is null)
                await writer.CreateAsync(path);
            else
                await writer.SetAsync(path, new[] { (byte)i });
        }

        await writer.SetAsync("/history", "end"u8.ToArray());
        var expected = new List<(string, long, long)>();
        foreach (string name in (await writer.GetChildrenAsync("/history")).Names)
        {
            Znode znode = (await writer.TryGetAsync("/history/" + name))!;
            expected.Add((name, znode.Stat.Czxid, znode.Stat.Mzxid));
        }

        await RecipeFixture.UntilAsync(
            () => Task.FromResult(
                cache.Current.ChildrenOf("/history").Select(static z => (z.Path.Name, z.Stat.Czxid, z.Stat.Mzxid)).SequenceEqual(expected)
                && cache.Current.Find("/history")!.Data.Span.SequenceEqual("end"u8)),
            "the cache matches the server");
    }

    private static CoordinationClient ReconnectingAtOnce(FaultProxy proxy) => TestClient.From(
        new CoordinationOptions { ConnectionString = proxy.ConnectionString },
        new() { ConfigureRetry = static pipeline => pipeline.AddRetry(new() { MaxRetryAttempts = int.MaxValue, Delay = TimeSpan.FromMilliseconds(1) }) });
}
