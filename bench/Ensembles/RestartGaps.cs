using System.Diagnostics;
using Coordination.Bench.Targets;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Bench.Ensembles;

/// <summary>
/// Measures the longest gap between two successful writes of a client during a graceful rolling restart. Each client writes sequentially
/// and can connect to any server.
/// </summary>
internal sealed class RestartGaps : IDisposable
{
    // Enough clients that every server is likely to have some.
    private const int Clients = 9;
    private static readonly TimeSpan Before = TimeSpan.FromMilliseconds(300);

    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly CountdownEvent _writing = new(Clients);
    private TimeSpan _longest;

    private RestartGaps(EnsembleProcesses ensemble)
    {
        string servers = string.Join(',', ensemble.EndPoints);
        for (int i = 0; i < Clients; i++)
            _ = WriteToEndAsync(servers, $"/gap-{i}");
    }

    /// <summary>Restarts every server once, the leader last, and returns the longest gap between writes during each restart.</summary>
    public static IReadOnlyList<TimeSpan> Measure(EnsembleProcesses ensemble)
    {
        ServerProcess leader = ensemble.Leader();
        using RestartGaps gaps = new(ensemble);
        Thread.Sleep(2 * Before);
        List<TimeSpan> longest = [];
        foreach (ServerProcess server in ensemble.Servers.Where(server => server != leader).Append(leader))
        {
            _ = gaps.Take();
            server.Restart();
            ensemble.AwaitFollower(server);

            // A gap is recorded only when it ends, so give every client time to complete another write.
            Thread.Sleep(Before);
            longest.Add(gaps.Take());
        }

        return longest;
    }

    public void Dispose()
    {
        _stop.Cancel();
        _writing.Wait();
        _writing.Dispose();
        _stop.Dispose();
    }

    private TimeSpan Take()
    {
        lock (_gate)
        {
            TimeSpan longest = _longest;
            _longest = TimeSpan.Zero;
            return longest;
        }
    }

    private async Task WriteToEndAsync(string servers, ZnodePath path)
    {
        try
        {
            await Task.Run(() => WriteAsync(servers, path));
        }
        finally
        {
            _writing.Signal();
        }
    }

    private async Task WriteAsync(string servers, ZnodePath path)
    {
        await using CoordinationClient client = CoordinationClient.Create(servers);
        await client.ConnectAsync();
        if (await client.ExistsAsync(path) is null)
            await client.CreateAsync(path);
        long last = Stopwatch.GetTimestamp();
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                await client.SetAsync(path, new byte[100]);
            }
            catch (Exception error) when (error is OutcomeUnknownException or ConnectionUnavailableException)
            {
                continue;
            }

            TimeSpan gap = Stopwatch.GetElapsedTime(last);
            last = Stopwatch.GetTimestamp();
            lock (_gate)
                _longest = gap > _longest ? gap : _longest;
            await Task.Delay(1);
        }
    }
}
