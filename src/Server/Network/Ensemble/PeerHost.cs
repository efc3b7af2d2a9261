using System.Net;
using System.Net.Sockets;

namespace Coordination.Server.Network.Ensemble;

/// <summary>The addresses to dial for a host.</summary>
/// <param name="Failure">Why there is no address, if <paramref name="Addresses"/> is empty.</param>
/// <param name="Lookup">The latest DNS lookup, which may still be running.</param>
/// <param name="Outdated">Completes when there are better addresses.</param>
internal sealed record HostAddresses(IReadOnlyList<IPAddress> Addresses, string Failure, Task Lookup, Task Outdated);

/// <summary>Whether a connection's peer is the host in the member list, from the weakest evidence to the strongest.</summary>
internal enum HostMatch
{
    /// <summary>The host's name does not resolve now.</summary>
    Unresolved,

    /// <summary>The host has another address. The peer is either another server or behind NAT or a proxy.</summary>
    Elsewhere,

    /// <summary>A fresh lookup, a literal address or a certificate identifies the peer.</summary>
    Confirmed,
}

/// <summary>
/// Remembers the addresses of one host, so that a connection attempt does not wait for DNS. Each attempt also starts a lookup, so that a
/// member is still found after its IP address changes (ZOOKEEPER-4220). Thread-safe.
/// </summary>
internal sealed class PeerHost(string name, Func<string, IPAddress[]> lookUp)
{
    private const int MaxAddresses = 16;

    private static readonly TimeSpan StallTime = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan MatchTimeout = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private readonly bool _isLiteral = IPAddress.IsValid(name);
    private IPAddress[] _addresses = IPAddress.TryParse(name, out IPAddress? literal) ? [literal] : [];
    private TaskCompletionSource _outdated = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _lookup = Task.CompletedTask;
    private string _failure = "it has no address";
    private Task _settled = Task.CompletedTask;
    private IPAddress[] _answer = [];
    private IPAddress? _caller;
    private Outcome _outcome;
    private bool _isDown;

    // The result of the latest lookup.
    private enum Outcome { None, Answered, NoSuchName, Failed }

    /// <summary>The addresses known now, with the last one that worked first.</summary>
    public HostAddresses Known
    {
        get
        {
            lock (_lock)
                return new HostAddresses(_addresses, $"{name}: the name does not resolve ({_failure})", _lookup, _outdated.Task);
        }
    }

