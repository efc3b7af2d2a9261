using System.Net;
using System.Threading.Channels;
using Coordination.Protocol;
using Coordination.Server.Diagnostics;
using Coordination.Server.Threading;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Network.PeerChecks;

/// <summary>
/// Keeps checking that this member could open new connections to each other voter, and that their settings agree. Established connections
/// outlive a change of certificates, addresses or firewalls, so they do not show that the next election would work. The results never
/// influence an election, only a leader's choice of a successor. Thread-safe.
/// </summary>
internal sealed class PeerCheck(long myId, ILogger logger, TimeProvider time) : IElectionObserver, IAsyncDisposable
{
    /// <summary>Starts the word that announces the check. It follows the ensemble identity, where Apache ZooKeeper ignores it.</summary>
    private const string Announcement = " check=";

    private const int ProcessIdLength = 32;

    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    /// <summary>How long a stopping member lets a check finish, because the peer would warn about an abandoned handshake.</summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromMilliseconds(250);

    private static readonly VoterContact NoContact = new();

    private readonly Lock _lock = new();
    private readonly ShutdownScope _scope = new();
    private readonly SortedList<long, Voter> _voters = [];
    private readonly Dictionary<long, VoterContact> _contacts = [];
    private QuorumConfiguration? _members;
    private PeerProbe? _probe;

    /// <summary>A random id that tells this run of the server from any other.</summary>
    public string Process { get; } = Guid.NewGuid().ToString("N");

    /// <summary>Receives a voter's id, its election connection and its memory limit in bytes after each check.</summary>
    public Action<long, PeerStream, long>? MemoryLimitReceived { get; init; }

    /// <summary>Sends a notification to a member that would otherwise get none before an election, such as a new voter.</summary>
    public Action<long>? Introduce { get; init; }

    /// <summary>Receives an unexpected exception, after which a voter's status would be stale.</summary>
    public Action<Exception>? Faulted { get; init; }

    public DuplicateIds Duplicates { get; } = new(logger, time);

    /// <summary>Why other machines cannot reach the addresses that this member listens on, or null.</summary>
    public string? LoopbackProblem { get; private set; }

    public void ReportLoopback(string problem)
    {
        LoopbackProblem = problem;
        PeerCheckLog.LogLoopback(logger, problem);
    }

    public VoterStatus[] Read()
    {
        lock (_lock)
            return [.. _voters.Values.Select(static voter => voter.Health.Status)];
    }

    /// <summary>Starts the checks. Call it before the election port opens.</summary>
    public void Start(PeerProbe probe, QuorumConfiguration members)
    {
        _probe = probe;
        SetMembers(members);
    }

    public void SetMembers(QuorumConfiguration members)
    {
        lock (_lock)
        {
            bool isChange = _members is not null;
            _members = members;

            // A server that is not a member checks no voter, because voters send it no notifications.
            long[] others = members.Find(myId) is null
                ? []
                : [.. members.Members.Where(member => member.IsParticipant && member.Id != myId).Select(static member => member.Id)];
            foreach (long id in _voters.Keys.Except(others).ToArray())
            {
                _voters.Remove(id);
                Update(id, static contact => contact);
            }

            foreach (long id in others)
            {
                Voter voter = new(id, new VoterHealth(id, logger, time));
                if (_voters.TryAdd(id, voter))
                    _scope.Run(() => RunAsync(voter, isNew: isChange));
            }
        }
    }

    /// <inheritdoc/>
    public ElectionNotification Stamp(in ElectionNotification notification) =>
        notification with { Extension = notification.Extension + Announcement + Process };

    /// <inheritdoc/>
    public Task<bool> TryAnswerAsync(PeerStream stream, CancellationToken cancellationToken) => _probe!.TryAnswerAsync(stream, cancellationToken);

    /// <inheritdoc/>
    public void Greeted(long server, IPEndPoint remote)
    {
        if (server == myId)
            Duplicates.OwnIdClaimed(server, AddressOf(remote));
        else
            Update(server, contact => contact with { Greeting = (AddressOf(remote), time.GetTimestamp()) });
    }

    /// <inheritdoc/>
    public void Dialed(long server, string? failure) => Update(server, contact => contact with { WasDialed = true, DialFailure = failure });

    /// <inheritdoc/>
    public void Connected(long server, PeerStream stream) =>
        Update(server, contact => contact with { Connection = stream, HasVoted = false, Process = null });

    /// <inheritdoc/>
    public void Received(long server, PeerStream stream, in ElectionNotification notification)
    {
        lock (_lock)
        {
            if (_contacts.GetValueOrDefault(server) is not { HasVoted: false } contact || contact.Connection != stream)
                return;

            string? process = notification.Extension?.Split(Announcement) is [_, { Length: >= ProcessIdLength } id] ? id[..ProcessIdLength] : null;
            _contacts[server] = new VoterContact { Connection = stream, HasVoted = true, HasEverVoted = true, Process = process };
            if (process is not null && _members?.Find(server) is not null)
                Duplicates.Observe(server, process, AddressOf(stream.Remote));
            _voters.GetValueOrDefault(server)?.Wake.Writer.TryWrite(true);

            // The election answers an observer only while the observer looks for a leader.
            if (notification.State != PeerState.Looking && IsObserver(server))
                Introduce?.Invoke(server);
        }
    }

