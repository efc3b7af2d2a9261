using System.Net;
using System.Threading.Channels;
using Coordination.Protocol;
using Coordination.Server.Consensus.Election;
using Coordination.Server.Network.Ensemble;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Network.Ensemble;

/// <summary>Runs an election over real sockets, with its state machine, transport and loop.</summary>
internal sealed class ElectingServer : IElectionEvents, IAsyncDisposable
{
    private readonly Channel<Action> _inputs = Channel.CreateUnbounded<Action>(new() { SingleReader = true });
    private readonly CancellationTokenSource _stopping = new();
    private readonly ElectionTransport _transport;
    private readonly long _id;
    private LeaderElection? _election;
    private Task _loop = Task.CompletedTask;
    private TaskCompletionSource<ElectionOutcome> _outcome = NewOutcome();

    /// <summary>Only the loop thread uses this field, so a late result of one election cannot complete the task of the next.</summary>
    private TaskCompletionSource<ElectionOutcome>? _running;

    public ElectingServer(long id, ElectionTransportOptions? options = null)
    {
        _id = id;
        _transport = new ElectionTransport(options ?? new ElectionTransportOptions { MyId = id }, this, Time);
    }

    /// <summary>The clock for connect and handshake timeouts.</summary>
    public FakeTimeProvider Time { get; } = new();

    public int Port { get; private set; }

    /// <summary>How long the election waits for a better vote, in milliseconds.</summary>
    public int FinalWait { get; init; } = 200;

    public List<string> Warnings { get; } = [];

    /// <summary>The connection on which the last notification arrived.</summary>
    public ElectionConnection? LastSender { get; private set; }

    public LeaderElection Election => _election!;

    public Task<ElectionOutcome> Outcome => _outcome.Task;

    public Task ListenAsync(int port = 0) => ListenAsync(new IPEndPoint(IPAddress.Loopback, port));

    public async Task ListenAsync(IPEndPoint endpoint) => Port = (await _transport.StartAsync(endpoint, CancellationToken.None)).Port;

    /// <summary>Begins an election. The first call also starts the loop.</summary>
    public void Begin(QuorumConfiguration configuration, Zxid last = default, int epoch = 0)
    {
        _transport.SetConfiguration(configuration);
        if (_election is null)
        {
            _election = new LeaderElection(new ElectionOptions { MyId = _id, FinalWait = FinalWait }, new Electorate(configuration));
            _loop = Task.Run(RunAsync);
        }

        TaskCompletionSource<ElectionOutcome> outcome = _outcome = NewOutcome();
        _inputs.Writer.TryWrite(() =>
        {
            _running = outcome;
            _election.Begin(
                new Candidacy(new Electorate(configuration), configuration.Find(_id) is { IsParticipant: false }, last, epoch), Environment.TickCount64);
        });
    }

    public void Establish(long epoch) => _inputs.Writer.TryWrite(() => _election!.Establish(epoch));

    public void Arrived() => _inputs.Writer.TryWrite(TakeArrivals);

    public void OpenFailed(long server, string reason) => RecordWarning($"{server}: {reason}");

    public void Refused(EndPoint? remote, string reason) => RecordWarning($"refused: {reason}");

    public void Failed(Exception reason) => RecordWarning(reason.ToString());

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _loop.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _transport.DisposeAsync();
        _stopping.Dispose();
    }

    private static TaskCompletionSource<ElectionOutcome> NewOutcome() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private void TakeArrivals()
    {
        while (_transport.TryTake(out ElectionArrival arrival))
        {
            LastSender = arrival.Sender ?? LastSender;
            if (arrival.Notification is { } notification)
                _election!.Receive(arrival.Server, notification, Environment.TickCount64);
            else
                _election!.SetReachable(arrival.Server, arrival.IsReachable, Environment.TickCount64);
        }
    }

    private async Task RunAsync()
    {
        while (true)
        {
            long wait = Math.Min(_election!.NextTickAt - Environment.TickCount64, 60_000);
            using var due = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
            due.CancelAfter(TimeSpan.FromMilliseconds(Math.Max(0, wait)));
            try
            {
                (await _inputs.Reader.ReadAsync(due.Token))();
            }
            catch (OperationCanceledException) when (!_stopping.IsCancellationRequested)
            {
                _election.Tick(Environment.TickCount64);
            }

            foreach (OutgoingNotification message in _election.Outbox)
                _transport.Send(message.To, message.Notification);
            _election.Outbox.Clear();
            if (_election.Outcome is { } outcome)
                _running?.TrySetResult(outcome);
        }
    }

    private void RecordWarning(string what)
    {
        lock (Warnings)
            Warnings.Add(what);
    }
}
