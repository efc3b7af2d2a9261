namespace Coordination.Server.Runtime;

/// <summary>
/// Forces a garbage collection after many connections have closed. Their objects are in the oldest generation, and an idle server
/// allocates too little to trigger a collection there. Only the standalone program uses this, because an embedded server does not own the
/// collector.
/// </summary>
/// <param name="endedConnections">Returns how many connections have closed since the start.</param>
internal sealed class MemoryTrimmer(Func<long> endedConnections, TimeProvider time)
{
    /// <summary>Each closed connection leaves about 8 KiB of garbage, so fewer than this many do not justify a full collection.</summary>
    internal const long MinClosedConnections = 4096;

    /// <summary>Up to this heap size, a blocking collection is too short for clients to notice.</summary>
    private const long ShortWork = 256 << 20;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private long _seen = endedConnections();
    private long _last = endedConnections();
    private int _collections = GC.CollectionCount(GC.MaxGeneration);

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

    /// <summary>Forces a full garbage collection if many connections have closed since the last one. Returns whether it did.</summary>
    internal bool CollectIfDue()
    {
        long ended = endedConnections();
        int collections = GC.CollectionCount(GC.MaxGeneration);
        bool isDue = collections == _collections && ended - _seen >= MinClosedConnections;
        if (isDue)
        {
            // Prefer a blocking collection: after 17,000 closed connections it takes 10 to 20 ms, while a background one leaves a
            // fragmented heap of twice the size. With a large heap, use a background one, because blocking would pause too long for little
            // gain.
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: GC.GetTotalMemory(forceFullCollection: false) < ShortWork);
            collections = GC.CollectionCount(GC.MaxGeneration);
            _seen = ended;
        }
        else if (collections != _collections)
        {
            // .NET ran a full collection on its own since the last check. Connections that closed in that interval may have closed after
            // the collection, so they still count toward the next one.
            _seen = _last;
        }

        (_last, _collections) = (ended, collections);
        return isDue;
    }
}
