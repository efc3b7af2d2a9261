using System.Net;
using Coordination.Server.Configuration;

namespace Coordination.Server.Network;

/// <summary>Enforces the connection limits. Thread-safe.</summary>
/// <param name="perAddress">
/// The limit per IP address and certificate subject (<c>maxClientCnxns</c>), or 0 for none. An address's connections without a certificate
/// count together.
/// </param>
/// <param name="total">The limit for all connections (<c>maxCnxns</c>), or 0 for none.</param>
internal sealed class ConnectionCounter(int perAddress, int total)
{
    /// <summary>
    /// How many handshakes an address may have beyond its limit. The rejected clients of one application keep retrying, and until a
    /// handshake ends, they cannot be told from the clients of another.
    /// </summary>
    public const int MaxExtraHandshakes = 256;

    private const int MaxDelayed = 2048;

    private readonly Lock _gate = new();
    private readonly Dictionary<Group, int> _groups = [];
    private int _count;
    private long _ended;

    public long Ended => Volatile.Read(ref _ended);

    private bool IsFull => total > 0 && _count >= total;

    /// <summary>Counts a new connection, unless it exceeds a limit.</summary>
    public ConnectionLimit TryEnter(IPAddress address)
    {
        lock (_gate)
            return Enter(new(address), fits: IsBelowLimit(CountOf(new(address))));
    }

    /// <summary>Counts a new connection whose identity is not known yet, unless it exceeds a limit.</summary>
    /// <param name="isExtra">Whether the address has reached its limit for connections without a certificate.</param>
    public ConnectionLimit TryBeginHandshake(IPAddress address, out bool isExtra)
    {
        lock (_gate)
        {
            int unidentified = CountOf(new(address)) + CountOf(Group.Handshakes(address));
            isExtra = !IsBelowLimit(unidentified);
            return Enter(Group.Handshakes(address), fits: IsBelowLimit(unidentified - Allowance(MaxExtraHandshakes)));
        }
    }

    /// <summary>Counts a handshake as a connection of its identity. Returns false and changes nothing if that exceeds the limit.</summary>
    public bool TryEndHandshake(IPAddress address, string? subject)
    {
        lock (_gate)
        {
            if (!IsBelowLimit(CountOf(new(address, subject))))
                return false;

            Add(Group.Handshakes(address), -1);
            Add(new(address, subject), 1);
            return true;
        }
    }

    /// <summary>Stops counting a rejected handshake for its address while its socket stays open. Returns false if too many are open.</summary>
    public bool TryDelay(IPAddress address)
    {
        lock (_gate)
        {
            if (CountOf(Group.Delayed) >= Allowance(MaxDelayed))
                return false;

            Add(Group.Handshakes(address), -1);
            Add(Group.Delayed, 1);
            return true;
        }
    }

    public void EndDelay() => Leave(Group.Delayed);

    public void AbandonHandshake(IPAddress address) => Leave(Group.Handshakes(address));

    /// <summary>Stops counting a connection. Call it after closing the socket, because the limits exist to save descriptors.</summary>
    public void Leave(IPAddress address, string? subject = null) => Leave(new Group(address, subject));

    private void Leave(Group group)
    {
        lock (_gate)
        {
            _count--;
            _ended++;
            Add(group, -1);
        }
    }

    private ConnectionLimit Enter(Group group, bool fits)
    {
        if (IsFull)
            return ConnectionLimit.Total;
        if (!fits)
            return ConnectionLimit.PerAddress;

        _count++;
        Add(group, 1);
        return ConnectionLimit.None;
    }

    /// <summary>Connections beyond an address's limit must not use up the total limit.</summary>
    private int Allowance(int most) => total > 0 ? Math.Min(most, (total - _count) / 2) : most;

    private bool IsBelowLimit(int count) => perAddress <= 0 || count < perAddress;

    private int CountOf(Group group) => _groups.GetValueOrDefault(group);

    private void Add(Group group, int change)
    {
        if (perAddress > 0 && (_groups[group] = CountOf(group) + change) <= 0)
            _groups.Remove(group);
    }

    private readonly record struct Group(IPAddress Address, string? Subject = null, bool IsInHandshake = false)
    {
        public static Group Delayed => new(IPAddress.None);

        public static Group Handshakes(IPAddress address) => new(address, IsInHandshake: true);
    }
}
