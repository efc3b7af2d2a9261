using System.Diagnostics;
using System.Net;
using Coordination.Bench.Native;
using Coordination.Protocol;

namespace Coordination.Bench.Load;

/// <summary>
/// Opens and closes sessions as fast as the server allows. Each cycle connects, completes the handshake, sends closeSession and waits for
/// the reply.
/// </summary>
internal sealed class SessionChurn(LoadTarget target)
{
    private const int MinHandshakeResponse = 40;
    private static readonly byte[] Handshake = RequestFrames.Handshake(30_000);
    private static readonly byte[] CloseRequest = RequestFrames.Frame(OpCode.CloseSession, default(EmptyRecord), 1);
    private int _begun;

    public SessionChurn(IPEndPoint server, int serverProcess)
        : this(new LoadTarget(server, serverProcess))
    {
    }

    /// <param name="concurrency">The number of sessions that are being opened or closed at any moment.</param>
    public Sample Drive(int concurrency, TimeSpan duration)
    {
        var latency = new LatencyHistogram();
        using var epoll = new Epoll();
        var visits = new SessionCycle[concurrency];
        var meter = new SampleMeter(target);
        for (int i = 0; i < concurrency; i++)
            visits[i] = Begin(epoll, i);

        Span<long> ready = stackalloc long[256];
        int open = concurrency;
        while (open > 0)
        {
            int count = epoll.Wait(ready, 20_000);
            if (count == 0)
                throw new TimeoutException("No session was opened or closed for 20 s.");
            for (int i = 0; i < count; i++)
            {
                int slot = (int)ready[i];
                if (!Ended(ref visits[slot]))
                    continue;

                latency.Record((long)Stopwatch.GetElapsedTime(visits[slot].StartedAt).TotalNanoseconds);
                _ = Libc.Close(visits[slot].Descriptor);
                if (meter.Elapsed < duration)
                    visits[slot] = Begin(epoll, slot);
                else
                    open--;
            }
        }

        return meter.Finish(latency);
    }

    private SessionCycle Begin(Epoll epoll, int slot)
    {
        long startedAt = Stopwatch.GetTimestamp();
        int descriptor = TcpDescriptor.Connect(target.Of(_begun++));
        TcpDescriptor.Send(descriptor, Handshake);
        epoll.Watch(descriptor, slot);
        return new SessionCycle { Descriptor = descriptor, StartedAt = startedAt };
    }

    private static bool Ended(ref SessionCycle visit)
    {
        Span<byte> buffer = stackalloc byte[256];
        int count = TcpDescriptor.Receive(visit.Descriptor, buffer);
        if (count < 0)
            return false;
        if (visit.IsClosing)
            return true;
        if (count < MinHandshakeResponse)
            throw new IOException("The server did not grant a session.");
        visit.IsClosing = true;
        TcpDescriptor.Send(visit.Descriptor, CloseRequest);
        return false;
    }

    private struct SessionCycle
    {
        public int Descriptor { get; init; }

        public long StartedAt { get; init; }

        public bool IsClosing { get; set; }
    }
}
