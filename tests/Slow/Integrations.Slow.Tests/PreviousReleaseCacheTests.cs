using System.Runtime.Loader;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.Caching.Memory;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Coordination.Integrations.Slow.Tests;

/// <summary>Runs the cache of the latest release, which eng/build-release.sh builds, beside the current one.</summary>
public sealed class PreviousReleaseCacheTests
{
    private static readonly ReleasedAssemblies Released = new("Caching");

    public static MatrixTheoryData<string, bool> Changes => new(["key", "tag", "*", "set"], [true, false]);

    [Theory]
    [MemberData(nameof(Changes))]
    public async Task Each_version_sees_the_changes_of_the_other(string by, bool releasedStarts)
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync();
        var shared = new SecondLevel();
        await using ServiceProvider first = Start(releasedStarts ? Released.Context : AssemblyLoadContext.Default, server, shared);
        await using ServiceProvider second = Start(releasedStarts ? AssemblyLoadContext.Default : Released.Context, server, shared);
        (HybridCache writer, HybridCache reader) = (first.GetRequiredService<HybridCache>(), second.GetRequiredService<HybridCache>());
        Assert.NotEqual(writer.GetType(), reader.GetType());

        for (int round = 0; round < 4; round++)
        {
            await Eventually.HoldsAsync(async () => await ReadAsync(reader) == await ReadAsync(reader), static () => "the cache is bypassed.");
            Guid old = await ReadAsync(reader);

            await (by switch
            {
                "key" => writer.RemoveAsync("a"),
                "set" => writer.SetAsync("a", Guid.NewGuid()),
                _ => writer.RemoveByTagAsync(by),
            });

            await Eventually.HoldsAsync(async () => await ReadAsync(reader) != old, static () => "the reader still has the old value.");
            (writer, reader) = (reader, writer);
        }
    }

    private static ValueTask<Guid> ReadAsync(HybridCache cache) =>
        cache.GetOrCreateAsync("a", static _ => ValueTask.FromResult(Guid.NewGuid()), tags: ["tag"]);

    private static ServiceProvider Start(AssemblyLoadContext context, EmbeddedServer server, IDistributedCache shared)
    {
        IServiceCollection services = new ServiceCollection().AddSingleton(shared);
        object? builder = Own(typeof(CoordinationServiceCollectionExtensions))
            .GetMethod("AddCoordination", [typeof(IServiceCollection), typeof(string)])!
            .Invoke(null, [services, server.ConnectionString]);
        Own(typeof(CoordinationCacheExtensions)).GetMethod("AddCacheInvalidation")!.Invoke(null, [builder, "/cache", null]);
        return services.BuildServiceProvider();

        Type Own(Type current) => context.LoadFromAssemblyName(new(current.Assembly.GetName().Name!)).GetType(current.FullName!)!;
    }

    /// <summary>HybridCache ignores a second level whose type is exactly MemoryDistributedCache.</summary>
    private sealed class SecondLevel() : MemoryDistributedCache(Options.Create(new MemoryDistributedCacheOptions()));
}