    /// <inheritdoc/>
    public void Closed(long server, PeerStream stream) => Update(server, contact =>
        contact.Connection == stream ? contact with { Connection = null, HasVoted = false, Process = null, Greeting = null } : contact);

    /// <summary>Starts no more checks, and ignores the result of those in flight.</summary>
    public void Stop() => _scope.Stop();

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        Stop();
        await _scope.Drained.WaitAsync(StopTimeout, TimeProvider.System).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _scope.Abort();
        await _scope.Drained.WaitAsync(CancellationToken.None);
        _scope.Dispose();
    }

    private static IPAddress AddressOf(IPEndPoint remote) => remote.Address.IsIPv4MappedToIPv6 ? remote.Address.MapToIPv4() : remote.Address;

    private bool IsObserver(long server)
    {
        lock (_lock)
            return _members?.Find(server) is { IsParticipant: false };
    }

    /// <summary>Changes a contact. One of a non-voter, which may be about to join, is kept only while it is connected.</summary>
    private void Update(long server, Func<VoterContact, VoterContact> change)
    {
        lock (_lock)
        {
            VoterContact contact = change(_contacts.GetValueOrDefault(server, NoContact));
            if (contact.Connection is not null || _voters.ContainsKey(server))
                _contacts[server] = contact;
            else
                _contacts.Remove(server);
        }
    }

    /// <summary>Returns the voter's current address and contact, or null if it is no longer to be checked.</summary>
    private (QuorumMember Member, VoterContact Contact)? Find(Voter voter)
    {
        lock (_lock)
        {
            return _voters.GetValueOrDefault(voter.Id) == voter && !_scope.Stopping.IsCancellationRequested
                ? (_members!.Find(voter.Id)!, _contacts.GetValueOrDefault(voter.Id, NoContact))
                : null;
        }
    }

    private async Task RunAsync(Voter voter, bool isNew)
    {
        try
        {
            if (isNew)
                Introduce?.Invoke(voter.Id);
            await WatchAsync(voter);
        }
        catch (Exception e) when (!_scope.Stopping.IsCancellationRequested)
        {
            Faulted?.Invoke(e);
        }
    }

    private async Task WatchAsync(Voter voter)
    {
        (PeerStream? Connection, long At) verified = default;
        while (Find(voter) is var (member, contact))
        {
            if (contact.SupportsCheck)
            {
                bool isDue = contact.Connection != verified.Connection || time.GetElapsedTime(verified.At) >= ProbeInterval;
                if (isDue && await ProbeAsync(member, contact, voter.Health))
                    verified = (contact.Connection, time.GetTimestamp());
            }
            else if (contact.HasVoted)
            {
                voter.Health.Unverified("It runs Apache ZooKeeper, which cannot be checked.");
            }
            else if (contact.Connection is not null && IsObserver(myId))
            {
                voter.Health.Unverified("It has not responded to this observer, which is normal for Apache ZooKeeper.");
            }
            else if (contact.ExplainSilence(myId, time) is { } cause)
            {
                voter.Health.Failed(cause, contact.WasSeen);
            }

            using TimeLimit pause = new(RetryInterval, time, _scope.Stopping);
            Task woken = voter.Wake.Reader.ReadAsync(pause.Token).AsTask();
            await woken.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<bool> ProbeAsync(QuorumMember member, VoterContact contact, VoterHealth health)
    {
        try
        {
            SharedSettings settings = await _probe!.CheckElectionPortAsync(member, _scope.Aborting);
            _scope.Stopping.ThrowIfCancellationRequested();

            // An outdated address can lead the check to another server than the one that votes.
            bool isVoter = settings.Process == contact.Process;
            if (isVoter && settings.MemoryLimit is { } limit)
                MemoryLimitReceived?.Invoke(member.Id, contact.Connection!, limit);
            health.Compared(_probe.Own.Compare(settings));
            await _probe.CheckQuorumPortAsync(member, _scope.Aborting);
            health.Verified();
            return true;
        }
        catch (IOException e) when (!_scope.Stopping.IsCancellationRequested)
        {
            health.Failed(e.Message, wasSeen: true);
            return false;
        }
    }

    private sealed class Voter(long id, VoterHealth health)
    {
        public long Id => id;

        public VoterHealth Health => health;

        /// <summary>Ends the pause between checks when the voter has a new connection.</summary>
        public Channel<bool> Wake { get; } = Channel.CreateBounded<bool>(1);
    }
}
