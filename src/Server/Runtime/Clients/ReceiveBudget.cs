namespace Coordination.Server.Runtime.Clients;

/// <summary>
/// Limits the memory held by partly received large requests. A connection must reserve a request's full length before the rest is read from
/// the socket. Reservations are granted in arrival order.
/// </summary>
/// <param name="limit">The most bytes reserved in total. A single reservation may exceed it.</param>
internal sealed class ReceiveBudget(long limit)
{
    private readonly Queue<ConnectedClient> _waiting = new();
    private long _reserved;

    /// <summary>Reserves memory for the connection's incomplete request, unless it fits into the first buffer.</summary>
    /// <returns>False if the connection must wait until its <see cref="ConnectedClient.WantedBytes"/> is 0.</returns>
    public bool TryReserve(ConnectedClient client)
    {
        if (client.ReservedBytes > 0 || !client.Connection.TryPeekWord(out int length) || length <= client.Connection.FirstBuffer)
            return true;

        client.WantedBytes = length;
        _waiting.Enqueue(client);
        Grant();
        return client.WantedBytes == 0;
    }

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

            // Once more than half of the limit is reserved, read no further than the end of this request. Reading ahead would buffer the
            // next request without a reservation.
            if (_reserved > limit / 2)
                next.Connection.ReadTarget = next.ReservedBytes;
        }
    }
}
