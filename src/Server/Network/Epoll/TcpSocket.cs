using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Coordination.Server.Network;

/// <summary>
/// Socket calls on raw descriptors. Creating a <see cref="Socket"/>, with its safe handle and finalizer, costs more than the accept itself,
/// and the object adds overhead to every call.
/// </summary>
internal static unsafe partial class TcpSocket
{
    /// <summary>The negated EAGAIN: the socket has no data, no buffer space or no pending connection.</summary>
    public const int WouldBlock = -11;

    private const int DiscardedAtOnce = 1 << 20;
    private const int Truncate = 0x20;
    private const int SendingSide = 1;
    private const int BothSides = 2;
    private const int Interrupted = 4;
    private const int ProcessFilesExhausted = 24;
    private const int SystemFilesExhausted = 23;
    private const int NoBuffers = 105;
    private const int NoMemory = 12;

    private const int NonBlocking = 0x800;
    private const int CloseOnExec = 0x80000;
    private const int NoSignal = 0x4000;
    private const int SocketLevel = 1;
    private const int LingerOption = 13;
    private const int LowWaterOption = 18;
    private const int DuplicateCloseOnExec = 1030;
    private const int InternetFamily = 2;
    private const int LargestAddress = 28;

    /// <summary>Accepts a connection. The socket is non-blocking and inherits the listener's options.</summary>
    /// <param name="remote">The peer's address. An IPv4 address that is mapped into IPv6 becomes an IPv4 address.</param>
    /// <returns>The descriptor, or the negated error number.</returns>
    public static int Accept(int listener, out IPEndPoint? remote)
    {
        byte* address = stackalloc byte[LargestAddress];
        int length = LargestAddress;
        int descriptor = accept4(listener, address, &length, NonBlocking | CloseOnExec);
        remote = descriptor >= 0 ? EndPointOf(new ReadOnlySpan<byte>(address, LargestAddress)) : null;
        return descriptor >= 0 ? descriptor : -Marshal.GetLastPInvokeError();
    }

    /// <summary>Whether an accept failed for lack of descriptors or memory.</summary>
    public static bool IsExhausted(int result) => -result is ProcessFilesExhausted or SystemFilesExhausted or NoBuffers or NoMemory;

    /// <returns>The number of bytes, 0 at the end of the stream, or the negated error number.</returns>
    public static int Receive(int descriptor, Span<byte> target)
    {
        fixed (byte* start = target)
        {
            while (true)
            {
                nint count = recv(descriptor, start, target.Length, 0);
                if (count >= 0)
                    return (int)count;
                if (Marshal.GetLastPInvokeError() is not Interrupted and var error)
                    return -error;
            }
        }
    }

    /// <returns>The number of bytes that the socket accepted, or the negated error number.</returns>
    public static int Send(int descriptor, ReadOnlySpan<byte> bytes)
    {
        fixed (byte* start = bytes)
        {
            while (true)
            {
                nint count = send(descriptor, start, bytes.Length, NoSignal);
                if (count >= 0)
                    return (int)count;
                if (Marshal.GetLastPInvokeError() is not Interrupted and var error)
                    return -error;
            }
        }
    }

    /// <summary>Discards received bytes without copying them.</summary>
    /// <returns>The same values as <see cref="Receive"/>.</returns>
    public static int Discard(int descriptor)
    {
        while (true)
        {
            nint count = recv(descriptor, null, DiscardedAtOnce, Truncate);
            if (count >= 0)
                return (int)count;
            if (Marshal.GetLastPInvokeError() is not Interrupted and var error)
                return -error;
        }
    }

    /// <summary>Closes the sending side. The peer can continue to send.</summary>
    public static void EndSending(int descriptor) => _ = shutdown(descriptor, SendingSide);

    /// <summary>Ends the connection and keeps the descriptor open. Epoll reports a hang-up.</summary>
    public static void EndBothSides(int descriptor) => _ = shutdown(descriptor, BothSides);

    /// <summary>Closes the socket. Sent bytes are still delivered, unless unread input makes the kernel reset the connection.</summary>
    public static void Close(int descriptor) => _ = close(descriptor);

    /// <summary>Resets the connection and discards unsent bytes.</summary>
    public static void Reset(int descriptor)
    {
        // A little-endian struct linger: enabled, with a timeout of 0.
        long linger = 1;
        _ = setsockopt(descriptor, SocketLevel, LingerOption, &linger, sizeof(long));
        _ = close(descriptor);
    }

    /// <summary>Sets how many bytes must be waiting before epoll reports the socket as readable. Reads are not affected.</summary>
    public static void SetLowWaterMark(int descriptor, int bytes) => _ = setsockopt(descriptor, SocketLevel, LowWaterOption, &bytes, sizeof(int));

    /// <summary>Disposes a socket object and keeps its connection open under a new descriptor.</summary>
    /// <returns>The descriptor, or -1 if the process has none left.</returns>
    public static int Detach(Socket socket)
    {
        using (socket)
            return fcntl(socket.SafeHandle, DuplicateCloseOnExec, 0);
    }

    private static IPEndPoint EndPointOf(ReadOnlySpan<byte> address)
    {
        int port = BinaryPrimitives.ReadUInt16BigEndian(address[2..]);
        if (MemoryMarshal.Read<ushort>(address) == InternetFamily)
            return new IPEndPoint(new IPAddress(address.Slice(4, 4)), port);

        var sixteen = new IPAddress(address.Slice(8, 16), MemoryMarshal.Read<uint>(address[24..]));
        return new IPEndPoint(sixteen.IsIPv4MappedToIPv6 ? sixteen.MapToIPv4() : sixteen, port);
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial int accept4(int listener, byte* address, int* length, int flags);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint recv(int descriptor, byte* target, nint length, int flags);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint send(int descriptor, byte* bytes, nint length, int flags);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int setsockopt(int descriptor, int level, int option, void* value, int length);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int fcntl(SafeSocketHandle descriptor, int command, int argument);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int shutdown(int descriptor, int side);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int close(int descriptor);
}
