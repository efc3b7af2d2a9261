using System.Buffers.Binary;
using System.Net;
using System.Runtime.InteropServices;

namespace Coordination.Bench.Native;

/// <summary>Operates on raw socket descriptors, because Socket objects are too costly at thousands of connections per second.</summary>
internal static unsafe class TcpDescriptor
{
    private const int InternetFamily = 2;
    private const int Stream = 1;
    private const int TcpLevel = 6;
    private const int NoDelayOption = 1;
    private const int QuickAcknowledgementOption = 12;
    private const int AddressSize = 16;

    /// <summary>Connects to an IPv4 address and returns the descriptor.</summary>
    public static int Connect(IPEndPoint server)
    {
        int descriptor = Libc.OpenSocket(InternetFamily, Stream | Libc.SocketCloseOnExec, 0);
        if (descriptor < 0)
            throw new IOException($"socket: errno {Marshal.GetLastPInvokeError()}.");

        byte* address = stackalloc byte[AddressSize];
        var span = new Span<byte>(address, AddressSize);
        span.Clear();
        *(ushort*)address = InternetFamily;
        BinaryPrimitives.WriteUInt16BigEndian(span[2..], (ushort)server.Port);
        server.Address.TryWriteBytes(span.Slice(4, 4), out _);
        if (Libc.Connect(descriptor, address, AddressSize) == 0)
            return descriptor;

        int error = Marshal.GetLastPInvokeError();
        _ = Libc.Close(descriptor);
        throw new IOException($"connect: errno {error}.");
    }

    /// <summary>Accepts a connection as a non-blocking socket with TCP_NODELAY. Returns -1 if none is waiting.</summary>
    public static int Accept(int listener)
    {
        int descriptor = Libc.Accept(listener, null, null, Libc.SocketNonBlocking | Libc.SocketCloseOnExec);
        if (descriptor >= 0)
            SetNoDelay(descriptor);
        return descriptor;
    }

    public static void SetNoDelay(int descriptor)
    {
        int one = 1;
        _ = Libc.SetOption(descriptor, TcpLevel, NoDelayOption, &one, sizeof(int));
    }

    /// <summary>Sends a TCP ACK for the received data now, and then switches the socket back to delayed ACKs.</summary>
    public static void Acknowledge(int descriptor)
    {
        int value = 1;
        _ = Libc.SetOption(descriptor, TcpLevel, QuickAcknowledgementOption, &value, sizeof(int));
        value = 0;
        _ = Libc.SetOption(descriptor, TcpLevel, QuickAcknowledgementOption, &value, sizeof(int));
    }

    /// <summary>Sends all bytes on a blocking socket.</summary>
    public static void Send(int descriptor, ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            nint sent;
            fixed (byte* start = bytes)
                sent = Libc.Send(descriptor, start, bytes.Length, Libc.NoSignal);
            if (sent < 0)
                throw new IOException($"send: errno {Marshal.GetLastPInvokeError()}.");
            bytes = bytes[(int)sent..];
        }
    }

    /// <summary>Receives the available bytes. Returns 0 at the end of the stream, or -1 if no data is available.</summary>
    public static int Receive(int descriptor, Span<byte> target)
    {
        fixed (byte* start = target)
        {
            nint count = Libc.Receive(descriptor, start, target.Length, Libc.DontWait);
            if (count >= 0)
                return (int)count;

            int error = Marshal.GetLastPInvokeError();
            return error is Libc.Eagain or Libc.Eintr ? -1 : throw new IOException($"recv: errno {error}.");
        }
    }
}
