using System.Net;
using System.Net.Sockets;

namespace Coordination.Server.Network.Ensemble;

/// <summary>The addresses to dial for a host.</summary>
/// <param name="Failure">Why there is no address, if <paramref name="Addresses"/> is empty.</param>
/// <param name="Lookup">The latest DNS lookup, which may still be running.</param>
/// <param name="Outdated">Completes when there are better addresses.</param>
internal sealed record HostAddresses(IReadOnlyList<IPAddress> Addresses, string Failure, Task Lookup, Task Outdated);

/// <summary>
/// Remembers the addresses of one host, so that a connection attempt does not wait for DNS. Each attempt also starts a lookup, so that a
/// member is still found after its IP address changes (ZOOKEEPER-4220). Thread-safe.
/// </summary>
internal sealed class PeerHost(string name, Func<string, IPAddress[]> lookUp)
{
    private const int MaxAddresses = 16;

    private static readonly TimeSpan StallTime = TimeSpan.FromMilliseconds(500);

    private readonly Lock _lock = new();
    private readonly bool _isLiteral = IPAddress.IsValid(name);
    private IPAddress[] _addresses = IPAddress.TryParse(name, out IPAddress? literal) ? [literal] : [];
    private TaskCompletionSource _outdated = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _lookup = Task.CompletedTask;
    private string _failure = "it has no address";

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
                _lookup = Task.Factory.StartNew(LookUp, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            return Known;
        }
    }

    /// <summary>Like <see cref="Refresh"/>, but waits if no address is known.</summary>
    public async Task<HostAddresses> FindAsync(CancellationToken cancellationToken)
    {
        HostAddresses found = Refresh();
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

    public void Reached(IPAddress address)
    {
        lock (_lock)
            _addresses = [.. _addresses.OrderByDescending(address.Equals)];
    }

    /// <summary>
    /// Adds the source address of a connection from this host. It is a last resort that the next DNS answer replaces, because it may belong
    /// to a NAT gateway.
    /// </summary>
    public void CalledFrom(IPAddress source)
    {
        IPAddress address = source.IsIPv4MappedToIPv6 ? source.MapToIPv4() : source;
        lock (_lock)
        {
            // A sidecar proxy connects from a loopback address, where this server would reach itself.
            if (!_isLiteral && !IPAddress.IsLoopback(address))
                Replace([.. _addresses.Take(MaxAddresses).Union([address])], isBetter: _addresses.Length == 0);
            Refresh();
        }
    }

    private void LookUp()
    {
        try
        {
            IPAddress[] answer = [.. lookUp(name).Take(MaxAddresses)];
            if (answer.Length == 0)
                return;

            lock (_lock)
            {
                bool hasMoved = answer.Except(_addresses).Any() || !answer.Contains(_addresses[0]);
                Replace([.. _addresses.Intersect(answer).Union(answer)], hasMoved);
            }
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            lock (_lock)
                _failure = e.Message;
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
