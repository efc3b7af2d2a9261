using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Integrations.Tests;

/// <summary>The data is in tests/Releases, written by eng/release-data/HostedContent.cs.</summary>
public sealed class ReleasedCacheTests
{
    public static TheoryData<string> Releases => [.. ReleasedFiles.Since("0.2.0")];

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Removals_use_the_cache_znodes_of_an_earlier_release_in_both_directions(string release)
    {
        using TempDirectory copy = ReleasedFiles.Copy(release, "standalone");
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { DataDirectory = copy.Path });
        await using var instance = new CacheInstance(server.ConnectionString);
        await instance.WaitUntilCachingAsync();
        int recorded = Assert.NotNull(await instance.Client.ExistsAsync("/cache/key-177")).Version;

        await instance.Cache.RemoveAsync("product:1");
        Assert.True((await instance.Client.ExistsAsync("/cache/key-177"))?.Version > recorded);

        await instance.GetAsync("product:2", "coffee", "products");
        await instance.WaitForAsync("product:2", "coffee");
        await instance.Client.SetAsync("/cache/tag-138", ReadOnlyMemory<byte>.Empty);
        await instance.WaitForAsync("product:2", null);
    }
}
