using System.Text;
using Coordination.Protocol;

namespace Coordination.Server.Runtime.Clients;

/// <summary>
/// Schedules the responses to four-letter commands. Each event loop iteration writes one part (a slice) of one response, so that client
/// requests are served in between. A client that stops reading gets no further slices. These connections never send a handshake, so the
/// handshake timeout also limits how long a response may take.
/// </summary>
internal sealed class FourLetterResponder(IFourLetterCommands commands, Action<LoopInput> post, Action collectStatistics)
{
    /// <summary>Characters per slice. Writing them takes a fraction of a millisecond.</summary>
    private const int SliceLength = 32 << 10;

    /// <summary>With more responses than this in flight, they share one copy of data such as the list of connections.</summary>
    private const int ManyResponses = 8;

    private const long ShareMilliseconds = 1000;

    private readonly Queue<ConnectedClient> _ready = new();
    private readonly Dictionary<string, (object List, long Until)> _lists = new(StringComparer.Ordinal);

    /// <summary>Connections waiting for the next collection of disk and process statistics.</summary>
    private readonly HashSet<ConnectedClient> _awaitingNext = [];

    /// <summary>Connections waiting for the statistics that are being collected now. Empty if no collection is running.</summary>
    private ConnectedClient[] _awaitingCurrent = [];
    private int _responsesInFlight;
    private bool _isScheduled;

    /// <summary>Begins to answer a command that has arrived completely.</summary>
    /// <returns>Whether the caller should send the first slice now.</returns>
    public bool Begin(ConnectedClient client, int word, long argument, ClientTraffic traffic)
    {
        if (commands.NeedsStatistics(word))
        {
            client.PendingCommand = word;
            _awaitingNext.Add(client);
            if (_awaitingCurrent.Length == 0)
                StartCollection();
            return false;
        }

        Start(client, commands.Response(word, argument, client, traffic, statistics: null));
        if (_ready.Count == 0)
            return true;

        Enqueue(client);
        return false;
    }

    public void StatisticsCollected(object statistics, ClientTraffic traffic)
    {
        foreach (ConnectedClient client in _awaitingCurrent)
        {
            int word = client.PendingCommand;
            client.PendingCommand = 0;
            if (client.IsClosed || client.IsClosing)
                continue;

            Start(client, ExecuteLazily(client, word));
            Enqueue(client);
        }

        StartCollection();

        // Thousands of clients can wait for the same statistics, so build each response only when its first slice is due.
        IEnumerable<string> ExecuteLazily(ConnectedClient client, int word)
        {
            foreach (string piece in commands.Response(word, argument: 0, client, traffic, statistics))
                yield return piece;
        }
    }

    /// <summary>Queues the client's next slice, if its socket can take one.</summary>
    public void Enqueue(ConnectedClient client)
    {
        if (client.Response is null || client.Connection.IsSending)
            return;

        _ready.Enqueue(client);
        Schedule();
    }

    /// <summary>The client whose slice is due in this iteration, or null.</summary>
    public ConnectedClient? TakeNext()
    {
        _isScheduled = false;
        _ready.TryDequeue(out ConnectedClient? client);
        Schedule();
        return client is { IsClosed: false, Connection.IsSending: false } ? client : null;
    }

    /// <summary>Appends one slice to the client's output.</summary>
    /// <returns>False if the answer is complete.</returns>
    public bool WriteSlice(ConnectedClient client)
    {
        IEnumerator<string> pieces = client.Response!;
        FrameBuffer output = client.Link.Output;
        for (int written = 0; written < SliceLength;)
        {
            if (!pieces.MoveNext())
            {
                Remove(client);
                return false;
            }

            string piece = pieces.Current;
            output.Advance(Encoding.UTF8.GetBytes(piece, output.GetSpan(Encoding.UTF8.GetMaxByteCount(piece.Length))));
            written += piece.Length;
        }

        return true;
    }

    public void Remove(ConnectedClient client)
    {
        _awaitingNext.Remove(client);
        if (client.Response is null)
            return;

        client.Response = null;
        if (--_responsesInFlight == 0)
            _lists.Clear();
    }

    /// <inheritdoc cref="ClientTraffic.Share"/>
    public T Share<T>(string name, Func<T> create, long now)
        where T : class
    {
        if (_responsesInFlight > ManyResponses && _lists.TryGetValue(name, out (object List, long Until) last) && now < last.Until)
            return (T)last.List;

        T list = create();
        _lists[name] = (list, now + ShareMilliseconds);
        return list;
    }

    private void Start(ConnectedClient client, IEnumerable<string> pieces)
    {
        client.Response = pieces.GetEnumerator();
        _responsesInFlight++;
    }

    /// <summary>
    /// Starts collecting statistics. Only one collection runs at a time, because it can be slow and it occupies a background thread that
    /// snapshots also need.
    /// </summary>
    private void StartCollection()
    {
        _awaitingCurrent = [.. _awaitingNext];
        _awaitingNext.Clear();
        if (_awaitingCurrent.Length > 0)
            collectStatistics();
    }

    private void Schedule()
    {
        if (_isScheduled || _ready.Count == 0)
            return;

        _isScheduled = true;
        post(new LoopInput(LoopInputKind.ContinueResponse));
    }
}
