using System.Globalization;
using System.Net.Sockets;

namespace Coordination.Server.Network;

/// <summary>
/// Removes sockets from the epoll instances of the .NET runtime. The runtime adds a socket when an asynchronous operation first waits, and
/// has no API to remove it. Every later packet would wake the runtime's socket thread, which costs more than answering a request.
/// </summary>
internal static class RuntimeEpoll
{
    /// <summary>
    /// The epoll instances of the process. The runtime creates its own with the first socket and never closes them. Other entries, even
    /// reused numbers, are harmless: removing a socket from an instance that does not watch it does nothing.
    /// </summary>
    private static readonly Lazy<int[]> Instances = new(FindInstances, LazyThreadSafetyMode.PublicationOnly);

    /// <summary>Removes a socket that has no pending operation, and that the polling thread does not watch yet.</summary>
    public static void Remove(Socket socket)
    {
        bool isHeld = false;
        try
        {
            // If another thread closed the socket now, its number could be reused for a socket that must stay watched.
            socket.SafeHandle.DangerousAddRef(ref isHeld);
            foreach (int instance in Instances.Value)
                Epoll.Unwatch(instance, (int)socket.Handle);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // /proc is unavailable, or the process is out of descriptors. The connection still works, with more CPU per request.
        }
        finally
        {
            if (isHeld)
                socket.SafeHandle.DangerousRelease();
        }
    }

    private static int[] FindInstances() =>
    [
        .. new DirectoryInfo("/proc/self/fd").EnumerateFiles()
            .Where(static file => file.LinkTarget is "anon_inode:[eventpoll]")
            .Select(static file => int.Parse(file.Name, CultureInfo.InvariantCulture)),
    ];
}
