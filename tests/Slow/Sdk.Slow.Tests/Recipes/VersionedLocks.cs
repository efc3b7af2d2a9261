using System.Reflection;
using System.Runtime.Loader;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Recipes.Tests;

/// <summary>Acquires locks with either the current SDK or that of the latest release, which eng/build-release.sh builds.</summary>
internal sealed class VersionedLocks : IAsyncDisposable
{
    private static readonly ReleasedAssemblies Released = new("Recipes");

    private readonly Assembly _recipes;
    private readonly ServiceProvider _services;

    public VersionedLocks(bool isReleased, string connectionString, ContenderNaming naming)
    {
        AssemblyLoadContext context = isReleased ? Released.Context : AssemblyLoadContext.Default;
        _recipes = context.LoadFromAssemblyName(new("Coordination.Recipes"));
        Assert.Equal(isReleased, _recipes != typeof(IDistributedLock).Assembly);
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
}