    /// <summary>Starts a lookup unless one is running, and returns the addresses known so far.</summary>
    public HostAddresses Refresh()
    {
        lock (_lock)
        {
            // A lookup blocks and cannot be canceled, so it gets its own thread.
            if (!_isLiteral && _lookup.IsCompleted)
            {
                TaskCompletionSource done = new(TaskCreationOptions.RunContinuationsAsynchronously);
                _ = Task.Factory.StartNew(() => LookUp(done), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
                _lookup = done.Task;
                _settled = SettleAsync(_lookup);
            }

            return Known;
        }
    }

    /// <summary>Like <see cref="Refresh"/>, but waits if no address is known, and briefly if the host was down.</summary>
    public async Task<HostAddresses> FindAsync(CancellationToken cancellationToken)
    {
        HostAddresses found = Refresh();
        if (Volatile.Read(ref _isDown))
        {
            await Volatile.Read(ref _settled).WaitAsync(cancellationToken).ConfigureAwait(false);
            found = Known;
        }

        if (found.Addresses.Count > 0)
            return found;

        await Task.WhenAny(found.Lookup, found.Outdated).WaitAsync(cancellationToken).ConfigureAwait(false);
        return Known;
    }

    /// <summary>
    /// Repeats the lookup while a connection attempt is stalled, and cancels the attempt if the host no longer has its address. Completes
    /// when the attempt ends or is canceled.
    /// </summary>
    public async Task CancelIfMovedAsync(IPAddress address, Task attempt, CancellationTokenSource cancellation)
    {
        while (true)
        {
            await attempt.WaitAsync(StallTime, TimeProvider.System, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (attempt.IsCompleted)
                return;
            if (!Refresh().Addresses.Contains(address))
                break;
        }

        await cancellation.CancelAsync().ConfigureAwait(false);
    }

    /// <summary>Compares an address with the answer of a lookup that starts after this call.</summary>
    public async Task<HostMatch> MatchAsync(IPAddress address, CancellationToken cancellationToken)
    {
        try
        {
            await Known.Lookup.WaitAsync(MatchTimeout, TimeProvider.System, cancellationToken).ConfigureAwait(false);
            await Refresh().Lookup.WaitAsync(MatchTimeout, TimeProvider.System, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return HostMatch.Unresolved;
        }

        lock (_lock)
        {
            if (!_isLiteral && _outcome != Outcome.Answered)
                return HostMatch.Unresolved;
            return (_isLiteral ? _addresses : _answer).Any(own => IsSameMachine(own, Unmapped(address))) ? HostMatch.Confirmed : HostMatch.Elsewhere;
        }
    }

    public void Reached(IPAddress address)
    {
        lock (_lock)
            (_addresses, _isDown) = ([.. _addresses.OrderByDescending(address.Equals)], false);
    }

    /// <summary>Records that no address accepted a connection. From now on, another server may get one of them.</summary>
    public void NotReached()
    {
        lock (_lock)
        {
            _isDown = true;
            ApplyOutcome();
        }
    }

    /// <summary>Stops dialing an address at which a foreign server was found, until DNS returns it again.</summary>
    public void Forget(IPAddress address)
    {
        lock (_lock)
        {
            if (!_isLiteral)
                _addresses = [.. _addresses.Except([Unmapped(address)])];
        }
    }

    /// <summary>
    /// Records the source address of a connection that claims to be from this host. It is dialed only while lookups fail or time out,
    /// because it may belong to a NAT gateway or to a member of another ensemble.
    /// </summary>
    public void CalledFrom(IPAddress source)
    {
        IPAddress address = Unmapped(source);
        lock (_lock)
        {
            if (_addresses.Contains(address))
                _isDown = false;

            // A sidecar proxy connects from a loopback address, where this server would reach itself.
            if (!_isLiteral && !IPAddress.IsLoopback(address))
                _caller = address;
            if (_outcome == Outcome.Failed)
                ApplyOutcome();
            Refresh();
        }
    }

    private static IPAddress Unmapped(IPAddress address) => address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;

    // A server that listens on 127.0.0.2 connects from 127.0.0.1.
    private static bool IsSameMachine(IPAddress one, IPAddress other) =>
        one.Equals(other) || (IPAddress.IsLoopback(one) && IPAddress.IsLoopback(other));

    private void LookUp(TaskCompletionSource done)
    {
        IPAddress[] answer = [];
        Exception? error = null;
        try
        {
            answer = [.. lookUp(name).Take(MaxAddresses)];
        }
        catch (Exception e)
        {
            error = e;
        }

        lock (_lock)
        {
            bool isDenied = error is null or SocketException { SocketErrorCode: SocketError.HostNotFound or SocketError.NoData };
            if (answer.Length > 0)
            {
                bool hasMoved = answer.Except(_addresses).Any() || !answer.Contains(_addresses[0]);
                Replace([.. _addresses.Intersect(answer).Union(answer)], hasMoved);
                (_answer, _outcome) = (answer, Outcome.Answered);
            }
            else
            {
                (_failure, _outcome) = (error?.Message ?? _failure, isDenied ? Outcome.NoSuchName : Outcome.Failed);
                ApplyOutcome();
            }

            _caller = null;
            done.SetResult();
        }
    }

    /// <summary>Completes when a lookup has ended or stalled. A slow answer does not cancel an earlier "no such name".</summary>
    private async Task SettleAsync(Task lookup)
    {
        await lookup.WaitAsync(StallTime, TimeProvider.System, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
        {
            if (lookup.IsCompleted || _outcome == Outcome.NoSuchName)
                return;

            _outcome = Outcome.Failed;
            ApplyOutcome();
        }
    }

    private void ApplyOutcome()
    {
        if (_outcome == Outcome.NoSuchName)
        {
            // A member that has stayed reachable keeps its address, so that a lost DNS record does not prevent an election.
            _addresses = _isDown ? [] : [.. _addresses.Intersect(_answer)];
        }
        else if (_outcome == Outcome.Failed && _caller is { } caller)
        {
            Replace([.. _addresses.Take(MaxAddresses).Union([caller])], isBetter: _addresses.Length == 0);
            _caller = null;
        }
    }

    private void Replace(IPAddress[] addresses, bool isBetter)
    {
        _addresses = addresses;
        if (!isBetter)
            return;

        _outdated.SetResult();
        _outdated = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
