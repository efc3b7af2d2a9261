using System.Diagnostics.Metrics;

namespace Coordination.Client;

/// <summary>The gauges of one meter.</summary>
internal sealed class ClientGauges
{
    private static readonly SessionState[] States = Enum.GetValues<SessionState>();

    private readonly Lock _gate = new();
    private readonly LinkedList<Source> _clients = [];

    public ClientGauges(Meter meter)
    {
        meter.CreateObservableGauge(
            "coordination.client.session.state", () => Clients().SelectMany(StateOf), "{session}",
            "The session state: 1 for the current state and 0 for all others.");
        meter.CreateObservableGauge(
            "coordination.client.session.remaining", () => Clients().SelectMany(TimeLeftOf), "s",
            "Time until the session is presumed lost if no server responds.");
        meter.CreateObservableGauge(
            "coordination.client.watches", () => Read(static client => client.Loop.Watches.Count), "{watch}", "Number of active watches.");
        meter.CreateObservableGauge(
            "coordination.client.deletes.pending", () => Read(static client => client.Metrics.PendingDeletes), "{delete}",
            "Number of pending guaranteed deletes.");
    }

    /// <summary>Reports a client until the result is disposed. The <paramref name="tags"/> distinguish it from others, and can be empty.</summary>
    public IDisposable Add(SessionLoop loop, ClientMetrics metrics, KeyValuePair<string, object?>[] tags)
    {
        lock (_gate)
            return new Registration(this, _clients.AddLast(new Source(loop, metrics, tags)));
    }

    private void Remove(LinkedListNode<Source> client)
    {
        lock (_gate)
            client.List?.Remove(client);
    }

    private Source[] Clients()
    {
        lock (_gate)
            return [.. _clients];
    }

    private IEnumerable<Measurement<int>> Read(Func<Source, int> read) =>
        Clients().Select(client => new Measurement<int>(read(client), client.Tags));

    private static IEnumerable<Measurement<int>> StateOf(Source client)
    {
        SessionState now = client.Loop.Publisher.State;
        return States.Select(state => new Measurement<int>(state == now ? 1 : 0, TagsOf(client, state)));
    }

    private static IEnumerable<Measurement<double>> TimeLeftOf(Source client) =>
        client.Loop.Publisher.TimeLeft is { } left ? [new(left.TotalSeconds, client.Tags)] : [];

    private static KeyValuePair<string, object?>[] TagsOf(Source client, SessionState state) =>
        [.. client.Tags, new("coordination.state", NameOf(state))];

    private static string NameOf(SessionState state) => state switch
    {
        SessionState.Connecting => "connecting",
        SessionState.Connected => "connected",
        SessionState.ConnectedReadOnly => "connected_read_only",
        SessionState.Suspended => "suspended",
        SessionState.Lost => "lost",
        _ => "closed",
    };

    private sealed record Source(SessionLoop Loop, ClientMetrics Metrics, KeyValuePair<string, object?>[] Tags);

    private sealed class Registration(ClientGauges gauges, LinkedListNode<Source> client) : IDisposable
    {
        public void Dispose() => gauges.Remove(client);
    }
}
