using System.Globalization;
using System.Net.Sockets;
using System.Text;

namespace Coordination.Bench.Footprint;

/// <summary>
/// A startup hook that runs inside a measured Coordination server, so that the server itself needs no diagnostic endpoint. It listens on a
/// socket and answers each connection with the size of the managed heap after a full garbage collection.
/// </summary>
internal static class HeapReporter
{
    /// <summary>The environment variable that contains the socket's path.</summary>
    public const string Variable = "COORDINATION_BENCH_HEAP";

    public static void Start()
    {
        if (Environment.GetEnvironmentVariable(Variable) is not { Length: > 0 } path)
            return;

        var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listener.Bind(new UnixDomainSocketEndPoint(path));
        listener.Listen();
        new Thread(() => Serve(listener)) { IsBackground = true, Name = "heap reporter" }.Start();
    }

    /// <summary>Queries the reporter of a server.</summary>
    /// <returns>The bytes in live objects, and the bytes that the garbage collector has committed.</returns>
    public static (long Live, long Committed) Ask(string path)
    {
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        socket.Connect(new UnixDomainSocketEndPoint(path));
        var response = new byte[256];
        int length = 0;
        while (socket.Receive(response.AsSpan(length)) is var count and > 0)
            length += count;
        string[] words = Encoding.ASCII.GetString(response, 0, length).Split(' ');
        return (long.Parse(words[0], CultureInfo.InvariantCulture), long.Parse(words[1], CultureInfo.InvariantCulture));
    }

    private static void Serve(Socket listener)
    {
        while (true)
        {
            using Socket requester = listener.Accept();
            for (int i = 0; i < 3; i++)
            {
                GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
                GC.WaitForPendingFinalizers();
            }

            GCMemoryInfo info = GC.GetGCMemoryInfo(GCKind.Any);
            requester.Send(Encoding.ASCII.GetBytes(string.Create(
                CultureInfo.InvariantCulture, $"{info.HeapSizeBytes - info.FragmentedBytes} {info.TotalCommittedBytes}")));
        }
    }
}
