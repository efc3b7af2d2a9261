using System.Collections.Concurrent;
using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Recipes.Tests;

public abstract class PartitionerContract(RecipeFixture fixture) : RecipeContract(fixture)
{
    private const string Path = "/partitions";
    private static readonly string[] Partitions = [.. Enumerable.Range(0, 12).Select(static i => $"p{i}")];

    private readonly ConcurrentDictionary<string, string> _owners = new(StringComparer.Ordinal);
    private readonly ConcurrentQueue<string> _overlaps = new();

    [Fact]
    public async Task Partitions_are_divided_and_handed_over_and_none_has_two_owners()
    {
        using var endOne = new CancellationTokenSource();
        using var endTwo = new CancellationTokenSource();
        Task one = RunAsync(_one, "one", endOne.Token);
        await UntilAsync(static owners => owners.Count(static o => o == "one") == Partitions.Length, "one member owns all");

        Task two = RunAsync(_two, "two", endTwo.Token);
        await UntilAsync(
            static owners => owners.Length == Partitions.Length && owners.Distinct(StringComparer.Ordinal).Count() == 2,
            "both own partitions");
        await endOne.CancelAsync();
        await one.WaitAsync(Hang.Limit);
        await UntilAsync(static owners => owners.Count(static o => o == "two") == Partitions.Length, "the other owns all");
        await endTwo.CancelAsync();
        await two.WaitAsync(Hang.Limit);

        Assert.Empty(_overlaps);
        Assert.Empty(_owners);
        await RecipeFixture.UntilChildrenAsync(_one, Path + "/members", 0);
        foreach (string partition in Partitions)
            Assert.Empty(await RecipeFixture.ChildrenAsync(_one, $"{Path}/partitions/{partition}"));
    }

    [Fact]
    public async Task Partition_workers_resume_in_the_next_session_after_a_session_loss()
    {
        using var end = new CancellationTokenSource();
        Task one = RunAsync(_one, "one", end.Token);
        await UntilAsync(static owners => owners.Length == Partitions.Length, "one member owns all");

        await Fixture.EndSessionAsync(_one);
        await RecipeFixture.UntilAsync(
            async () =>
            {
                foreach (string partition in Partitions)
                {
                    if ((await RecipeFixture.ChildrenAsync(_two, $"{Path}/partitions/{partition}")).Count != 1)
                        return false;
                }

                return _owners.Count == Partitions.Length;
            },
            "the member owns all partitions again");
        await end.CancelAsync();
        await one.WaitAsync(Hang.Limit);
        Assert.Empty(_overlaps);
    }

