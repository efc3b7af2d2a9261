using System.Net;
using Coordination.Bench.Native;

namespace Coordination.Bench.Load;

/// <summary>
/// Counts the acquisitions of one lock with the standard recipe: create an ephemeral sequential znode, list the children, watch the
/// predecessor, list again when it is gone, and delete the znode to release.
/// </summary>
internal sealed class LockContest(LoadTarget target)
{
    private const string Parent = "/bench/lock";

    public LockContest(IPEndPoint server, int serverProcess)
        : this(new LoadTarget(server, serverProcess))
    {
    }

    public Sample Drive(int contenders, TimeSpan duration)
    {
        using (ControlConnection control = ControlConnection.Open(target.Of(0)))
        {
            control.Put("/bench", []);
            control.Put(Parent, []);
        }

        target.Settle();

        var all = new LockContender[contenders];
        try
        {
            for (int i = 0; i < contenders; i++)
                all[i] = new LockContender(WireSession.Open(target.Of(i)), Parent);
            return Contest(all, duration);
        }
        finally
        {
            foreach (LockContender? contender in all)
                contender?.Dispose();
        }
    }

    private Sample Contest(LockContender[] contenders, TimeSpan duration)
    {
        var latency = new LatencyHistogram();
        using var epoll = new Epoll();
        for (int i = 0; i < contenders.Length; i++)
            epoll.Watch(contenders[i].Descriptor, i);

        var meter = new SampleMeter(target);
        foreach (LockContender contender in contenders)
            contender.Begin();

        int active = contenders.Length;
        Span<long> ready = stackalloc long[64];
        while (active > 0)
        {
            int count = epoll.Wait(ready, 20_000);
            if (count == 0)
                throw new TimeoutException("No contender acquired the lock for 20 s.");
            bool mayContinue = meter.Elapsed < duration;
            for (int i = 0; i < count; i++)
            {
                if (contenders[ready[i]].React(latency, mayContinue))
                    active--;
            }
        }

        return meter.Finish(latency);
    }
}
