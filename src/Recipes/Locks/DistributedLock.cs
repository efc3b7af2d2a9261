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
    private readonly bool _isPart;

    public DistributedLock(RecipeContext context, string name, ZnodePath path, LockOptions options, TimeSpan? outageTimeout = null)
    {
        Name = name;
        _isPart = options.IsPart;
        MaximumHoldTime = LockOptions.CheckHoldTime(options.MaximumHoldTime);
        QueueRules rules = QueueRules.Mutex(options.Naming);
        ContenderQueue queue = options.ToQueue(context, path, rules, rules.Kinds[0]);
        _request = new(context, queue, options.Recipe, options.ToIdentity(context), options.Policy)
        {
            OutageTimeout = outageTimeout,
            MaximumHoldTime = MaximumHoldTime,
        };
    }

    public string Name { get; }

    public TimeSpan? MaximumHoldTime { get; }

    public HoldRequest Request => _request;

    public ValueTask<IDistributedLockHandle?> TryAcquireAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        RunAsync(BeginTicket(), timeout, position: null, isTry: true, cancellationToken);

    public ValueTask<IDistributedLockHandle> AcquireAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        RunAsync(BeginTicket(), timeout, position: null, isTry: false, cancellationToken)!;

    public ValueTask<IDistributedLockHandle> AcquireAsync(IProgress<int> position, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(position);
        return RunAsync(BeginTicket(), timeout, position, isTry: false, cancellationToken)!;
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

    private LockTicket? BeginTicket() => _isPart ? null : LockTicket.Begin();

    /// <summary>Runs the call without <see cref="LockCall.RunAsync"/>, because one more suspended method would slow every free lock.</summary>
    private async ValueTask<IDistributedLockHandle?> RunAsync(
        LockTicket? ticket, TimeSpan? timeout, IProgress<int>? position, bool isTry, CancellationToken cancellationToken)
    {
        using (ticket)
        {
            TimeSpan wait = LockTimeout.Of(timeout);
            await LeaveContext.Now();
            Hold? hold;
            using (LockCall call = _request.BeginCall(ticket, wait, cancellationToken))
            {
                try
                {
                    hold = call.Completed(await _request.AcquireAsync(call, position, call.Limit.Requests));
                }
                catch (Exception e)
                {
                    call.Failed(e);
                    throw;
                }
            }

            if (hold is not null)
                return new LockHandle(hold, MaximumHoldTime);
            return isTry ? null : throw LockTimeout.Passed($"the lock {LockTimeout.Describe(Name, _request.Queue.Path)}", wait, ticket, Name);
        }
    }
}
