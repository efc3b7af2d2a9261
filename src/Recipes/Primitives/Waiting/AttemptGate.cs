using System.Diagnostics.CodeAnalysis;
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
            result = await (round is null ? attempt() : round.RunAsync(attempt, cancellationToken));
            isAnswered = true;
            return result;
        }
        finally
        {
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
    [SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "No wait handle is created.")]
    private sealed class Round
    {
        private readonly SemaphoreSlim _turns = new(0);
        private int _vacancies;
        private int _hasFailed;

        public int Callers { get; set; }

        public void Admit(int vacancies)
        {
            _vacancies = vacancies;
            _turns.Release(vacancies > 0 ? Math.Min(vacancies, Callers) : Callers);
        }

        /// <summary>Runs the caller's attempt, or returns null once other callers have had an answer for every vacancy.</summary>
        public async Task<T?> RunAsync<T>(Func<Task<T?>> attempt, CancellationToken cancellationToken)
            where T : class
        {
            await _turns.WaitAsync(cancellationToken);
            if (Volatile.Read(ref _vacancies) <= 0)
                return null;

            try
            {
                T? result = await attempt();
                if (Interlocked.Decrement(ref _vacancies) == 0)
                    _turns.Release(Callers);
                return result;
            }
            catch (Exception e)
            {
                // A canceled caller passes its turn on. Any other failure probably awaits every caller, so they all try at once.
                bool isFirstFailure = e is not OperationCanceledException && Interlocked.Exchange(ref _hasFailed, 1) == 0;
                _turns.Release(isFirstFailure ? Callers : 1);
                throw;
            }
        }
    }
}
