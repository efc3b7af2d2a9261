using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// The first contender in the queue holds the lock. The layout is that of Curator's InterProcessMutex:
/// <c>&lt;path&gt;/_c_&lt;uuid&gt;-lock-&lt;seq&gt;</c>.
/// </summary>
internal sealed class DistributedLock : IDistributedLock
{
    private readonly HoldRequest _request;

    public DistributedLock(RecipeContext context, string name, ZnodePath path, LockOptions options, TimeSpan? outageTimeout = null)
    {
        Name = name;
        MaximumHoldTime = LockOptions.CheckHoldTime(options.MaximumHoldTime);
        QueueRules rules = QueueRules.Mutex(options.Naming);
        ContenderQueue queue = options.ToQueue(context, path, rules, rules.Kinds[0]);
        _request = new(context, queue, RecipeNames.Lock, options.ToIdentity(context), options.Policy)
        {
            OutageTimeout = outageTimeout,
            MaximumHoldTime = MaximumHoldTime,
        };
    }

    public string Name { get; }

    public TimeSpan? MaximumHoldTime { get; }

    public HoldRequest Request => _request;

    public async ValueTask<IDistributedLockHandle?> TryAcquireAsync(
        TimeSpan timeout = default, CancellationToken cancellationToken = default)
    {
        LockTimeout.Check(timeout);
        await LeaveContext.Now();
        return await _request.RunAsync(timeout, position: null, cancellationToken) is { } hold ? new LockHandle(hold, MaximumHoldTime) : null;
    }

    public ValueTask<IDistributedLockHandle> AcquireAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        AcquireOrThrowAsync(timeout, position: null, cancellationToken);

    public ValueTask<IDistributedLockHandle> AcquireAsync(IProgress<int> position, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(position);
        return AcquireOrThrowAsync(timeout, position, cancellationToken);
    }

    public async ValueTask<LockQueue> InspectAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        return new(Name, LockContender.Describe(await _request.Queue.Inspector.InspectAsync(cancellationToken)));
    }

    public async ValueTask<bool> RequestReleaseAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        return await _request.Queue.Inspector.RequestReleaseAsync(cancellationToken);
    }

    private async ValueTask<IDistributedLockHandle> AcquireOrThrowAsync(TimeSpan? timeout, IProgress<int>? position, CancellationToken cancellationToken)
    {
        TimeSpan wait = LockTimeout.Of(timeout);
        await LeaveContext.Now();
        Hold hold = await _request.RunAsync(wait, position, cancellationToken)
            ?? throw LockTimeout.Passed($"the lock {LockTimeout.Describe(Name, _request.Queue.Path)}", wait, Name);
        return new LockHandle(hold, MaximumHoldTime);
    }
}
