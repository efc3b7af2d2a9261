using System.Reactive.Linq;
using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Watches an election's children and its leader's znode for one subscriber. A tree watch would report concurrent joins and leaves in name
/// order, and so could show a participant that never led.
/// </summary>
internal sealed class LeaderWatch(ICoordinationClient client, ZnodePath path, QueueRules rules)
{
    private readonly ContenderReader _reader = new(client, path, rules);
    private LeaderView? _shown;
    private bool _hasGap;

    public static LeaderView Merge(LeaderView waiting, LeaderView newer) =>
        newer with { Freshness = ObservableReading.Merge(waiting.Freshness, newer.Freshness) };

    /// <summary>Switch delivers its values one at a time, so <see cref="Next"/> needs no lock.</summary>
    public IObservable<LeaderView> Observe() => client.ObserveChildren(path).Select(Follow).Switch().Select(Next)
        .Where(static view => view is not null).Select(static view => view!);

    /// <summary>Emits the leader as a live view. A view with another freshness only marks a change of the connection.</summary>
    private IObservable<LeaderView> Follow(ChildrenView children)
    {
        IObservable<LeaderView> marker = children.Freshness == Freshness.Live
            ? Observable.Empty<LeaderView>()
            : Observable.Return(new LeaderView(null, children.Freshness));
        return children.Freshness == Freshness.Suspended ? marker : marker.Concat(FollowFirst(children.Current?.Names ?? []));
    }

    private IObservable<LeaderView> FollowFirst(IReadOnlyList<string> names)
    {
        if (_reader.Read(names).First is not { } first)
            return Observable.Return(new LeaderView(null, Freshness.Live));

        // The watch of the children reports a deleted leader and a lost connection.
        return client.Observe(path / first)
            .Where(static view => view is { Current: not null, Freshness: not Freshness.Suspended })
            .Select(view => _reader.IsContender(first, view.Current!.Stat)
                ? Observable.Return(ViewOf(view.Current))
                : FollowFirst([.. names.Where(name => name != first)]))
            .Switch();
    }

    private static LeaderView ViewOf(Znode leader) =>
        new(Participant.Of(leader.Path, Encoding.UTF8.GetString(leader.Data.Span), leader.Stat, isLeader: true), Freshness.Live);

    /// <returns>Null to publish nothing.</returns>
    private LeaderView? Next(LeaderView view)
    {
        if (_shown is null)
            return view.Freshness == Freshness.Live ? _shown = view : null;

        if (view.Freshness != Freshness.Live)
        {
            _hasGap = true;
            return view.Freshness == Freshness.Suspended ? _shown with { Freshness = Freshness.Suspended } : null;
        }

        // A handover request from Curator overwrites the ID.
        bool isOverwritten = view.Leader is { Id: "" } && view.Leader.Path == _shown.Leader?.Path;
        Participant? leader = isOverwritten ? _shown.Leader : view.Leader;
        if (leader == _shown.Leader && !_hasGap)
            return null;

        _shown = new(leader, _hasGap ? Freshness.Resynced : Freshness.Live);
        _hasGap = false;
        return _shown;
    }
}
