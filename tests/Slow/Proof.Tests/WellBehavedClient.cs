using System.Buffers.Binary;
using Coordination.Client;
using Coordination.Proof.Tests.Processes;
using Coordination.Proof.Worker;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Proof.Tests;

/// <summary>
/// A client that keeps working while other clients misbehave. It repeatedly creates, sets, reads and deletes one znode and watches another.
/// It validates every response, measures every latency, and stops at the first exception or wrong response.
/// </summary>
internal sealed class WellBehavedClient : IAsyncDisposable
{
    private static readonly ZnodePath Beacon = "/beacon";
    private const int WarmUpIterations = 100;
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(5);

    private readonly CoordinationClient _client;
    private readonly CancellationTokenSource _stopping = new();
    private readonly List<double> _latencies = [];
    private readonly List<double> _watchLatencies = [];
    private readonly List<SessionState> _states = [];
    private readonly IDisposable _subscription;
    private readonly TaskCompletionSource _isWarm = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Task _work;

    private WellBehavedClient(CoordinationClient client)
    {
        _client = client;
        _subscription = client.SessionChanges.Subscribe(change =>
        {
            lock (_states)
                _states.Add(change.State);
        });
        _work = Task.Run(WorkAsync);
    }

    public static async Task<WellBehavedClient> StartAsync(string server, CancellationToken cancellationToken)
    {
        CoordinationClient client = await Clients.ConnectAsync(server, TimeSpan.FromSeconds(10), cancellationToken);
        await client.CreateAsync(Beacon, cancellationToken: cancellationToken);
        return new WellBehavedClient(client);
    }

    /// <summary>Completes when the workload has run often enough to warm up the server.</summary>
    public async Task IsWarmAsync(CancellationToken cancellationToken) =>
        await (await Task.WhenAny(_isWarm.Task, _work).WaitAsync(Hang.Limit, cancellationToken));

    /// <summary>Stops the workload, and returns its latencies in milliseconds.</summary>
    /// <exception cref="Exception">The first failure of the workload.</exception>
    public async Task<ClientStatistics> StopAsync()
    {
        await _stopping.CancelAsync();
        await _work;
        Assert.DoesNotContain(_states, state => state is SessionState.Suspended or SessionState.Lost);
        return new ClientStatistics(Summary.Of(_latencies), Summary.Of(_watchLatencies));
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _work.ContinueWith(static _ => { }, TaskScheduler.Default);
        _subscription.Dispose();
        await _client.DisposeAsync();
        _stopping.Dispose();
    }

    private async Task WorkAsync()
    {
        await using IAsyncEnumerator<ZnodeView> beacon = _client.WatchAsync(Beacon, _stopping.Token).GetAsyncEnumerator();
        using var pace = new PeriodicTimer(Pace);
        try
        {
            Assert.True(await beacon.MoveNextAsync());
            for (int iteration = 1; ; iteration++)
            {
                await LiveOfAZnodeAsync(iteration);
                await LightTheBeaconAsync(iteration, beacon);
                if (iteration == WarmUpIterations)
                    _isWarm.SetResult();
                await pace.WaitForNextTickAsync(_stopping.Token);
            }
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            // The workload was stopped.
        }
    }

    private async Task LiveOfAZnodeAsync(int iteration)
    {
        CoordinationClient client = _client;
        ZnodePath path = $"/work-{iteration}";
        byte[] first = Payload(iteration, 0);
        byte[] second = Payload(iteration, 1);

        Znode created = await Measured(client.CreateAsync(path, first, new CreateOptions { Kind = CreateKind.Ephemeral }));
        Assert.Equal(client.Session.Id, created.Stat.EphemeralOwner);
        ZnodeStat set = await Measured(client.SetAsync(path, second, expectedVersion: 0));
        Assert.Equal(1, set.Version);
        Znode? read = await Measured(client.TryGetAsync(path));
        Assert.NotNull(read);
        Assert.Equal(second, read.Data.ToArray());
        Assert.Equal((created.Stat.Czxid, set.Mzxid), (read.Stat.Czxid, read.Stat.Mzxid));
        Task gone = client.WaitUntilDeletedAsync(path).AsTask();
        Assert.True(await Measured(client.DeleteAsync(path, expectedVersion: 1)));
        await gone.WaitAsync(Hang.Limit);
    }

    private async Task LightTheBeaconAsync(int iteration, IAsyncEnumerator<ZnodeView> beacon)
    {
        TimeSpan begun = BootClock.Now;
        await Measured(_client.SetAsync(Beacon, Payload(iteration, 2)));
        while (beacon.Current.Current is not { } seen || seen.Data.Length != 8 || BinaryPrimitives.ReadInt32BigEndian(seen.Data.Span) != iteration)
        {
            Assert.True(await beacon.MoveNextAsync());
            Assert.NotEqual(Freshness.Suspended, beacon.Current.Freshness);
        }

        _watchLatencies.Add((BootClock.Now - begun).TotalMilliseconds);
    }

    private async Task<T> Measured<T>(ValueTask<T> operation)
    {
        TimeSpan begun = BootClock.Now;
        T result = await operation.AsTask().WaitAsync(Hang.Limit);
        _latencies.Add((BootClock.Now - begun).TotalMilliseconds);
        return result;
    }

    private static byte[] Payload(int iteration, int step)
    {
        byte[] payload = new byte[8];
        BinaryPrimitives.WriteInt32BigEndian(payload, iteration);
        BinaryPrimitives.WriteInt32BigEndian(payload.AsSpan(4), step);
        return payload;
    }
}

/// <summary>The latencies that a well-behaved client measured.</summary>
/// <param name="Watches">The time from the start of a write until a watch stream delivers the change.</param>
internal sealed record ClientStatistics(Summary Operations, Summary Watches)
{
    public override string ToString() => $"operations {Operations}, watches {Watches}";
}

/// <summary>Latencies in milliseconds.</summary>
internal sealed record Summary(int Count, double Median, double P99, double Longest)
{
    public static Summary Of(List<double> values)
    {
        double[] ordered = [.. values.Order()];
        return ordered.Length == 0
            ? new Summary(0, 0, 0, 0)
            : new Summary(ordered.Length, ordered[ordered.Length / 2], ordered[ordered.Length * 99 / 100], ordered[^1]);
    }

    public override string ToString() => $"{Count} (median {Median:f1}, p99 {P99:f1}, max {Longest:f0} ms)";
}
