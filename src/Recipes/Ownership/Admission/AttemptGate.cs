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
internal sealed class AttemptGate(ContenderQueue queue, AttemptGate.Key key, Dictionary<AttemptGate.Key, AttemptGate> all)
{
    private Round? _next;
    private bool _isCounting;
    private int _users;
    private long _failures;

    /// <summary>Adds a caller, and returns the round that it must wait for if there is a crowd. Call it under the dictionary's lock.</summary>
    public Round? Enter(int waiters)
    {
        if (!RushPlan.IsCrowd(waiters, surplus: ++_users - (key.Capacity / key.Count), _failures))
            return null;

        // A caller never joins a count that is in flight, because that could miss a release that preceded the call.
        _next ??= new();
        _next.Callers++;
        if (!_isCounting)
            ThreadPool.UnsafeQueueUserWorkItem(static own => _ = own.CountAsync(), this, preferLocal: false);
        _isCounting = true;
        return _next;
    }

    public void Exit(bool hasFailed)
    {
        lock (all)
        {
            if (hasFailed)
                _failures++;
            if (--_users == 0)
                all.Remove(key);
        }
    }

    private async Task CountAsync()
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        while (TakeRound() is { } round)
        {
            int admitted = int.MaxValue;
            try
            {
                admitted = await queue.Observer.CountVacanciesAsync() / key.Count;
            }
            catch (Exception)
            {
                // Admit every caller, so that its own requests report or retry the failure.
            }

            lock (all)
            {
                if (admitted > round.Callers)
                    _failures = 0;
            }

            round.Admit(admitted);
        }
    }

    private Round? TakeRound()
    {
        lock (all)
        {
            Round? round = _next;
            (_next, _isCounting) = (null, round is not null);
            return round;
        }
    }

    internal readonly record struct Key(ZnodePath Path, ContenderKind Kind, int Capacity, int Count);

    /// <summary>The callers that share one count.</summary>
    [SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "No wait handle is created.")]
    internal sealed class Round
    {
        private readonly SemaphoreSlim _turns = new(0);
        private int _vacancies;
        private bool _hasFailed;

        public int Callers { get; set; }

        public void Admit(int vacancies)
        {
            _vacancies = vacancies;
            _turns.Release(vacancies > 0 ? Math.Min(vacancies, Callers) : Callers);
        }

        /// <summary>Waits for the caller's turn, or returns false once other callers have had an answer for every vacancy.</summary>
        public async ValueTask<bool> TakeTurnAsync(CancellationToken cancellationToken)
        {
            await _turns.WaitAsync(cancellationToken);
            return Volatile.Read(ref _vacancies) > 0;
        }

        public void EndTurn(bool isAnswered, bool isCanceled)
        {
            if (isAnswered)
            {
                if (Interlocked.Decrement(ref _vacancies) == 0)
                    _turns.Release(Callers);
                return;
            }

            // A canceled caller passes its turn on. Any other failure probably awaits every caller, so they all try at once.
            bool isFirstFailure = !isCanceled && !Interlocked.Exchange(ref _hasFailed, true);
            _turns.Release(isFirstFailure ? Callers : 1);
        }
    }
}
