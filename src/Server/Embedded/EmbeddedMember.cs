using System.Globalization;
using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Diagnostics;
using Coordination.Server.Hosting;
using Coordination.Server.Network;
using Coordination.Server.Network.Ensemble;
using Coordination.Server.Storage;
using Coordination.Server.Threading;

namespace Coordination.Server;

/// <summary>A server in an <see cref="EmbeddedEnsemble"/>, whether running or stopped.</summary>
public sealed class EmbeddedMember
{
    private readonly EmbeddedEnsembleOptions _options;
    private readonly TimeProvider? _time;
    private readonly string _secretFile;
    private readonly Action<EmbeddedMember> _changed;
    private readonly ReservedPort[] _ports;
    private readonly Lock _gate = new();
    private Task _lastOperation = Task.CompletedTask;
    private volatile ObservedState _observed = ObservedState.Stopped;
    private ServerHost? _host;
    private bool _hasStarted;
    private Task<Exception>? _faulted;
    private ThreadPause? _pause;
    private Task _resumed = Task.CompletedTask;
    private EmbeddedMemberFigures _lastStatus = new(EmbeddedMemberState.Stopped, null, 0, 0, 0);

    internal EmbeddedMember(long id, string directory, string secretFile, EmbeddedEnsembleOptions options, Action<EmbeddedMember> changed)
    {
        Id = id;
        _options = options;
        _time = options.ManualTime;
        _secretFile = secretFile;
        _changed = changed;
        DataDirectory = Path.Combine(directory, id.ToString(CultureInfo.InvariantCulture));
        _ports = [new ReservedPort(options.Port == 0 ? 0 : options.Port + (int)id - 1), new ReservedPort(), new ReservedPort()];
    }

    /// <summary>The member's id.</summary>
    public long Id { get; }

    /// <summary>The connection string for this member only. It does not change when the member restarts.</summary>
    public string ConnectionString => Invariant($"127.0.0.1:{Port}");

    /// <summary>The member's client port.</summary>
    public int Port => _ports[0].Port;

    /// <summary>The member's data directory.</summary>
    public string DataDirectory { get; }

    /// <summary>The state that the member last reported. A partitioned member can still report itself as the leader for a while.</summary>
    public EmbeddedMemberState State => _observed.State;

    /// <summary>The member's current epoch, or 0 while it has no leader.</summary>
    public int Epoch => _observed.Epoch;

    /// <summary>Whether the member is running. A paused member counts as running.</summary>
    public bool IsRunning => State != EmbeddedMemberState.Stopped;

    /// <summary>
    /// A task that completes with the cause when the member's current or most recent run fails or is killed. It does not complete after a
    /// graceful stop.
    /// </summary>
    /// <exception cref="InvalidOperationException">The member was never started.</exception>
    public Task<Exception> Faulted => _faulted ?? throw new InvalidOperationException(Invariant($"Server {Id} was never started."));

    internal LinkGate Gate { get; } = new();

    internal QuorumAddress Address => new("127.0.0.1", _ports[1].Port, _ports[2].Port);

    internal ServerHost? Host => _host;

