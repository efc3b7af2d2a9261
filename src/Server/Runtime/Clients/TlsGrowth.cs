using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Coordination.Protocol;
using Coordination.Server.Network;

namespace Coordination.Server.Runtime.Clients;

/// <summary>
/// Counts the memory that TLS connections have gained from large input. OpenSSL never shrinks its buffers, so only a reconnect frees it.
/// </summary>
internal sealed class TlsGrowth
{
    private const int MaxRecord = 16 << 10;

    /// <summary>A record enlarges a buffer of OpenSSL, and is held as plain text while its request is incomplete.</summary>
    private const int Copies = 2;

    private readonly Dictionary<ConnectedClient, int> _grown = [];

    public long Bytes { get; private set; }

    /// <summary>Call it before the connection's input is consumed.</summary>
    public void Observe(ConnectedClient client)
    {
        int received = client.Connection.Received.Length;
        if (received <= ClientConnection.SmallBuffer || !client.Connection.IsSecure || !StartsWithLargeRequest(client.Connection.Received))
            return;

        ref int counted = ref CollectionsMarshal.GetValueRefOrAddDefault(_grown, client, out _);
        int added = Math.Max(0, (Copies * Math.Min(received, MaxRecord)) - counted);
        counted += added;
        Bytes += added;
    }

    public void Remove(ConnectedClient client)
    {
        if (_grown.Remove(client, out int counted))
            Bytes -= counted;
    }

    /// <summary>The grown connections in the order to close them: first those that would lose no request, and of those the largest.</summary>
    public ConnectedClient[] InClosingOrder() =>
        [.. _grown.OrderBy(static pair => IsBusy(pair.Key)).ThenByDescending(static pair => pair.Value).Select(static pair => pair.Key)];

    /// <summary>What a client sends after each reconnect does not count, because closing its connection would only repeat it.</summary>
    private static bool StartsWithLargeRequest(ReadOnlySpan<byte> input)
    {
        bool isRestore = (OpCode)BinaryPrimitives.ReadInt32BigEndian(input[8..]) is OpCode.SetWatches or OpCode.SetWatches2;
        return !isRestore && BinaryPrimitives.ReadInt32BigEndian(input) > ClientConnection.SmallBuffer;
    }

    private static bool IsBusy(ConnectedClient client) => client.Link.Outstanding > 0 || client.Unread > 0 || !client.Connection.Received.IsEmpty;
}
