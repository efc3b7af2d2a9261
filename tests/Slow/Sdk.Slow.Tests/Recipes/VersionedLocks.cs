using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.Loader;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Recipes.Tests;

/// <summary>Acquires locks with either the current SDK or the SDK of a release, which eng/build-release.sh builds.</summary>
internal sealed class VersionedLocks : IAsyncDisposable
{
    private static readonly ConcurrentDictionary<string, ReleaseContext> Releases = new(StringComparer.Ordinal);

    private readonly Assembly _recipes;
    private readonly ServiceProvider _services;

    /// <param name="release">The released version, or null for the current SDK.</param>
    public VersionedLocks(string? release, string connectionString, ContenderNaming naming)
    {
        AssemblyLoadContext context = release is null ? AssemblyLoadContext.Default : Releases.GetOrAdd(release, static version => new(version));
        _recipes = context.LoadFromAssemblyName(new("Coordination.Recipes"));
        Assert.Equal(release is not null, _recipes != typeof(IDistributedLock).Assembly);
        var services = new ServiceCollection();
        object builder = context.LoadFromAssemblyName(new("Coordination.Client"))
            .GetType(typeof(CoordinationServiceCollectionExtensions).FullName!)!
            .GetMethod("AddCoordination", [typeof(IServiceCollection), typeof(string)])!
            .Invoke(null, [services, connectionString])!;
        Action<object> configure = options =>
            options.GetType().GetProperty("Naming")!.SetValue(options, Enum.Parse(Own(typeof(ContenderNaming)), naming.ToString()));
        Own(typeof(CoordinationRecipesBuilderExtensions)).GetMethod("AddLocks")!.Invoke(null, [builder, "/locks", configure]);
        _services = services.BuildServiceProvider();
    }

    /// <summary>
    /// Tries to acquire a lock without waiting, and returns null if it is held. <paramref name="kind"/> is <c>Lock</c>, <c>ReadLock</c>,
    /// <c>WriteLock</c> or <c>Semaphore</c> (with one lease).
    /// </summary>
    public async Task<IAsyncDisposable?> TryAcquireAsync(string kind, string name)
    {
        Type provider = Own(typeof(IDistributedLockProvider));
        bool isReaderWriter = kind is "ReadLock" or "WriteLock";
        MethodInfo create = provider.GetMethod(isReaderWriter ? "CreateReaderWriterLock" : $"Create{kind}")!;
        object recipe = create.Invoke(_services.GetRequiredService(provider), kind == "Semaphore" ? [name, 1] : [name])!;
        object pending = create.ReturnType
            .GetMethod($"TryAcquire{(isReaderWriter ? kind : "")}Async", [typeof(TimeSpan), typeof(CancellationToken)])!
            .Invoke(recipe, [TimeSpan.Zero, CancellationToken.None])!;
        var attempt = (Task)pending.GetType().GetMethod("AsTask")!.Invoke(pending, null)!;
        await attempt;
        return (IAsyncDisposable?)attempt.GetType().GetProperty("Result")!.GetValue(attempt);
    }

    /// <summary>Returns the holder of a mutex, as this version's <c>LockContender</c>.</summary>
    public async Task<object> FindHolderAsync(string name)
    {
        Type provider = Own(typeof(IDistributedLockProvider));
        object mutex = provider.GetMethod("CreateLock")!.Invoke(_services.GetRequiredService(provider), [name])!;
        object pending = Own(typeof(IDistributedLock)).GetMethod("InspectAsync")!.Invoke(mutex, [CancellationToken.None])!;
        var inspection = (Task)pending.GetType().GetMethod("AsTask")!.Invoke(pending, null)!;
        await inspection;
        object queue = inspection.GetType().GetProperty("Result")!.GetValue(inspection)!;
        return queue.GetType().GetProperty("Holder")!.GetValue(queue)!;
    }

    public ValueTask DisposeAsync() => _services.DisposeAsync();

    private Type Own(Type current) => _recipes.GetType(current.FullName!, throwOnError: true)!;

    private sealed class ReleaseContext(string version) : AssemblyLoadContext
    {
        private string Folder => RepositoryRoot.Combine("artifacts", "release", version, "Recipes");

        protected override Assembly? Load(AssemblyName assemblyName)
        {
            if (!assemblyName.Name!.StartsWith("Coordination.", StringComparison.Ordinal))
                return null;

            Assert.True(Directory.Exists(Folder), $"{Folder} does not exist. Run eng/build-release.sh {version}.");
            return LoadFromAssemblyPath(Path.Combine(Folder, $"{assemblyName.Name}.dll"));
        }
    }
}
