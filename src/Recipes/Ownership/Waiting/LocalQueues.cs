using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>The <see cref="LocalQueue"/> objects of one client. Each exists only while it has waiters.</summary>
internal sealed class LocalQueues
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(ZnodePath Path, ContenderKind Kind), LocalQueue> _queues = [];

    /// <summary>Adds a caller that is about to create its znode. The caller must eventually call <see cref="LocalWaiter.Leave"/>.</summary>
    public LocalWaiter Enter(ZnodePath path, ContenderKind kind)
    {
        lock (_gate)
        {
            if (!_queues.TryGetValue((path, kind), out LocalQueue? queue))
                _queues.Add((path, kind), queue = new(this, path, kind));
            return new(queue, othersPresent: queue.Users++);
        }
    }

    public void Exit(LocalQueue queue)
    {
        lock (_gate)
        {
            if (--queue.Users == 0)
                _queues.Remove((queue.Path, queue.Kind));
        }
    }
}
