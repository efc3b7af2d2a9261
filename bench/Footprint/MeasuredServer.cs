using System.Diagnostics;
using System.Globalization;
using Coordination.Bench.Native;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Footprint;

/// <summary>A server whose memory is measured: its resident set, and its live bytes after a forced full collection.</summary>
internal sealed class MeasuredServer : IDisposable
{
    private readonly string? _heapSocket;
    private readonly bool _isJava;

    private MeasuredServer(ServerProcess process, string? heapSocket, bool isJava = false)
    {
        Process = process;
        _heapSocket = heapSocket;
        _isJava = isJava;
    }

    public ServerProcess Process { get; }

    public long Resident => ProcessUsage.Of(Process.Id).ResidentBytes;

    /// <summary>Starts a Coordination server. The startup hook is added only if live bytes are measured.</summary>
    public static MeasuredServer Coordination(bool withLive)
    {
        if (!withLive)
            return new MeasuredServer(KnownServers.Coordination(KnownServers.CoordinationName, []), null);

        string socket = Path.Combine(Path.GetTempPath(), $"coordination-heap-{Guid.NewGuid():n}");
        return new MeasuredServer(
            KnownServers.Coordination(KnownServers.CoordinationName, [], environment: new Dictionary<string, string>
            {
                ["DOTNET_STARTUP_HOOKS"] = typeof(MeasuredServer).Assembly.Location,
                [HeapReporter.Variable] = socket,
            }),
            socket);
    }

    public static MeasuredServer Apache() => new(KnownServers.Apache(), null, isJava: true);

    /// <summary>
    /// Returns the size of the heap after a forced full collection, or 0 if it cannot be measured. For Coordination, this includes the
    /// anonymous memory outside the managed heap.
    /// </summary>
    public long Live()
    {
        if (_heapSocket is null)
            return _isJava ? JavaHeap() : 0;

        (long live, long committed) = HeapReporter.Ask(_heapSocket);
        return live + Math.Max(0, Anonymous() - committed);
    }

    public void Dispose()
    {
        Process.Dispose();
        if (_heapSocket is not null)
            File.Delete(_heapSocket);
    }

    private long Anonymous()
    {
        foreach (string line in File.ReadLines($"/proc/{Process.Id}/status"))
        {
            if (line.StartsWith("RssAnon:", StringComparison.Ordinal))
                return 1024 * long.Parse(line.AsSpan(8, line.Length - 8 - 3), NumberStyles.Integer, CultureInfo.InvariantCulture);
        }

        return 0;
    }

    /// <summary>Reads the total from the last line of the JVM's class histogram, which is taken after a full garbage collection.</summary>
    private long JavaHeap()
    {
        var info = new ProcessStartInfo("jcmd")
        {
            ArgumentList = { Process.Id.ToString(CultureInfo.InvariantCulture), "GC.class_histogram" },
            RedirectStandardOutput = true,
            UseShellExecute = false,
        };
        using Process jcmd = System.Diagnostics.Process.Start(info) ?? throw new InvalidOperationException("jcmd did not start.");
        string total = jcmd.StandardOutput.ReadToEnd().Split('\n').Last(static line => line.StartsWith("Total", StringComparison.Ordinal));
        jcmd.WaitForExit();
        return long.Parse(total.Split(' ', StringSplitOptions.RemoveEmptyEntries)[2], CultureInfo.InvariantCulture);
    }
}
