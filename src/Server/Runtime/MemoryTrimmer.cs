namespace Coordination.Server.Runtime;

/// <summary>
/// Forces a garbage collection after many connections have closed. Their objects are in the oldest generation, and an idle server
/// allocates too little to trigger a collection there. Only the standalone program uses this, because an embedded server does not own the
/// collector.
/// </summary>
/// <param name="endedConnections">Returns how many connections have closed since the start.</param>
internal sealed class MemoryTrimmer(Func<long> endedConnections, TimeProvider time)
{
    /// <summary>Each connection leaves about 8 KiB, so fewer than this are not worth a full collection.</summary>
    internal const long MinClosedConnections = 4096;

    /// <summary>Up to this heap size, a blocking collection is too short for clients to notice.</summary>
    private const long ShortWork = 256 << 20;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private long _seen = endedConnections();
    private long _last = endedConnections();
    private int _collections = GC.CollectionCount(GC.MaxGeneration);

    /// <summary>Checks periodically until it is canceled.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using PeriodicTimer checks = new(Interval, time);
        try
        {
            while (await checks.WaitForNextTickAsync(cancellationToken))
                CollectIfDue();
        }
        catch (OperationCanceledException)
        {
            // The server is stopping.
        }
    }

    /// <summary>Collects if many connections have closed since the last full collection, and returns whether it did.</summary>
    internal bool CollectIfDue()
    {
        long ended = endedConnections();
        int collections = GC.CollectionCount(GC.MaxGeneration);
        bool isDue = collections == _collections && ended - _seen >= MinClosedConnections;
        if (isDue)
        {
            // A blocking collection takes 10 to 20 ms after 17,000 connections, and a background one leaves twice the memory in
            // fragments. With a large tree the pause would be long, and the gain small.
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: GC.GetTotalMemory(forceFullCollection: false) < ShortWork);
            collections = GC.CollectionCount(GC.MaxGeneration);
            _seen = ended;
        }
        else if (collections != _collections)
        {
            // The runtime collected by itself. Connections that closed since the last check may have closed after that.
            _seen = _last;
        }

        (_last, _collections) = (ended, collections);
        return isDue;
    }
}
