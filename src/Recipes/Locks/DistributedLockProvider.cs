using Coordination.Protocol;

namespace Coordination.Recipes;

internal sealed class DistributedLockProvider(RecipeContext context, LockOptions options) : IDistributedLockProvider
{
    private readonly ZnodePath _basePath = options.BasePath;

    public IDistributedLock CreateLock(string name) => NewLock(name);

    public IDistributedLock CreateLockAt(ZnodePath path) => NewLockAt(path);

    public IDistributedReaderWriterLock CreateReaderWriterLock(string name) =>
        new DistributedReaderWriterLock(context, name, context.Names.ToPath(_basePath, name), options);

    public IDistributedReaderWriterLock CreateReaderWriterLockAt(ZnodePath path) =>
        new DistributedReaderWriterLock(context, path.Value, path, options);

    public IDistributedSemaphore CreateSemaphore(string name, int maxCount) =>
        new DistributedSemaphore(context, name, context.Names.ToPath(_basePath, name), maxCount, options);

    public IDistributedSemaphore CreateSemaphoreAt(ZnodePath path, int maxCount) =>
        new DistributedSemaphore(context, path.Value, path, maxCount, options);

    public IDistributedCompositeLock CreateCompositeLock(params IReadOnlyList<string> names)
    {
        ArgumentNullException.ThrowIfNull(names);
        return new DistributedCompositeLock(context, [.. names.Select(NewLock)]);
    }

    public IDistributedCompositeLock CreateCompositeLockAt(params IReadOnlyList<ZnodePath> paths)
    {
        ArgumentNullException.ThrowIfNull(paths);
        return new DistributedCompositeLock(context, [.. paths.Select(NewLockAt)]);
    }

    private DistributedLock NewLock(string name) => new(context, name, context.Names.ToPath(_basePath, name), options);

    private DistributedLock NewLockAt(ZnodePath path) => new(context, path.Value, path, options);
}
