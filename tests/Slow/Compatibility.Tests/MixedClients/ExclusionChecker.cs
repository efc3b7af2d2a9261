using Coordination.Proof.Worker.Contenders;

namespace Coordination.Compatibility.Tests.MixedClients;

/// <summary>
/// Checks mutual exclusion across all processes. A lock holder reports entering its critical section and waits for the acknowledgement
/// before it continues, so no overlap can be missed.
/// </summary>
internal sealed class ExclusionChecker(int leases) : IExclusionChecker
{
    private const string Gate = "gate";

    private readonly Lock _gate = new();
    private readonly Dictionary<ContenderId, Presence> _inside = [];
    private readonly Dictionary<ContenderId, int> _visits = [];
    private readonly Dictionary<string, (int Begun, int Done)> _work = [];
    private readonly HashSet<string> _dead = new(StringComparer.Ordinal);
    private readonly List<string> _faults = [];
    private TaskCompletionSource _news = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private (string Process, bool Holding, Action OnEntering)? _entryTrigger;
    private int _closings;
    private int _closed;

    public IReadOnlyList<string> Faults
    {
        get
        {
            lock (_gate)
                return [.. _faults];
        }
    }

    /// <summary>Returns how many operations were started in the named critical section, and how many are known to have completed.</summary>
    public (int Begun, int Done) WorkIn(string section)
    {
        lock (_gate)
            return _work.GetValueOrDefault(section);
    }

    /// <summary>Records that the barrier is closed. A contender that arrives from now on must not pass until the barrier opens.</summary>
    public void CloseGate()
    {
        lock (_gate)
            _closed = ++_closings;
    }

    /// <summary>Records that the barrier is about to open.</summary>
    public void OpenGate()
    {
        lock (_gate)
            _closed = 0;
    }

    /// <summary>Registers a contender, so that the checker reports starvation if the contender never enters its critical section.</summary>
    public void Join(ContenderId contender)
    {
        lock (_gate)
            _visits[contender] = 0;
    }

    /// <summary>Unregisters a contender, even if it is in its critical section.</summary>
    public void Forget(ContenderId contender)
    {
        lock (_gate)
        {
            _visits.Remove(contender);
            _inside.Remove(contender);
            Announce();
        }
    }

    /// <summary>Records that a process was killed. Its contenders are removed, and its late reports are ignored.</summary>
    public void MarkKilled(string process)
    {
        lock (_gate)
        {
            _dead.Add(process);
            foreach (ContenderId contender in _visits.Keys.Where(contender => contender.Process == process).ToArray())
                Forget(contender);
        }
    }

    /// <summary>
    /// Records that a contender has entered its critical section. <paramref name="claimsOwnership"/> returns false once the contender knows that
    /// it has lost the lock.
    /// </summary>
    public void Enter(ContenderId contender, bool exclusive, Func<bool> claimsOwnership)
    {
        Action? entryTrigger = null;
        lock (_gate)
        {
            if (_dead.Contains(contender.Process))
                return;
            KeyValuePair<ContenderId, Presence>[] others = [.. _inside.Where(pair => pair.Key.Section == contender.Section && pair.Value.ClaimsOwnership())];
            bool full = contender.Section == "semaphore"
                ? others.Length >= leases
                : others.Length > 0 && (exclusive || Array.Exists(others, static other => other.Value.Exclusive));
            if (full)
                _faults.Add($"{contender} entered a critical section held by {string.Join(", ", others.Select(static other => other.Key))}");
            _inside[contender] = new(exclusive, claimsOwnership, _closed);
            _work[contender.Section] = _work.GetValueOrDefault(contender.Section) is var work ? (work.Begun + 1, work.Done) : default;
            _visits[contender] = _visits.GetValueOrDefault(contender) + 1;
            if (_entryTrigger is { } set && set.Process == contender.Process && (exclusive || !set.Holding))
                (entryTrigger, _entryTrigger) = (set.OnEntering, null);
            Announce();
        }

        entryTrigger?.Invoke();
    }

    public void Downgrade(ContenderId contender)
    {
        lock (_gate)
            _inside[contender] = _inside[contender] with { Exclusive = false };
    }

    /// <summary>Records that a contender is about to release its lock.</summary>
    public void Leave(ContenderId contender)
    {
        lock (_gate)
        {
            if (!_inside.Remove(contender, out Presence? presence))
                return;
            _work[contender.Section] = _work[contender.Section] is var work ? (work.Begun, work.Done + 1) : default;
            if (contender.Section == Gate && presence.Closing != 0 && presence.Closing == _closed)
                _faults.Add($"{contender} passed the closed barrier");
        }
    }

    Task IExclusionChecker.JoinAsync(ContenderId contender) => At(() => Join(contender));

    Task IExclusionChecker.EnterAsync(ContenderId contender, bool exclusive, Func<bool> claimsOwnership) => At(() => Enter(contender, exclusive, claimsOwnership));

    Task IExclusionChecker.DowngradeAsync(ContenderId contender) => At(() => Downgrade(contender));

    Task IExclusionChecker.LeaveAsync(ContenderId contender) => At(() => Leave(contender));

    /// <summary>
    /// Runs an action when a process next enters a critical section, before the process receives the acknowledgement. If
    /// <paramref name="holding"/> is true, only an exclusive section triggers the action.
    /// </summary>
    public void OnNextEntry(string process, bool holding, Action onEntering)
    {
        lock (_gate)
            _entryTrigger = (process, holding, onEntering);
    }

    /// <summary>
    /// Waits until every contender has entered its critical section <paramref name="times"/> more times. A timeout indicates starvation.
    /// </summary>
    public async Task AssertAllEnterAsync(int times, int contenders, TimeSpan timeout)
    {
        lock (_gate)
        {
            foreach (ContenderId contender in _visits.Keys.ToArray())
                _visits[contender] = 0;
        }

        using var deadline = new CancellationTokenSource(timeout);
        while (true)
        {
            Task news;
            lock (_gate)
            {
                if (_faults.Count > 0 || (_visits.Count == contenders && _visits.Values.All(count => count >= times)))
                    return;
                news = _news.Task;
            }

            try
            {
                await news.WaitAsync(deadline.Token);
            }
            catch (OperationCanceledException e)
            {
                throw new TimeoutException($"Not every contender entered {times} times within {timeout}: {Table()}", e);
            }
        }
    }

    private static Task At(Action once)
    {
        once();
        return Task.CompletedTask;
    }

    private string Table()
    {
        lock (_gate)
            return string.Join("; ", _visits.Select(static pair => $"{pair.Key.Process}/{pair.Key.Section}/{pair.Key.Number}: {pair.Value}"));
    }

    private void Announce()
    {
        _news.TrySetResult();
        _news = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    private sealed record Presence(bool Exclusive, Func<bool> ClaimsOwnership, int Closing);
}
