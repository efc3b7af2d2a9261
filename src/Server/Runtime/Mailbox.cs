namespace Coordination.Server.Runtime;

/// <summary>
/// Queues the event loop's inputs and decides which thread owns (runs) the loop. A thread that posts to an idle mailbox must run the loop
/// or wake a thread that does. The owner takes batches of inputs, and gives up ownership when none is left. The lock also makes one owner's
/// changes to the replica visible to the next.
/// </summary>
internal sealed class Mailbox
{
    private readonly Lock _gate = new();
    private List<LoopInput> _waiting = [];
    private List<LoopInput> _taken = [];
    private volatile bool _hasWaiting;
    private volatile bool _isOwned;
    private int _takes;

    /// <summary>A number that changes with every iteration, or null while the loop is idle. Reading it never blocks.</summary>
    public int? Iteration => _isOwned ? Volatile.Read(ref _takes) : null;

    /// <summary>Whether inputs are waiting. It is only a hint, which the loop checks before it starts slow work.</summary>
    public bool HasWaiting => _hasWaiting;

    /// <summary>Adds an input. Returns true if the mailbox was idle: the caller now owns the loop and must make it run.</summary>
    public bool Post(in LoopInput input)
    {
        lock (_gate)
        {
            _waiting.Add(input);
            _hasWaiting = true;
            if (_isOwned)
                return false;

            _isOwned = true;
            return true;
        }
    }

    /// <summary>Returns all waiting inputs in order. If there are none, it returns null and releases ownership.</summary>
    public List<LoopInput>? TakeOrRelease()
    {
        lock (_gate)
        {
            _takes = unchecked(_takes + 1);
            _taken.Clear();
            if (_waiting.Count == 0)
            {
                _isOwned = false;
                return null;
            }

            (_waiting, _taken) = (_taken, _waiting);
            _hasWaiting = false;
            return _taken;
        }
    }
}
