using Medallion.Threading;

namespace Coordination.Integrations.Tests.Locks;

public enum PrimitiveKind
{
    Lock,
    ReadLock,
    WriteLock,
    Semaphore,
}

/// <summary>Adapts the four acquire methods, which have different names on each of DistributedLock's primitives.</summary>
public sealed record Primitive(
    string Name,
    Func<TimeSpan, CancellationToken, IDistributedSynchronizationHandle?> TryAcquire,
    Func<TimeSpan?, CancellationToken, IDistributedSynchronizationHandle> Acquire,
    Func<TimeSpan, CancellationToken, ValueTask<IDistributedSynchronizationHandle?>> TryAcquireAsync,
    Func<TimeSpan?, CancellationToken, ValueTask<IDistributedSynchronizationHandle>> AcquireAsync)
{
    public static Primitive Of(object provider, PrimitiveKind kind, string name)
    {
        switch (kind)
        {
            case PrimitiveKind.Lock:
                IDistributedLock mutex = ((IDistributedLockProvider)provider).CreateLock(name);
                return new(mutex.Name, mutex.TryAcquire, mutex.Acquire, mutex.TryAcquireAsync, mutex.AcquireAsync);
            case PrimitiveKind.Semaphore:
                IDistributedSemaphore seat = ((IDistributedSemaphoreProvider)provider).CreateSemaphore(name, 1);
                return new(seat.Name, seat.TryAcquire, seat.Acquire, seat.TryAcquireAsync, seat.AcquireAsync);
            default:
                IDistributedReaderWriterLock rw = ((IDistributedReaderWriterLockProvider)provider).CreateReaderWriterLock(name);
                return kind == PrimitiveKind.ReadLock
                    ? new(rw.Name, rw.TryAcquireReadLock, rw.AcquireReadLock, rw.TryAcquireReadLockAsync, rw.AcquireReadLockAsync)
                    : new(rw.Name, rw.TryAcquireWriteLock, rw.AcquireWriteLock, rw.TryAcquireWriteLockAsync, rw.AcquireWriteLockAsync);
        }
    }

    /// <summary>Returns a primitive that cannot be acquired while a primitive of the given kind and name is held.</summary>
    public static Primitive Excluding(object provider, PrimitiveKind kind, string name) =>
        Of(provider, kind == PrimitiveKind.ReadLock ? PrimitiveKind.WriteLock : kind, name);
}
