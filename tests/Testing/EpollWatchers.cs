using System.Globalization;
using System.Net.Sockets;

namespace Coordination.Testing;

/// <summary>Finds the epoll instances of this process that watch a connection, also after its socket object is disposed. Linux only.</summary>
public sealed class EpollWatchers
{
    private readonly string _entry;

    public EpollWatchers(Socket socket)
    {
        string link = new FileInfo($"/proc/self/fd/{socket.Handle}").LinkTarget!;
        _entry = $" ino:{long.Parse(link["socket:[".Length..^1], CultureInfo.InvariantCulture):x} ";
    }

    /// <summary>Returns a path for each instance.</summary>
    public string[] Find() => [.. Directory.GetFiles("/proc/self/fdinfo").Where(Watches)];

    private bool Watches(string file)
    {
        try
        {
            return File.ReadLines(file).Any(
                line => line.StartsWith("tfd:", StringComparison.Ordinal) && line.Contains(_entry, StringComparison.Ordinal));
        }
        catch (IOException)
        {
            // Another test has closed the descriptor.
            return false;
        }
    }
}
