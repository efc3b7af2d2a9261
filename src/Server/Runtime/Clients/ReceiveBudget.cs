namespace Coordination.Server.Runtime.Clients;

/// <summary>
/// Bounds the memory of large requests that have partly arrived. A connection reserves the length of such a request before the rest is
/// read. Reservations are granted in order, and until then the bytes stay in the socket.
/// </summary>
/// <param name="limit">Bytes of all reservations. A single one may exceed it.</param>
internal sealed class ReceiveBudget(long limit)
{
    /// <summary>Requests up to this length need no reservation.</summary>
    private const int Unreserved = 16 << 10;

    private readonly Queue<ConnectedClient> _waiting = new();
    private long _reserved;

    /// <summary>Reserves memory for the connection's incomplete request.</summary>
    /// <returns>False if the connection must wait until its <see cref="ConnectedClient.WantedBytes"/> is 0.</returns>
    public bool TryReserve(ConnectedClient client)
    {
        if (client.ReservedBytes > 0 || !client.Connection.TryPeekWord(out int length) || length <= Unreserved)
            return true;

        client.WantedBytes = length;
        _waiting.Enqueue(client);
        Grant();
        return client.WantedBytes == 0;
    }

    /// <summary>Releases the reservation of a completed request or a closed connection.</summary>
    public void Release(ConnectedClient client)
    {
        _reserved -= client.ReservedBytes;
        client.ReservedBytes = 0;
        client.Connection.ReadTarget = int.MaxValue;
        Grant();
    }

    private void Grant()
    {
        while (_waiting.TryPeek(out ConnectedClient? next) && (next.IsClosed || _reserved == 0 || _reserved + next.WantedBytes <= limit))
        {
            _waiting.Dequeue();
            if (next.IsClosed)
                continue;

            (next.ReservedBytes, next.WantedBytes) = (next.WantedBytes, 0);
            _reserved += next.ReservedBytes;

            // Reading far ahead would bring in the following request without a reservation.
            if (_reserved > limit / 2)
                next.Connection.ReadTarget = next.ReservedBytes;
        }
    }
}
