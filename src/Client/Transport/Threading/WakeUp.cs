using System.Collections;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace Coordination.Client;

/// <summary>
/// Lets a thread wait for socket input or a signal from another thread. The signal is a datagram sent to a loopback socket that is
/// connected to itself.
/// </summary>
internal sealed class WakeUp : IDisposable
{
    private static readonly byte[] Signal = [1];

    private readonly Socket _socket = new(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
    private readonly List<Socket> _readable = [];
    private readonly List<Socket> _writable = [];
    private readonly List<Socket> _failed = [];
    private int _waiting;

    public WakeUp()
    {
        _socket.Blocking = false;
        _socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _socket.Connect(_socket.LocalEndPoint!);
    }

    /// <summary>
    /// Whether the thread is waiting or about to wait. If not, it will see all memory writes made before this property was read.
    /// </summary>
    public bool IsWaiting
    {
        get
        {
            Interlocked.MemoryBarrier();
            return Volatile.Read(ref _waiting) != 0;
        }
    }

    /// <summary>The system call, which tests replace.</summary>
    public Action<IList, IList, IList, int> Select { private get; init; } = Socket.Select;

    /// <summary>Wakes the waiting thread. This makes no system call if the thread is awake. Thread-safe.</summary>
    public void Wake()
    {
        if (Interlocked.Exchange(ref _waiting, 0) == 0)
            return;

        try
        {
            _socket.Send(Signal, SocketFlags.None, out _);
        }
        catch (ObjectDisposedException)
        {
            // The thread has ended, so there is nothing to wake.
        }
    }

    /// <summary>Announces that the thread is about to wait. Other threads must queue their work before <see cref="Wake"/>.</summary>
    public void BeginWait() => Interlocked.Exchange(ref _waiting, 1);

    /// <summary>Polls a socket without sleeping. <see cref="Wait"/> must follow, whatever the result.</summary>
    /// <returns>Whether input is available. False if another thread signals first.</returns>
    public bool Spin(Socket other, TimeSpan limit)
    {
        long start = Stopwatch.GetTimestamp();
        while (Volatile.Read(ref _waiting) != 0 && Stopwatch.GetElapsedTime(start) < limit)
        {
            if (other.Poll(0, SelectMode.SelectRead))
                return true;

            // Yield, because a server on the same machine may need this core to send the response.
            Thread.Yield();
        }

        return false;
    }

    /// <summary>Waits for a signal, the timeout, or a socket that is readable or, if requested, writable.</summary>
    public void Wait(Socket? other, bool wantWrite, TimeSpan timeout)
    {
        _readable.Clear();
        _writable.Clear();
        _failed.Clear();
        _readable.Add(_socket);
        if (other is not null)
        {
            _readable.Add(other);
            if (wantWrite)
                _writable.Add(other);

            // Winsock reports a failed connect only in the error list. Unix reports the socket as writable.
            if (wantWrite && OperatingSystem.IsWindows())
                _failed.Add(other);
        }

        // Rounds up, so that the next iteration does not start just before its deadline.
        long microseconds = Math.Clamp((timeout.Ticks / TimeSpan.TicksPerMicrosecond) + 1, 0, 1_000_000_000);
        try
        {
            Select(_readable, _writable, _failed, (int)microseconds);
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.Interrupted)
        {
            // On macOS, a process signal can interrupt the call. The caller checks its deadlines and waits again.
        }

        Interlocked.Exchange(ref _waiting, 0);
        Span<byte> sink = stackalloc byte[16];
        while (_readable.Contains(_socket))
        {
            _socket.Receive(sink, SocketFlags.None, out SocketError error);
            if (error != SocketError.Success)
                return;
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _socket.Dispose();
}
