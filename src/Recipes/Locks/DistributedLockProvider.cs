using Coordination.Protocol;

namespace Coordination.Recipes;

internal sealed class DistributedLockProvider(RecipeContext context, LockOptions options, TimeSpan? outageTimeout = null) : IDistributedLockProvider
{
    public static readonly TimeSpan RequestOutageTimeout = TimeSpan.FromSeconds(5);

    private readonly ZnodePath _basePath = options.BasePath;

    /// <summary>The same locks for web requests, which must not wait long for a server that is down.</summary>
    public DistributedLockProvider ForRequests => field ??= new(context, options, RequestOutageTimeout);

    public IDistributedLock CreateLock(string name) => NewLock(name, nameof(CreateLockAt));

    public IDistributedLock CreateLockAt(ZnodePath path) => NewLockAt(path);

    public IDistributedReaderWriterLock CreateReaderWriterLock(string name) =>
        new DistributedReaderWriterLock(context, name, context.Names.ToLockPath(_basePath, name, nameof(CreateReaderWriterLockAt)), options);

    public IDistributedReaderWriterLock CreateReaderWriterLockAt(ZnodePath path) =>
        new DistributedReaderWriterLock(context, path.Value, path, options);

    public IDistributedSemaphore CreateSemaphore(string name, int maxCount) =>
        new DistributedSemaphore(context, name, context.Names.ToLockPath(_basePath, name, nameof(CreateSemaphoreAt)), maxCount, options);

    public IDistributedSemaphore CreateSemaphoreAt(ZnodePath path, int maxCount) =>
        new DistributedSemaphore(context, path.Value, path, maxCount, options);

    public IDistributedCompositeLock CreateCompositeLock(params IReadOnlyList<string> names)
    {
        ArgumentNullException.ThrowIfNull(names);
        return new DistributedCompositeLock(context, [.. names.Select(name => NewLock(name, nameof(CreateCompositeLockAt)))]);
    }

    public IDistributedCompositeLock CreateCompositeLockAt(params IReadOnlyList<ZnodePath> paths)
    {
        ArgumentNullException.ThrowIfNull(paths);
        return new DistributedCompositeLock(context, [.. paths.Select(NewLockAt)]);
    }

    public IDistributedLockProvider WithMaximumHoldTime(TimeSpan? maximumHoldTime) =>
        new DistributedLockProvider(context, options.WithMaximumHoldTime(maximumHoldTime), outageTimeout);

    private DistributedLock NewLock(string name, string takesPath) =>
        new(context, name, context.Names.ToLockPath(_basePath, name, takesPath), options, outageTimeout);

    private DistributedLock NewLockAt(ZnodePath path) => new(context, path.Value, path, options);
}
