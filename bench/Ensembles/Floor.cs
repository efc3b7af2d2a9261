using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Coordination.Bench.Load;
using Coordination.Bench.Native;
using Coordination.Bench.Targets;
using Microsoft.Win32.SafeHandles;

namespace Coordination.Bench.Ensembles;

/// <summary>
/// Measures the lowest write latency that any ensemble could reach: one fsync on this disk and two loopback round trips (client to leader,
/// and leader to followers). A write through a follower needs a third round trip.
/// </summary>
internal static class Floor
{
    public const int EntrySize = 200;

    private const int Times = 300;
    private const int SharedTimes = 100;

    /// <summary>The median time of a small write and its fsync, in microseconds.</summary>
    public static double Sync()
    {
        string path = Path.GetTempFileName();
        try
        {
            using SafeFileHandle file = File.OpenHandle(path, FileMode.Create, FileAccess.Write, preallocationSize: 1 << 20);
            byte[] entry = new byte[EntrySize];
            RandomAccess.Write(file, new byte[1 << 20], 0);
            var latency = new LatencyHistogram();
            for (int i = 0; i < Times; i++)
            {
                long startedAt = Stopwatch.GetTimestamp();
                WriteAndSync(file, entry, (long)i * EntrySize);
                latency.Record((long)Stopwatch.GetElapsedTime(startedAt).TotalNanoseconds);
            }

            return latency.Percentile(0.5);
        }
        finally
        {
            File.Delete(path);
        }
    }

    /// <summary>The mean time of an append and its fsync while one thread per member does the same on this disk, in microseconds.</summary>
    public static double SharedSync(int size)
    {
        using var start = new Barrier(EnsembleProcesses.Size);
        double[] times = new double[EnsembleProcesses.Size];
        Thread[] writers = [.. times.Select((_, i) => new Thread(() => times[i] = Append(size, start)))];
        Array.ForEach(writers, static writer => writer.Start());
        Array.ForEach(writers, static writer => writer.Join());
        return times.Average();
    }

    /// <summary>Median time of a round trip of a small message between two threads over loopback, in microseconds.</summary>
    public static double RoundTrip()
    {
        using var listener = new Socket(SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        using var near = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        near.Connect(listener.LocalEndPoint!);
        using Socket far = listener.Accept();
        far.NoDelay = true;
        var echo = new Thread(() => Echo((int)far.Handle));
        echo.Start();

        var latency = new LatencyHistogram();
        byte[] message = new byte[EntrySize];
        for (int i = 0; i < 10 * Times; i++)
        {
            long startedAt = Stopwatch.GetTimestamp();
            TcpDescriptor.Send((int)near.Handle, message);
            _ = Receive((int)near.Handle, message);
            latency.Record((long)Stopwatch.GetElapsedTime(startedAt).TotalNanoseconds);
        }

        near.Shutdown(SocketShutdown.Both);
        echo.Join();
        return latency.Percentile(0.5);
    }

    private static double Append(int size, Barrier start)
    {
        using SafeFileHandle file = File.OpenHandle(
            Path.GetTempFileName(), FileMode.Create, FileAccess.Write, options: FileOptions.DeleteOnClose);
        RandomAccess.SetLength(file, (long)SharedTimes * size);
        byte[] entry = new byte[size];
        start.SignalAndWait();
        long startedAt = Stopwatch.GetTimestamp();
        for (int i = 0; i < SharedTimes; i++)
            WriteAndSync(file, entry, (long)i * size);
        return Stopwatch.GetElapsedTime(startedAt).TotalMicroseconds / SharedTimes;
    }

    private static void WriteAndSync(SafeFileHandle file, byte[] entry, long offset)
    {
        RandomAccess.Write(file, entry, offset);
        if (Libc.SyncData((int)file.DangerousGetHandle()) != 0)
            throw new IOException("fdatasync failed.");
    }

    private static void Echo(int descriptor)
    {
        byte[] message = new byte[EntrySize];
        for (int count = Receive(descriptor, message); count > 0; count = Receive(descriptor, message))
            TcpDescriptor.Send(descriptor, message.AsSpan(0, count));
    }

    private static unsafe int Receive(int descriptor, byte[] message)
    {
        fixed (byte* start = message)
            return (int)Libc.Receive(descriptor, start, message.Length, 0);
    }
}