    [Fact]
    public async Task A_partition_that_returns_to_a_member_waits_for_its_earlier_work_although_the_lock_is_free()
    {
        // The work of the even partitions is slow to stop.
        string[] names = [.. Enumerable.Range(0, 64).Select(static i => $"{(i % 2 == 0 ? "even" : "odd")}{i}")];
        ConcurrentDictionary<string, int> runs = new(StringComparer.Ordinal);
        ConcurrentDictionary<string, IFenced> stopping = new(StringComparer.Ordinal);
        var mayStop = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        static bool IsEven(string name) => name.StartsWith("even", StringComparison.Ordinal);
        using var end = new CancellationTokenSource();
        Task running = _one.CreatePartitioner(Path, names).RunAsync(WorkAsync, end.Token);
        await RecipeFixture.UntilAsync(() => runs.Count == names.Length, "one member owns all");

        await using (_two.CreateGroup(Path + "/members").Join())
        {
            await RecipeFixture.UntilAsync(() => stopping.Keys.Any(IsEven) && !stopping.Keys.All(IsEven), "some partitions have moved");
            foreach ((_, IFenced hold) in stopping.Where(static pair => IsEven(pair.Key)))
            {
                await _two.DeleteAsync(hold.HolderPath!.Value);
                await RecipeFixture.UntilCancelledAsync(hold.HandleLostToken);
            }
        }

        await RecipeFixture.UntilAsync(() => stopping.Keys.All(name => IsEven(name) || runs[name] > 1), "the odd partitions are back");
        mayStop.SetResult();
        await RecipeFixture.UntilAsync(() => stopping.Keys.All(name => runs[name] > 1), "all partitions are back");
        await end.CancelAsync();
        await running.WaitAsync(Hang.Limit);
        Assert.Empty(_overlaps);

        async Task WorkAsync(Partition partition, CancellationToken token)
        {
            if (!_owners.TryAdd(partition.Name, "one"))
                _overlaps.Enqueue(partition.Name);
            runs.AddOrUpdate(partition.Name, 1, static (_, count) => count + 1);
            await Task.Delay(Timeout.Infinite, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            stopping[partition.Name] = partition.Hold;
            if (IsEven(partition.Name))
                await mayStop.Task;
            _owners.TryRemove(partition.Name, out _);
        }
    }

    [Fact]
    public async Task Partition_locks_use_the_configured_identity()
    {
        using var end = new CancellationTokenSource();
        var identity = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        Task running = _one.CreatePartitioner(Path, ["p"], new() { Identity = "auditor" }).RunAsync(
            async (partition, token) =>
            {
                LockQueue queue = await _one.CreateLock(partition.Hold.HolderPath!.Value.Parent).InspectAsync(token);
                identity.TrySetResult(queue.Holder!.Identity);
                await Task.Delay(Timeout.Infinite, token);
            },
            end.Token);

        Assert.Equal("auditor", await identity.Task.WaitAsync(Hang.Limit));
        await end.CancelAsync();
        await running.WaitAsync(Hang.Limit);
    }

    private Task RunAsync(ICoordinationClient client, string name, CancellationToken end) =>
        client.CreatePartitioner(Path, Partitions).RunAsync(async (partition, token) =>
        {
            if (!_owners.TryAdd(partition.Name, name))
                _overlaps.Enqueue($"{partition.Name} by {name} and {_owners.GetValueOrDefault(partition.Name)}");
            try
            {
                await Task.Delay(Timeout.Infinite, token);
            }
            finally
            {
                _owners.TryRemove(partition.Name, out _);
            }
        }, end);

    private Task UntilAsync(Func<string[], bool> owners, string what) =>
        RecipeFixture.UntilAsync(() => owners([.. _owners.Values]), what);
}

public sealed class PartitionerInMemoryTests() : PartitionerContract(new FakeFixture())
{
    [Fact]
    public async Task A_partition_worker_that_throws_ObjectDisposedException_is_restarted()
    {
        await using var fixture = new FakeFixture();
        var time = new ObservedTimeProvider();
        var context = new RecipeContext(fixture.NewClient(), NullLogger.Instance, RecipeMetrics.Shared, time);
        var partitioner = new Partitioner(context, "/partitions", ["p"], new LockOptions());
        using var end = new CancellationTokenSource();
        int runs = 0;

        Task running = partitioner.RunAsync(
            (_, token) => Interlocked.Increment(ref runs) == 1 ? throw new ObjectDisposedException("a stream") : Task.Delay(Timeout.Infinite, token),
            end.Token);

        await time.AdvanceUntilAsync(TimeSpan.FromSeconds(1), () => Volatile.Read(ref runs) == 2, "the work has started again");
        await end.CancelAsync();
        await running.WaitAsync(Hang.Limit);
    }

    [Fact]
    public async Task A_worker_cancelled_by_the_loss_of_its_partition_logs_no_error()
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        var log = new FakeLogger();
        var partitioner = new Partitioner(new(client, log, RecipeMetrics.Shared, TimeProvider.System), "/partitions", ["p"], new LockOptions());
        using var end = new CancellationTokenSource();
        int runs = 0;

        await partitioner.RunAsync(
            async (partition, token) =>
            {
                if (++runs == 1)
                    await client.DeleteAsync(partition.Hold.HolderPath!.Value, null, null, token);
                else
                    await end.CancelAsync();
                await Task.Delay(Timeout.Infinite, token);
            },
            end.Token).WaitAsync(Hang.Limit);

        Assert.DoesNotContain(log.Collector.GetSnapshot(), static record => record.Level == LogLevel.Error);
    }
}

public sealed class PartitionerOnEmbeddedServerTests() : PartitionerContract(new EmbeddedFixture());

/// <summary>Every member computes the same owners, and a membership change moves as few partitions as possible.</summary>
public sealed class RendezvousHashTests
{
    private static readonly string[] Partitions = [.. Enumerable.Range(0, 1000).Select(static i => $"partition-{i}")];

    [Fact]
    public void Adding_a_member_moves_partitions_only_to_that_member()
    {
        string[] members = ["a", "b", "c", "d"];
        foreach (string partition in Partitions)
        {
            string? before = RendezvousHash.OwnerOf(members, partition);
            string? after = RendezvousHash.OwnerOf(members.Append("e"), partition);
            Assert.True(after == before || after == "e");
            Assert.Equal(before, RendezvousHash.OwnerOf(members.Reverse(), partition));
        }

        Assert.All(Partitions.CountBy(p => RendezvousHash.OwnerOf(members, p)!), static share => Assert.InRange(share.Value, 200, 300));
        Assert.Null(RendezvousHash.OwnerOf([], "x"));
    }
}
