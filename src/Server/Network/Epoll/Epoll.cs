using System.ComponentModel;
using System.Runtime.InteropServices;

namespace Coordination.Server.Network;

/// <summary>An epoll instance, with an eventfd that interrupts its wait.</summary>
internal sealed partial class Epoll : IDisposable
{
    /// <summary>EPOLLIN: the socket has data or a pending connection.</summary>
    public const uint In = 0x1;

    /// <summary>EPOLLOUT: the socket has buffer space.</summary>
    public const uint Out = 0x4;

    /// <summary>EPOLLERR, EPOLLHUP and EPOLLRDHUP.</summary>
    public const uint Broken = 0x8 | 0x10 | 0x2000;

    /// <summary>EPOLLET: reports changes instead of states.</summary>
    public const uint EdgeTriggered = 1u << 31;

    private const int CloseOnExec = 0x80000;
    private const int NonBlocking = 0x800;
    private const int Add = 1;
    private const int Delete = 2;
    private const int Interrupted = 4;
    private const int MaxEvents = 256;

    // The kernel's epoll_event struct is packed only on x64. This class is not used on 32-bit or big-endian systems.
    private static readonly bool IsPacked = RuntimeInformation.ProcessArchitecture == Architecture.X64;
    private static readonly int EventSize = IsPacked ? 12 : 16;
    private static readonly int DataOffset = IsPacked ? 4 : 8;

    private readonly byte[] _events = GC.AllocateArray<byte>(MaxEvents * EventSize, pinned: true);
    private readonly int _epoll = Check(epoll_create1(CloseOnExec), "epoll_create1");
    private readonly int _wake = Check(eventfd(0, CloseOnExec | NonBlocking), "eventfd");
    private readonly Lock _gate = new();
    private bool _isClosed;

    public Epoll() => Watch(_wake, In, _wake);

    /// <summary>The key that identifies the event caused by <see cref="Wake"/> among the results of <see cref="Wait"/>.</summary>
    public int WakeKey => _wake;

    /// <summary>Watches a descriptor until it is closed. Each event carries <paramref name="key"/>.</summary>
    /// <exception cref="IOException"><c>epoll_ctl</c> failed.</exception>
    public void Watch(int descriptor, uint interest, int key) => Check(Control(descriptor, interest, key), "epoll_ctl");

    /// <summary>Like <see cref="Watch"/>, but returns false if memory or the user's watch limit is exhausted.</summary>
    public bool TryWatch(int descriptor, uint interest, int key) => Control(descriptor, interest, key) >= 0;

    /// <summary>Stops watching a descriptor that stays open.</summary>
    public void Unwatch(int descriptor) => Unwatch(_epoll, descriptor);

    /// <summary>Removes a descriptor from any epoll instance of the process.</summary>
    public static unsafe void Unwatch(int instance, int descriptor)
    {
        byte* change = stackalloc byte[16];
        _ = epoll_ctl(instance, Delete, descriptor, change);
    }

    /// <summary>Waits for events.</summary>
    /// <param name="milliseconds">The timeout, or -1 for none.</param>
    /// <returns>The number of events.</returns>
    public unsafe int Wait(int milliseconds)
    {
        fixed (byte* events = _events)
        {
            int count = epoll_wait(_epoll, events, MaxEvents, milliseconds);
            if (count < 0 && Marshal.GetLastPInvokeError() == Interrupted)
                return 0;
            return Check(count, "epoll_wait");
        }
    }

    /// <summary>One of the events of the last <see cref="Wait"/>.</summary>
    public (uint What, int Key) this[int index]
    {
        get
        {
            ReadOnlySpan<byte> one = _events.AsSpan(index * EventSize, EventSize);
            return (MemoryMarshal.Read<uint>(one), MemoryMarshal.Read<int>(one[DataOffset..]));
        }
    }

    /// <summary>Ends the current or next <see cref="Wait"/>. Safe to call from any thread, also after disposal.</summary>
    public unsafe void Wake()
    {
        // Check under the lock that the eventfd is still open. Once it is closed, its number may be reused for another file or socket.
        lock (_gate)
        {
            if (_isClosed)
                return;

            long one = 1;
            _ = write(_wake, &one, sizeof(long));
        }
    }

    public unsafe void ClearWake()
    {
        long count;
        _ = read(_wake, &count, sizeof(long));
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_gate)
        {
            if (_isClosed)
                return;

            _isClosed = true;
            _ = close(_wake);
            _ = close(_epoll);
        }
    }

    private unsafe int Control(int descriptor, uint interest, int key)
    {
        byte* change = stackalloc byte[16];
        *(uint*)change = interest;
        *(long*)(change + DataOffset) = key;
        return epoll_ctl(_epoll, Add, descriptor, change);
    }

    private static int Check(int result, string call) =>
        result >= 0 ? result : throw new IOException($"{call} failed", new Win32Exception(Marshal.GetLastPInvokeError()));

    [LibraryImport("libc", SetLastError = true)]
    private static partial int epoll_create1(int flags);

    [LibraryImport("libc", SetLastError = true)]
    private static unsafe partial int epoll_ctl(int epoll, int operation, int descriptor, byte* change);

    [LibraryImport("libc", SetLastError = true)]
    private static unsafe partial int epoll_wait(int epoll, byte* events, int maxEvents, int timeout);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int eventfd(uint initial, int flags);

    [LibraryImport("libc", SetLastError = true)]
    private static unsafe partial nint write(int descriptor, long* value, nint count);

    [LibraryImport("libc", SetLastError = true)]
    private static unsafe partial nint read(int descriptor, long* value, nint count);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int close(int descriptor);
}
