using System.Reactive.Concurrency;
using System.Reactive.Linq;
using System.Reactive.Subjects;
using System.Reactive.Threading.Tasks;
using Coordination.Client;
using Coordination.Recipes;

namespace LiveBoard;

/// <summary>Watches the lock, the election and the service directory through a client of its own, which no crash affects.</summary>
internal sealed class TourObserver : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly HashSet<string> _crashed = new(StringComparer.Ordinal);
    private readonly BehaviorSubject<EnsembleView> _views = new(new EnsembleView([], null, []));
    private readonly Succession _holders;
    private readonly Succession _elected;
    private readonly ILeaderLatch _election;
    private readonly IDisposable _subscription;

    public TourObserver(ICoordinationClient client, Timeline timeline)
    {
        _holders = new Succession(timeline, "lock", "The lock became free", owner => $"{owner.Id} took the lock with token {owner.Token}");
        _elected = new Succession(timeline, "election", "No candidate was left to elect", owner => $"{owner.Id} was elected");
        _election = client.CreateLeaderLatch(BoardLeader.ElectionPath);
        _subscription = Observable.CombineLatest(
            BoardFeed.WhenChanged(client, BoardLock.Path, client.CreateLock(BoardLock.Path).InspectAsync),
            _election.ObserveLeader(),
            client.CreateServiceDirectory().Observe(BoardIdentity.Service),
            (queue, election, service) => new EnsembleView(
                [.. queue.Contenders.Select(contender => new Claim(contender.Identity, $"{contender.FencingToken}"))],
                election.Leader is { } leader ? new Claim(leader.Id) : null,
                [.. service.Instances.Select(instance => instance.Id).Order(StringComparer.Ordinal)]))
            .Subscribe(OnView);
    }

    public EnsembleView View => _views.Value;

    /// <summary>The holder of the lock, or null if there is none or it has crashed.</summary>
    public Claim? RunningHolder
    {
        get
        {
            lock (_gate)
                return View.Queue is [var holder, ..] && !_crashed.Contains(holder.Id) ? holder : null;
        }
    }

    public Task WaitAsync(Func<EnsembleView, bool> condition, CancellationToken cancellationToken) =>
        _views.FirstAsync(condition).ToTask(cancellationToken, Scheduler.Default);

    /// <summary>Records that an instance has crashed, and waits until the servers have expired its session.</summary>
    public async Task WatchCrashAsync(string id, CancellationToken cancellationToken)
    {
        lock (_gate)
        {
            _crashed.Add(id);
            _holders.OnCrash(id);
            _elected.OnCrash(id);
        }

        await WaitAsync(
            view => !view.Registered.Contains(id, StringComparer.Ordinal) && view.Elected?.Id != id && view.Queue.All(claim => claim.Id != id),
            cancellationToken);
        lock (_gate)
            _crashed.Remove(id);
    }

    public async ValueTask DisposeAsync()
    {
        _subscription.Dispose();
        await _election.DisposeAsync();
    }

    private void OnView(EnsembleView view)
    {
        lock (_gate)
        {
            _elected.OnOwner(view.Elected, _crashed);
            _holders.OnOwner(view.Queue is [var holder, ..] ? holder : null, _crashed);
            _views.OnNext(view);
        }
    }
}
