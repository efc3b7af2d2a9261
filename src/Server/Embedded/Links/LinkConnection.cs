using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Sockets;

namespace Coordination.Server.Embedded;

/// <summary>
/// Proxies one client connection of an <see cref="EmbeddedLink"/>. It forwards whole length-prefixed frames in both directions, so that a
/// single reply can be dropped. Four-letter commands and TLS records have no such prefix, and are forwarded unchanged.
/// </summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "It holds nothing but memory, and may be cut after its end.")]
internal sealed class LinkConnection(Socket client, LinkFaults faults)
{
    /// <summary>The maximum frame length. A larger length prefix means the bytes are a four-letter command or TLS.</summary>
    private const int MaxFrame = 64 << 20;

    private readonly CancellationTokenSource _cut = new();
    private readonly LinkReplies _replies = new(faults);
    private Task _end = Task.CompletedTask;

    /// <summary>Connects to the server and starts forwarding.</summary>
    /// <param name="ended">Called when both sides are closed.</param>
    public void Start(IPEndPoint target, Action ended) => _end = Task.Run(async () =>
    {
        await RunAsync(target);
        ended();
    });

    /// <summary>Resets the connection.</summary>
    /// <returns>A task that completes when both sides are closed.</returns>
    public Task CutAsync()
    {
        _cut.Cancel();
        return _end;
    }

    private async Task RunAsync(IPEndPoint target)
    {
        using Socket server = new(target.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            client.NoDelay = true;
            await faults.PassAsync(_cut.Token);
            await server.ConnectAsync(target, _cut.Token);
            await Task.WhenAll(PumpAsync(client, server, _replies.OnRequest), PumpAsync(server, client, _replies.OnResponse));
        }
        catch (Exception e) when (IsEnd(e))
        {
            // The server is down, or the link was cut before the connection was established.
            await _cut.CancelAsync();
        }

        Close(client);
        Close(server);
        _replies.End();
    }

    /// <param name="passes">Inspects each frame. False closes the connection instead of forwarding the frame.</param>
    private async Task PumpAsync(Socket from, Socket to, Func<ReadOnlySpan<byte>, bool> passes)
    {
        try
        {
            byte[] buffer = new byte[16 << 10];
            int filled = 0;
            bool isFramed = true;
            while (await from.ReceiveAsync(buffer.AsMemory(filled), _cut.Token) is > 0 and int count)
            {
                filled += count;
                int whole = isFramed ? WholeFrames(buffer.AsSpan(0, filled), passes, ref isFramed, out bool continues) : Everything(filled, out continues);
                await SendAsync(to, buffer.AsMemory(0, whole));
                if (!continues)
                    await _cut.CancelAsync();
                buffer.AsSpan(whole, filled - whole).CopyTo(buffer);
                filled -= whole;
                if (filled == buffer.Length)
                    Array.Resize(ref buffer, 2 * filled);
            }

            // The sender has closed. Forward the remaining bytes and then the close. SendAsync delays both while the link is blocked.
            await SendAsync(to, buffer.AsMemory(0, filled));
            to.Shutdown(SocketShutdown.Send);
        }
        catch (Exception e) when (IsEnd(e))
        {
            await CutWhenOpenAsync();
        }
    }

    private static int Everything(int filled, out bool continues)
    {
        continues = true;
        return filled;
    }

    private static int WholeFrames(ReadOnlySpan<byte> bytes, Func<ReadOnlySpan<byte>, bool> passes, ref bool isFramed, out bool continues)
    {
        continues = true;
        int at = 0;
        while (bytes.Length - at >= sizeof(int))
        {
            int length = BinaryPrimitives.ReadInt32BigEndian(bytes[at..]);
            if (length is < 0 or > MaxFrame)
            {
                isFramed = false;
                return bytes.Length;
            }

            int end = at + sizeof(int) + length;
            if (end > bytes.Length)
                return at;
            continues = passes(bytes[(at + sizeof(int))..end]);
            if (!continues)
                return at;
            at = end;
        }

        return at;
    }

    private async Task SendAsync(Socket to, ReadOnlyMemory<byte> bytes)
    {
        await faults.PassAsync(_cut.Token);
        while (!bytes.IsEmpty)
            bytes = bytes[await to.SendAsync(bytes, _cut.Token)..];
    }

    /// <summary>Resets both sockets after one has failed. On a blocked link, it first waits until the link is unblocked.</summary>
    private async Task CutWhenOpenAsync()
    {
        try
        {
            await faults.PassAsync(_cut.Token);
            await _cut.CancelAsync();
        }
        catch (OperationCanceledException)
        {
            // The connection was cut meanwhile.
        }
    }

    private void Close(Socket socket)
    {
        try
        {
            if (_cut.IsCancellationRequested)
                socket.LingerState = new LingerOption(enable: true, seconds: 0);
        }
        catch (SocketException)
        {
            // The socket is not connected, or the other side has reset it.
        }

        socket.Dispose();
    }

    private static bool IsEnd(Exception e) => e is OperationCanceledException or SocketException or ObjectDisposedException;
}
