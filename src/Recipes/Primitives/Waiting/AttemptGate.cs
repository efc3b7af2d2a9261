using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Limits the znodes that one client's concurrent attempts create at one path. An attempt is an acquisition that cannot wait. The znode of
/// a failed attempt blocks later attempts until it is deleted, so a crowd of them would keep a free lock from all callers. The callers in a
/// crowd therefore share one count of the vacancies, and only as many as can succeed create a znode.
/// </summary>
/// <remarks>The gate never grants anything. It exists only while attempts overlap, so a lone attempt always goes straight through.</remarks>
internal sealed class AttemptGate(ContenderQueue queue, int count, object gate)
{
    // Overlapping attempts are a crowd if this many have failed, or if they outnumber the possible holders by more than this.
    private const int Crowd = 4;

    private Round? _next;
    private bool _isCounting;
    private int _users;
    private long _failures;

    /// <summary>Runs an attempt for <c>count</c> places in the queue, or returns null if other callers have them.</summary>
    public static async Task<T?> RunAsync<T>(
        ICoordinationClient client, ContenderQueue queue, int count, WaitLimit limit, Func<Task<T?>> attempt, CancellationToken cancellationToken)
        where T : class
    {
        Dictionary<Key, AttemptGate> all = ClientState.Of(client).AttemptGates;
        var key = new Key(queue.Path, queue.Kind, queue.Observer.Capacity, count);
        AttemptGate? own;
        Round? round;
        lock (all)
        {
            if (!all.TryGetValue(key, out own))
                all.Add(key, own = new(queue, count, all));
            round = own.Enter(limit.IsInCrowd);
        }

        T? result = null;
        bool isAnswered = false;
        try
        {
            if (round is null || await round.AdmitsAsync(cancellationToken))
                result = await attempt();
            isAnswered = true;
            return result;
        }
        finally
        {
            round?.Exit(isAnswered);
            lock (all)
            {
                if (isAnswered && result is null)
                    own._failures++;
                if (--own._users == 0)
                    all.Remove(key);
            }
        }
    }

    /// <summary>Adds a caller, and returns the round that it must wait for if there is a crowd.</summary>
    private Round? Enter(bool hasWaitedInCrowd)
    {
        int surplus = ++_users - (queue.Observer.Capacity / count);
        if (!hasWaitedInCrowd && surplus <= Crowd && _failures < Crowd)
            return null;

        // A caller never joins a count that is in flight, because that could miss a release that preceded the call.
        _next ??= new();
        _next.Callers++;
        if (!_isCounting)
            ThreadPool.UnsafeQueueUserWorkItem(static own => _ = own.CountAsync(), this, preferLocal: false);
        _isCounting = true;
        return _next;
    }

    private async Task CountAsync()
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        while (TakeRound() is { } round)
        {
            int admitted = int.MaxValue;
            try
            {
                admitted = await queue.Observer.CountVacanciesAsync() / count;
            }
            catch (Exception)
            {
                // Admit every caller, so that its own requests report or retry the failure.
            }

            lock (gate)
            {
                if (admitted > round.Callers)
                    _failures = 0;
            }

            round.Admit(admitted);
        }
    }

    private Round? TakeRound()
    {
        lock (gate)
        {
            Round? round = _next;
            (_next, _isCounting) = (null, round is not null);
            return round;
        }
    }

    internal readonly record struct Key(ZnodePath Path, ContenderKind Kind, int Capacity, int Count);

    /// <summary>The callers that share one count.</summary>
    private sealed class Round
    {
        private readonly TaskCompletionSource<int> _admitted = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly TaskCompletionSource<bool> _answered = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int _asked;

        public int Callers { get; set; }

        public void Admit(int callers) => _admitted.SetResult(callers);

        public async Task<bool> AdmitsAsync(CancellationToken cancellationToken)
        {
            int admitted = await _admitted.Task.WaitAsync(cancellationToken);
            if (Interlocked.Increment(ref _asked) <= admitted)
                return true;

            // If an admitted caller throws, the vacancy remains, so the others must not report that another caller has it.
            return admitted > 0 && !await _answered.Task.WaitAsync(cancellationToken);
        }

        public void Exit(bool isAnswered)
        {
            if (_admitted.Task.IsCompleted)
                _answered.TrySetResult(isAnswered);
        }
    }
}
