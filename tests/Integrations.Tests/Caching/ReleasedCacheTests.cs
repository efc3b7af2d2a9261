using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Integrations.Tests;

/// <summary>The data is in tests/Releases, written by eng/release-data/HostedContent.cs.</summary>
public sealed class ReleasedCacheTests
{
    public static TheoryData<string> Releases => [.. ReleasedFiles.Since("0.2.0")];

    public static TheoryData<string> ReleasesWithBucketRecords => [.. ReleasedFiles.Since("0.3.0")];

    /// <summary>An unreadable record would get a new floor, and a changed hash would add a line.</summary>
    [Theory]
    [MemberData(nameof(ReleasesWithBucketRecords))]
    public async Task Repeating_a_removal_of_an_earlier_release_writes_the_same_bucket_record(string release)
    {
        using TempDirectory copy = ReleasedFiles.Copy(release, "standalone");
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { DataDirectory = copy.Path });
        await using var instance = new CacheInstance(server.ConnectionString);
        await instance.WaitUntilCachingAsync();
        Znode recorded = Assert.IsType<Znode>(await instance.Client.TryGetAsync("/cache/tag-138"));

        await instance.Cache.RemoveByTagAsync("products");

        Znode written = Assert.IsType<Znode>(await instance.Client.TryGetAsync("/cache/tag-138"));
        Assert.Equal((recorded.ReadText(), recorded.Stat.Version + 1), (written.ReadText(), written.Stat.Version));
    }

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
