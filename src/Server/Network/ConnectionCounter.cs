using System.Net;
using Coordination.Server.Configuration;

namespace Coordination.Server.Network;

/// <summary>Enforces the connection limits. Thread-safe.</summary>
/// <param name="perAddress">The limit per IP address (<c>maxClientCnxns</c>), or 0 for none.</param>
/// <param name="total">The limit for all connections (<c>maxCnxns</c>), or 0 for none.</param>
internal sealed class ConnectionCounter(int perAddress, int total)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<IPAddress, int> _byAddress = [];
    private int _count;
    private long _ended;

    public long Ended => Volatile.Read(ref _ended);

    /// <summary>Counts a new connection, unless it exceeds a limit.</summary>
    public ConnectionLimit TryEnter(IPAddress address)
    {
        lock (_gate)
        {
            if (total > 0 && _count >= total)
                return ConnectionLimit.Total;

            if (perAddress > 0)
            {
                int ofAddress = _byAddress.GetValueOrDefault(address);
                if (ofAddress >= perAddress)
                    return ConnectionLimit.PerAddress;
                _byAddress[address] = ofAddress + 1;
            }

            _count++;
            return ConnectionLimit.None;
        }
    }

    /// <summary>Stops counting a connection. Call it after closing the socket, because the limits exist to save descriptors.</summary>
    public void Leave(IPAddress address)
    {
        lock (_gate)
        {
            _count--;
            _ended++;
            if (perAddress <= 0 || !_byAddress.TryGetValue(address, out int ofAddress))
                return;

            if (ofAddress <= 1)
                _byAddress.Remove(address);
            else
                _byAddress[address] = ofAddress - 1;
        }
    }
}