    /// <summary>Gets the member's current status. For a paused member, this is the last status before the pause.</summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The member's status.</returns>
    public async ValueTask<EmbeddedMemberFigures> GetFiguresAsync(CancellationToken cancellationToken = default)
    {
        if (_observed.State == EmbeddedMemberState.Stopped)
            return new EmbeddedMemberFigures(EmbeddedMemberState.Stopped, null, 0, 0, 0);
        if (_observed.State == EmbeddedMemberState.Paused)
            return _lastStatus with { State = EmbeddedMemberState.Paused };

        // The host is null while the member is starting.
        if (_host is not { } host)
            return new EmbeddedMemberFigures(_observed.State, null, 0, 0, 0);

        try
        {
            return _lastStatus = await host.CallAsync((replica, traffic) =>
            {
                ObservedState now = ObservedState.Of(replica.Status, replica.IsServing);
                return new EmbeddedMemberFigures(now.State, now.Leader, now.Epoch, replica.LastProcessed.Value, traffic.Clients.Count);
            }).WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (InvalidOperationException)
        {
            return new EmbeddedMemberFigures(EmbeddedMemberState.Stopped, null, 0, 0, 0);
        }
    }

    /// <inheritdoc/>
    public override string ToString() => Invariant($"server.{Id} {State}");

    internal Task StartAsync(QuorumConfiguration members, CancellationToken cancellationToken) => DoAsync(async () =>
    {
        if (_observed.State != EmbeddedMemberState.Stopped)
            throw new InvalidOperationException(Invariant($"Server {Id} is already running."));
        ServerHost? former = Interlocked.Exchange(ref _host, null);
        if (former is not null)
            await former.DisposeAsync().ConfigureAwait(false);

        foreach (ReservedPort port in _ports)
            port.AllowListener();
        Observe(ObservedState.Looking);
        try
        {
            ServerHost host = await StartHostAsync(members, cancellationToken).ConfigureAwait(false);
            _host = host;
            _faulted = host.Faulted;
            _ = ObserveFaultAsync(host);
        }
        catch
        {
            Observe(ObservedState.Stopped);
            throw;
        }
    });

    internal Task KillAsync() => DoAsync(async () =>
    {
        if (_host is null)
            return;

        // Request the kill, then end any pause: a paused event loop cannot stop until it resumes.
        Task killed = _host.KillAsync();
        Interlocked.Exchange(ref _pause, null)?.End();
        await killed.ConfigureAwait(false);
        Observe(ObservedState.Stopped);
    });

    internal Task StopAsync(CancellationToken cancellationToken) => DoAsync(async () =>
    {
        if (_host is null)
            return;

        Interlocked.Exchange(ref _pause, null)?.End();
        await _host.StopAsync(cancellationToken).ConfigureAwait(false);
        Observe(ObservedState.Stopped);
    });

    internal Task PauseAsync(CancellationToken cancellationToken) => DoAsync(async () =>
    {
        await GetFiguresAsync(cancellationToken).ConfigureAwait(false);
        if (_host is null || _observed.State is EmbeddedMemberState.Stopped or EmbeddedMemberState.Paused)
            return;

        ThreadPause pause = new();
        TaskCompletionSource paused = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _pause = pause;
        _resumed = _host.CallAsync((_, _) =>
        {
            Observe(_observed with { IsPaused = true });
            Gate.IsPaused = true;
            paused.TrySetResult();
            pause.Wait();
            Gate.IsPaused = false;
            Observe(_observed with { IsPaused = false });
            return true;
        });
        await Task.WhenAny(paused.Task, _resumed).ConfigureAwait(false);
    });

    internal Task ResumeAsync() => DoAsync(async () =>
    {
        if (Interlocked.Exchange(ref _pause, null) is not { } pause)
            return;

        pause.End();
        await _resumed.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    });

    /// <summary>Waits for the inputs already posted to the event loop. Returns immediately if the member is paused.</summary>
    internal async Task SettleAsync()
    {
        if (_observed.State is not (EmbeddedMemberState.Stopped or EmbeddedMemberState.Paused))
            await GetFiguresAsync().ConfigureAwait(false);
    }

    internal async ValueTask EndAsync()
    {
        await KillAsync().ConfigureAwait(false);
        foreach (ReservedPort port in _ports)
            port.Dispose();
    }

    /// <summary>Runs lifecycle operations one at a time, in call order.</summary>
    private Task DoAsync(Func<Task> work)
    {
        lock (_gate)
            return _lastOperation = DoAfterAsync(_lastOperation, work);
    }

    private static async Task DoAfterAsync(Task former, Func<Task> work)
    {
        await former.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        await work().ConfigureAwait(false);
    }

    private async Task<ServerHost> StartHostAsync(QuorumConfiguration members, CancellationToken cancellationToken)
    {
        CoordinationServerOptions options = _options.ToServerOptions(Id, DataDirectory, _secretFile, Port);

        // On the first start, discard any member list saved in the data directory. It has the ports of an earlier ensemble.
        options.Ensemble.DiscardsStoredList = !_hasStarted;
        options.Ensemble.Servers.Clear();
        foreach (QuorumMember member in members.Members)
            options.Ensemble.Servers[member.Id] = EnsembleMemberOptions.Parse($"{member}");
        options.Ensemble.StandaloneEnabled &= members.Members.Count(static member => member.IsParticipant) > 1;
        ServerEnvironment environment = new()
        {
            Loggers = MemberLoggers.For(Id, _options.LoggerFactory),
            Time = _time ?? TimeProvider.System,
            UsesManualTime = _time is not null,
            IsEmbedded = true,
            Gate = Gate,
            StatusChanged = (status, isServing) => Observe(ObservedState.Of(status, isServing)),
        };
        try
        {
            ServerHost host = await ServerHost.StartAsync(options, environment, cancellationToken).ConfigureAwait(false);
            _hasStarted = true;
            return host;
        }
        catch (StorageException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    private async Task ObserveFaultAsync(ServerHost host)
    {
        await host.Faulted.ConfigureAwait(false);

        // Queue the check with the lifecycle operations, so that an old host's failure cannot mark a restarted member as stopped.
        await DoAsync(() =>
        {
            if (ReferenceEquals(host, _host))
                Observe(ObservedState.Stopped);
            return Task.CompletedTask;
        }).ConfigureAwait(false);
    }

    private void Observe(ObservedState observed)
    {
        _observed = observed;
        _changed(this);
    }

    private sealed record ObservedState(PeerState? Role, bool IsServing, long? Leader, int Epoch)
    {
        public static ObservedState Stopped { get; } = new(null, false, null, 0);

        public static ObservedState Looking { get; } = new(PeerState.Looking, false, null, 0);

        public bool IsPaused { get; init; }

        public EmbeddedMemberState State => IsPaused ? EmbeddedMemberState.Paused : Role switch
        {
            null => EmbeddedMemberState.Stopped,
            PeerState.Leading when IsServing => EmbeddedMemberState.Leading,
            PeerState.Following when IsServing => EmbeddedMemberState.Following,
            PeerState.Observing when IsServing => EmbeddedMemberState.Observing,
            _ => EmbeddedMemberState.Looking,
        };

        public static ObservedState Of(in PeerStatus status, bool isServing) =>
            new(status.State, isServing, isServing ? status.Leader : null, isServing ? status.Epoch : 0);
    }
}
