using System.Reactive.Threading.Tasks;
using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

public sealed class RefusedCacheTests
{
    [Fact]
    public async Task A_cache_that_is_denied_access_sends_the_error_to_its_subscribers_and_reports_its_data_as_Suspended()
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        await using IZnodeCache cache = client.CreateCache("/cache");
        Assert.Equal(Freshness.Live, (await cache.GetAsync()).Freshness);
        Task<ZnodeCacheView> last = cache.ToTask();

        client.IsDenied = true;
        fixture.Tree.Create("/cache", default, new(), session: 0);

        await Assert.ThrowsAsync<AccessDeniedException>(() => last.WaitAsync(Hang.Limit));
        Assert.Equal(Freshness.Suspended, cache.Current.Freshness);
        Assert.Equal(Freshness.Suspended, (await cache.GetAsync()).Freshness);
    }
}
