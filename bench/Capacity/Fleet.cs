using System.Diagnostics;
using System.Net;
using Coordination.Bench.Native;

namespace Coordination.Bench.Capacity;

/// <summary>Runs many <see cref="FleetClient"/> instances on one thread.</summary>
internal sealed class Fleet : IDisposable
{
    // Limits the connects and pings per iteration, so that a burst of them does not delay reading the other clients' responses.
    private const int MaxTicksPerIteration = 128;

    private readonly Epoll _epoll = new();
    private int _next;

    public Fleet(int size, IReadOnlyList<IPEndPoint> servers) =>
        Clients = [.. Enumerable.Range(0, size).Select(number => new FleetClient(number, servers, _epoll))];

    public FleetClient[] Clients { get; }

    /// <summary>Runs an action, and returns the time until a condition holds for every client that has not expired.</summary>
    public TimeSpan Measure(Action start, Predicate<FleetClient> condition)
    {
        long startedAt = Stopwatch.GetTimestamp();
        start();
        Span<long> ready = stackalloc long[256];
        while (!Array.TrueForAll(Clients, client => client.IsExpired || condition(client)))
        {
            if (Stopwatch.GetElapsedTime(startedAt) > TimeSpan.FromMinutes(1))
                throw new TimeoutException($"{Clients.Count(client => !condition(client))} clients are still waiting after 60 s.");
            long now = Environment.TickCount64;
            int ticks = 0;
            for (int i = 0; i < Clients.Length && ticks < MaxTicksPerIteration; i++, _next = (_next + 1) % Clients.Length)
                ticks += Clients[_next].Tick(now) ? 1 : 0;
            foreach (long index in ready[.._epoll.Wait(ready, ticks == MaxTicksPerIteration ? 0 : 5)])
                Clients[index].Receive();
        }

        return Stopwatch.GetElapsedTime(startedAt);
    }

    public void Dispose()
    {
        Array.ForEach(Clients, static client => client.Disconnect());
        _epoll.Dispose();
    }
}
