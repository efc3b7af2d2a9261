using System.Reactive.Threading.Tasks;
using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>A cache whose root may not be read any more has come to its end, and says so.</summary>
public sealed class RefusedCacheTests
{
    [Fact]
    public async Task Subscribers_are_told_why_and_the_last_view_that_it_may_be_old()
    {
        await using var world = new FakeWorld();
        FakeClient client = world.NewClient();
        await using IZnodeCache cache = client.CreateCache("/cache");
        Assert.Equal(Freshness.Live, (await cache.GetAsync()).Freshness);
        Task<ZnodeCacheView> last = cache.ToTask();

        client.IsDenied = true;
        world.Tree.Create("/cache", default, new(), session: 0);

        await Assert.ThrowsAsync<AccessDeniedException>(() => last.WaitAsync(Hang.Limit));
        Assert.Equal(Freshness.Suspended, cache.Current.Freshness);
        Assert.Equal(Freshness.Suspended, (await cache.GetAsync()).Freshness);
    }
}
