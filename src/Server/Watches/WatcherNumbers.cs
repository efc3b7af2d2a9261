namespace Coordination.Server.Watches;

/// <summary>Assigns reusable numbers to watchers, so that a watch entry refers to its connection in four bytes.</summary>
internal sealed class WatcherNumbers
{
    private readonly List<Watcher?> _watchers = [null];
    private readonly Stack<int> _free = new();

    /// <summary>The highest number that fits in a watch entry.</summary>
    private const int Max = (1 << 28) - 1;

    public Watcher this[int number] => _watchers[number]!;

    public void Enter(Watcher watcher)
    {
        if (watcher.Number != 0)
            return;

        if (_free.TryPop(out int number))
        {
            _watchers[number] = watcher;
        }
        else
        {
            number = _watchers.Count;
            if (number > Max)
                throw new InvalidOperationException("Too many connections have watches.");
            _watchers.Add(watcher);
        }

        watcher.Number = number;
    }

    /// <summary>Releases a watcher's number. No watch entry may still refer to it.</summary>
    public void Leave(Watcher watcher)
    {
        if (watcher.Number == 0)
            return;

        _watchers[watcher.Number] = null;
        _free.Push(watcher.Number);
        watcher.Number = 0;
    }
}
