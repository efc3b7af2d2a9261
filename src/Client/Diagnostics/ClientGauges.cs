using System.Diagnostics.Metrics;

namespace Coordination.Client;

internal sealed class ClientGauges
{
    private readonly KeyValuePair<string, object?>[] _client;
    private readonly (SessionState State, KeyValuePair<string, object?>[] Tags)[] _states;
    private volatile SessionLoop? _loop;

    /// <summary>Creates the gauges. The <paramref name="client"/> tags distinguish this client from others, and can be empty.</summary>
    public ClientGauges(Meter meter, SessionLoop loop, ClientMetrics metrics, KeyValuePair<string, object?>[] client)
    {
        _client = client;
        _loop = loop;
        _states = [.. Enum.GetValues<SessionState>().Select(state => (state, TagsOf(state)))];
        meter.CreateObservableGauge(
            "coordination.client.session.state", StateNow, "{session}", "The session state: 1 for the current state and 0 for all others.");
        meter.CreateObservableGauge(
            "coordination.client.session.remaining", TimeLeft, "s", "Time until the session is presumed lost if no server responds.");
        meter.CreateObservableGauge(
            "coordination.client.watches", () => Now(static loop => loop.Watches.Count), "{watch}", "Number of active watches.");
        meter.CreateObservableGauge(
            "coordination.client.deletes.pending", () => Now(_ => metrics.PendingDeletes), "{delete}",
            "Number of pending guaranteed deletes.");
    }

    /// <summary>Stops reporting and drops the reference to the client, because a gauge cannot be removed from its meter.</summary>
    public void Stop() => _loop = null;

    private IEnumerable<Measurement<int>> StateNow()
    {
        if (_loop is not { } loop)
            return [];

        SessionState now = loop.Publisher.State;
        return _states.Select(state => new Measurement<int>(state.State == now ? 1 : 0, state.Tags));
    }

    private IEnumerable<Measurement<double>> TimeLeft() =>
        _loop?.Publisher.TimeLeft is { } left ? [new(left.TotalSeconds, _client)] : [];

    private IEnumerable<Measurement<int>> Now(Func<SessionLoop, int> read) => _loop is { } loop ? [new(read(loop), _client)] : [];

    private KeyValuePair<string, object?>[] TagsOf(SessionState state) => [.. _client, new("coordination.state", NameOf(state))];

    private static string NameOf(SessionState state) => state switch
    {
        SessionState.Connecting => "connecting",
        SessionState.Connected => "connected",
        SessionState.ConnectedReadOnly => "connected_read_only",
        SessionState.Suspended => "suspended",
        SessionState.Lost => "lost",
        _ => "closed",
    };
}
