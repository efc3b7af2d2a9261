using System.Collections.Concurrent;
using System.Reactive.Subjects;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Proof.Tests.Sdk;

/// <summary>Shares partitions among members whose sets differ and keep changing. Owners must not overlap.</summary>
/// <param name="isFixed">Whether each member has a fixed list, and rejoins to change it.</param>
internal sealed class PartitionWorkload(bool isFixed) : Workload(isFixed ? "fixed partitions" : "partitions")
{
    private readonly Dictionary<string, SectionRecorder> _sections =
        Enumerable.Range(0, 8).ToDictionary(static i => $"p{i}", static _ => new SectionRecorder(), StringComparer.Ordinal);

    private readonly ConcurrentDictionary<ProxiedClient, string[]> _finalSets = new();
    private readonly ConcurrentDictionary<(string Partition, ProxiedClient Owner), bool> _running = new();
    private volatile bool _isFinal;
    private int _members;

    /// <summary>Stops changing the sets, and waits until exactly the listed partitions run, each on a member that lists it.</summary>
    public Task WaitUntilCompleteAsync(CancellationToken stop)
    {
        _isFinal = true;
        return Eventually.HoldsAsync(
            () => _finalSets.Count == Volatile.Read(ref _members) && IsComplete(_running.Keys),
            Hang.Limit,
            () => $"the running partitions are {string.Join(", ", _running.Keys.Select(static run => run.Partition))}",
            stop);
    }

    public override Task<IEnumerable<string>> CheckAsync(ICoordinationClient client) =>
        Task.FromResult(_sections.Values.SelectMany(static sections => sections.ExclusionViolations()));

    protected override async Task StepAsync(ProxiedClient client, Random random, CancellationToken stop)
    {
        Interlocked.Increment(ref _members);
        await (isFixed ? RunFixedListsAsync(client, random, stop) : RunChangingListAsync(client, random, stop));
    }

    private async Task RunFixedListsAsync(ProxiedClient client, Random random, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            string[] set = NextSet(random);
            using var leave = CancellationTokenSource.CreateLinkedTokenSource(stop);
            Task running = client.Client.CreatePartitioner("/fixed", set).RunAsync((partition, token) => WorkAsync(client, partition, token), leave.Token);
            await Task.Delay(random.Next(100, 2000), CancellationToken.None);
            if (_isFinal)
                _finalSets[client] = set;
            else
                await leave.CancelAsync();
            await running;
        }
    }

    private string[] NextSet(Random random) => ["p0", .. _sections.Keys.Where(_ => random.Next(2) == 0)];

    private async Task RunChangingListAsync(ProxiedClient client, Random random, CancellationToken stop)
    {
        using var sets = new BehaviorSubject<string[]>(["p0"]);
        Task running = client.Client.CreatePartitioner("/partitions", sets).RunAsync((partition, token) => WorkAsync(client, partition, token), stop);
        while (!_isFinal && !running.IsCompleted)
        {
            sets.OnNext(NextSet(random));
            await Task.Delay(random.Next(100, 700), CancellationToken.None);
        }

        _finalSets[client] = sets.Value;
        await running;
    }

    private bool IsComplete(ICollection<(string Partition, ProxiedClient Owner)> runs) =>
        runs.All(run => _finalSets[run.Owner].Contains(run.Partition, StringComparer.Ordinal))
        && _finalSets.Values.SelectMany(static set => set).All(partition => runs.Count(run => run.Partition == partition) == 1);

    private async Task WorkAsync(ProxiedClient client, Partition partition, CancellationToken token)
    {
        _running[(partition.Name, client)] = true;
        await _sections[partition.Name].WorkUntilCanceledAsync(partition.Hold, () => CountStep(), token);
        _running.TryRemove((partition.Name, client), out _);
    }
}
