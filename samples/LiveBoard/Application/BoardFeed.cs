using System.Reactive.Linq;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Microsoft.Extensions.Options;

namespace LiveBoard;

/// <summary>
/// Combines the latest values from the client and the recipes into one observable. The source streams do not end or fail when the
/// connection is lost. They resume with the current state after the client reconnects.
/// </summary>
internal sealed class BoardFeed : IDisposable
{
    private readonly string _self;
    private IDisposable? _connection;

    public BoardFeed(
        BoardIdentity identity,
        ICoordinationClient client,
        BoardLeader leader,
        BoardLock boardLock,
        IServiceDirectory directory,
        IOptionsMonitor<BoardSettings> settings,
        ILogger<BoardFeed> logger)
    {
        _self = identity.Id;
        States = Observable.CombineLatest(
            SessionOf(client),
            LeadershipOf(client, leader),
            LockOf(client, boardLock),
            settings.Observe(logger: logger).Select(current => current.Motto),
            directory.Observe(BoardIdentity.Service).Select(snapshot => snapshot.Instances.Select(Row).ToArray()),
            (session, leadership, held, motto, instances) =>
                new BoardState(_self, $"{client.Session.Server}", session, leadership, held, motto, instances, Servers: []))
            .Replay(1)
            .AutoConnect(onConnect: connection => _connection = connection);
    }

    /// <summary>
    /// The latest state, followed by every change. The feed keeps running after the last page closes. Otherwise, a page that is
    /// reloaded during an outage would receive an old state and no updates.
    /// </summary>
    public IObservable<BoardState> States { get; }

    public void Dispose() => _connection?.Dispose();

    // SafeFor counts down without raising events, so poll it twice a second. The page also uses these updates as a heartbeat.
    private static IObservable<SessionPanel> SessionOf(ICoordinationClient client) => client.SessionChanges
        .CombineLatest(Observable.Interval(TimeSpan.FromMilliseconds(500)).StartWith(0), (change, _) => change)
        .Select(change => new SessionPanel(
            $"0x{change.Session.Id:x}",
            $"{change.State}",
            change.Session.Timeout.TotalMilliseconds,
            change.Session.SafeFor.TotalMilliseconds));

    private IObservable<LeadershipPanel> LeadershipOf(ICoordinationClient client, BoardLeader leader) => Observable.CombineLatest(
        leader.Latch.Changes,
        WhenChanged(client, BoardLeader.ElectionPath, token => leader.Latch.GetParticipantsAsync(token)),
        client.Observe(BoardLeader.CounterPath),
        (change, participants, counter) => new LeadershipPanel(
            change.State == LeadershipState.Leading,
            BoardLeader.ReadCount(counter.Current),
            [.. participants.Select(participant => Entry(participant.Id))]));

    private IObservable<LockPanel> LockOf(ICoordinationClient client, BoardLock boardLock) => Observable.CombineLatest(
        boardLock.States,
        WhenChanged(client, BoardLock.Path, token => boardLock.Lock.InspectAsync(token)),
        (state, queue) => new LockPanel($"{state}", [.. queue.Contenders.Select(contender => Entry(contender.Identity))]));

    /// <summary>Runs a query each time the children of a znode change. A failed query is skipped until the next change.</summary>
    public static IObservable<T> WhenChanged<T>(ICoordinationClient client, ZnodePath path, Func<CancellationToken, ValueTask<T>> query) =>
        client.ObserveChildren(path)
            .Where(view => view.Freshness != Freshness.Suspended)
            .Select(_ => Observable.FromAsync(token => query(token).AsTask()).Catch(Observable.Empty<T>()))
            .Switch();

    private QueueEntry Entry(string id) => new(id, id == _self);

    private InstanceRow Row(ServiceInstance instance) =>
        new(instance.Id, $"{instance.ToUri()}", instance.RegisteredAt, instance.Id == _self);
}
