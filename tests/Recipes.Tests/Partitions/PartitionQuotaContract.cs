using System.Reactive.Subjects;
using Coordination.Client;
using Coordination.Testing;
using static System.FormattableString;
using static Coordination.Recipes.Tests.PartitionInstances;

namespace Coordination.Recipes.Tests;

/// <summary>Runs a group under a hard quota. The server must enforce quotas.</summary>
public abstract class PartitionQuotaContract : IAsyncLifetime
{
    private const int Partitions = 12;

    // The group's path, its two directories, and a lock and its holder for each partition.
    private const int WithoutMembers = 3 + (2 * Partitions);
    private const string Quota = "/zookeeper/quota/work";

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private CoordinationClient _client = null!;
    private IAsyncDisposable _server = null!;

    private int LockBytes => RecipeContext.Of(_client).LockIdentity.Data(activity: null).Length;

    public async ValueTask InitializeAsync()
    {
        (_server, _client) = await StartAsync();
        await _client.CreateAsync("/work");
        await _client.CreateOrSetAsync($"{Quota}/zookeeper_limits", "count=-1,bytes=-1");
        await _client.CreateOrSetAsync($"{Quota}/zookeeper_stats", "count=0,bytes=0");
    }

    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        await _client.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(4)]
    public async Task Instances_join_and_work_if_the_quota_has_room_for_their_znodes_and_locks(int spare)
    {
        await LimitAsync("count", WithoutMembers + 3 + spare);
        var time = new ObservedTimeProvider();
        await using PartitionInstances group = new(time);
        await StartThreeAsync(group, Members, time);

        await group.RequestStopAsync(0);
        await time.AdvanceUntilAsync(RetryDelay, () => group.Owners.Values.Count(static index => index > 0) == Partitions, "the others take over");
    }

    [Theory]
    [InlineData(0)]
    [InlineData(50)]
    [InlineData(200)]
    public async Task Instances_join_and_work_if_the_quota_has_room_for_the_bytes_of_their_locks(int spare)
    {
        await LimitAsync("byte", (Partitions * LockBytes) + spare);
        var time = new ObservedTimeProvider();
        await using PartitionInstances group = new(time);

        await StartThreeAsync(group, Members, time);
    }

    [Theory]
    [InlineData("count", 0)]
    [InlineData("count", 3)]
    [InlineData("byte", 0)]
    public async Task Two_groups_work_if_the_quota_has_room_for_their_members_and_locks(string limit, int spare)
    {
        await LimitAsync(limit, spare + (limit == "count" ? 1 + (2 * (WithoutMembers + 3)) : 2 * Partitions * LockBytes));
        var time = new ObservedTimeProvider();
        await using PartitionInstances first = new(time, "/work/w"), second = new(time, "/work/v");

        await StartThreeAsync(first, "/work/w/members", time);
        await StartThreeAsync(second, "/work/v/members", time);

        await time.AdvanceUntilAsync(RetryDelay, () => first.Owners.Count == Partitions, "the first group still works");
    }

    [Theory]
    [InlineData("lock")]
    [InlineData("member")]
    public async Task Another_recipe_of_the_client_gets_the_assignments_room(string recipe)
    {
        await LimitAsync("count", WithoutMembers + 1 + 3);
        var time = new ObservedTimeProvider();
        await using PartitionInstances group = new(time);
        group.Start(_client, Names(Partitions));
        await group.UntilCountsAsync(Partitions);

        await using IPersistentNode? member = recipe == "member" ? _client.CreateGroup("/work/team").Join() : null;
        if (member is null)
            await Assert.ThrowsAsync<CoordinationException>(async () => await _client.CreateLock("/work/lock").AcquireAsync());

        await AdvanceUntilAsync(time, async () => await _client.ExistsAsync("/work/assignment") is null);
        if (member is null)
            await (await _client.CreateLock("/work/lock").AcquireAsync()).DisposeAsync();
        else
            await member.WaitUntilPresentAsync().AsTask().WaitAsync(Hang.Limit);
        Assert.Empty(group.Interrupted);
    }

    [Fact]
    public async Task A_refused_partition_that_moves_away_leaves_the_client_healthy()
    {
        await using PartitionInstances group = new(new ObservedTimeProvider());
        BehaviorSubject<string[]> source = group.Start(_client, Names(1));
        await group.UntilCountsAsync(1);
        await LimitAsync("count", 1);
        source.OnNext(Names(2));
        await group.UntilAsync(() => HealthProblem.Of(_client).Length > 0);

        source.OnNext(Names(1));

        await group.UntilAsync(() => HealthProblem.Of(_client).Length == 0);
    }

    [Fact]
    public async Task A_refusal_by_another_quota_leaves_the_assignment_alone()
    {
        await _client.CreateAsync("/full");
        await _client.CreateOrSetAsync("/zookeeper/quota/full/zookeeper_limits", "count=-1,bytes=-1=;countHardLimit=1");
        await _client.CreateOrSetAsync("/zookeeper/quota/full/zookeeper_stats", "count=1,bytes=0");
        await LimitAsync("count", WithoutMembers + 1 + 3 + 1);
        var time = new ObservedTimeProvider();
        await using PartitionInstances group = new(time);
        group.Start(_client, Names(Partitions));
        await group.UntilCountsAsync(Partitions);

        // The second delay begins only after the first check has ended.
        for (int refusal = 0; refusal < 2; refusal++)
        {
            await Assert.ThrowsAsync<CoordinationException>(async () => await _client.CreateLock("/full/lock").AcquireAsync());
            await time.AdvanceToTimerAsync(AssignmentEviction.Delay);
        }

        Assert.NotNull(await _client.ExistsAsync(Assignment));
        Assert.Empty(group.Log.Problems());
    }

    [Fact]
    public async Task A_quota_that_stays_full_interrupts_nothing_and_the_join_moves_one_share_when_there_is_room()
    {
        await using PartitionInstances group = new();
        group.Start(_client, Names(Partitions));
        group.Start(_client, Names(Partitions));
        await group.UntilCountsAsync(6, 6);
        group.Interrupted.Clear();
        await LimitAsync("count", 1);

        // This clock stops before the join succeeds, so the new member cannot store an assignment before the others.
        var time = new ObservedTimeProvider();
        group.Start(_client, Names(Partitions), time);
        await time.AdvanceToTimerAsync(RetryDelay);
        await RecipeFixture.UntilAsync(async () => await _client.ExistsAsync("/work/assignment") is null, "the assignment is deleted");
        await time.WaitForTimerAsync(RetryDelay);
        await LimitAsync("count", 100_000);
        time.Advance(RetryDelay);

        await group.UntilCountsAsync(4, 4, 4);
        Assert.Equal((4, 0, 1), (group.Interrupted.Count, group.CountOf(3412), group.CountOf(3419)));
    }

    [Fact]
    public async Task A_join_above_a_byte_quota_interrupts_nothing_and_gets_its_share_when_there_is_room()
    {
        var time = new ObservedTimeProvider();
        await using PartitionInstances group = new(time);
        group.Start(_client, Names(Partitions));
        group.Start(_client, Names(Partitions));
        await time.AdvanceUntilAsync(RetryDelay, () => IsEven(2), "two instances share the partitions");
        group.Interrupted.Clear();
        await LimitAsync("byte", 1);

        group.Start(_client, Names(Partitions));
        await time.AdvanceUntilAsync(RetryDelay, () => group.CountOf(3411) + group.CountOf(3010) >= 3, "all instances are refused");

        Assert.Equal((0, 0), (group.Interrupted.Count, group.CountOf(3411)));
        await group.UntilAsync(() => HealthProblem.Of(_client).Length > 0);
        await LimitAsync("byte", 100_000);
        await time.AdvanceUntilAsync(RetryDelay, () => IsEven(3) && HealthProblem.Of(_client).Length == 0, "three instances share the partitions");

        bool IsEven(int instances) => group.Owners.Values.CountBy(static index => index).Count(count => count.Value == Partitions / instances) == instances;
    }

    [Fact]
    public async Task A_lock_that_the_quota_refuses_interrupts_no_other_partition()
    {
        await using PartitionInstances group = new();
        group.Start(_client, Names(Partitions));
        group.Start(_client, Names(Partitions));
        await group.UntilCountsAsync(6, 6);
        group.Interrupted.Clear();
        await LimitAsync("count", 1);

        await _client.DeleteAsync($"/work/partitions/p0/{(await RecipeFixture.ChildrenAsync(_client, "/work/partitions/p0"))[0]}");
        await RecipeFixture.UntilAsync(async () => await _client.ExistsAsync("/work/assignment") is null, "the assignment is deleted");
        await LimitAsync("count", 100);

        await group.UntilAsync(() => group.Owners.Count == Partitions);
        Assert.Equal(["p0"], group.Interrupted);
    }

    [Theory]
    [InlineData("count")]
    [InlineData("byte")]
    public async Task Instances_that_stop_above_a_quota_interrupt_only_their_own_partitions(string limit)
    {
        await using PartitionInstances group = new();
        for (int i = 0; i < 4; i++)
            group.Start(_client, Names(48));
        await group.UntilCountsAsync(12, 12, 12, 12);
        group.Interrupted.Clear();
        await LimitAsync(limit, 1);

        await group.RequestStopAsync(0);
        await group.UntilAsync(() => group.CountOf(3419) + group.CountOf(3411) > 0);
        await group.RequestStopAsync(1);
        await group.UntilAsync(() => group.Owners.Values.All(static index => index > 1));
        await RecipeFixture.UntilChildrenAsync(_client, Members, 2);
        await LimitAsync(limit, 100_000);

        await group.UntilAsync(() => group.Owners.Count == 48);
        Assert.Equal((24, 0), (group.Interrupted.Count, group.CountOf(3411)));
    }

    [Fact]
    public async Task After_a_leave_a_deleted_assignment_is_stored_again_when_the_locks_have_their_room()
    {
        var time = new ObservedTimeProvider();
        await using PartitionInstances group = new();
        group.Start(_client, Names(Partitions), time);
        await group.UntilCountsAsync(Partitions);
        group.Start(_client, Names(Partitions));
        await group.UntilCountsAsync(6, 6);
        await RecipeFixture.UntilChildrenAsync(_client, Assignment, 2);
        await _client.DeleteRecursiveAsync("/work/assignment", includeEphemeral: true);

        await group.RequestStopAsync(1);
        await group.UntilCountsAsync(Partitions);

        Assert.Null(await _client.ExistsAsync(Assignment));
        await time.AdvanceToTimerAsync(AssignmentKeeper.ProbeInterval);
        await RecipeFixture.UntilAsync(async () => await _client.ExistsAsync(Assignment) is { DataLength: > 0 }, "the assignment is stored");
    }

    [Fact]
    public async Task A_failing_instance_keeps_its_share_with_one_warning_if_the_quota_is_nearly_full()
    {
        var time = new ObservedTimeProvider();
        await using PartitionInstances group = new();
        group.Start(_client, Names(Partitions));
        await group.UntilCountsAsync(Partitions);
        group.Start(_client, Names(Partitions), time);
        await time.AdvanceUntilAsync(group.UntilCountsAsync(Partitions / 2, Partitions / 2), TimeSpan.FromMilliseconds(100));
        Znode stored = (await _client.TryGetAsync(Assignment))!;
        await LimitAsync("byte", stored.Data.Length + (Partitions * LockBytes) + 500);
        group.Throws = static index => index == 1;
        group.Break(1);

        await AdvanceUntilAsync(time, () => Task.FromResult(group.CountOf(3426) > 0 || group.CountOf(3424) > 0));
        DateTimeOffset end = time.GetUtcNow() + (2 * AssignmentKeeper.ProbeInterval);
        await time.AdvanceUntilAsync(TimeSpan.FromSeconds(10), () => time.GetUtcNow() > end, "the instance has tried again");

        Assert.Equal((1, 0), (group.CountOf(3426), group.CountOf(3424)));
        Assert.Equal(stored.Stat.Version, (await _client.TryGetAsync(Assignment))!.Stat.Version);
        Assert.Empty(HealthProblem.Of(_client));
    }

    protected abstract Task<(IAsyncDisposable Server, CoordinationClient Client)> StartAsync();

    private static Task AdvanceUntilAsync(ObservedTimeProvider time, Func<Task<bool>> condition) => RecipeFixture.UntilAsync(
        () =>
        {
            time.Advance(RetryDelay);
            return condition();
        },
        "every instance has joined, and every partition runs");

    private async Task StartThreeAsync(PartitionInstances group, string members, ObservedTimeProvider time)
    {
        for (int count = 1; count <= 3; count++)
        {
            group.Start(_client, Names(Partitions));
            await AdvanceUntilAsync(time, async () => (await RecipeFixture.ChildrenAsync(_client, members)).Count == count
                && group.Owners.Count == Partitions && HealthProblem.Of(_client).Length == 0);
        }
    }

    private async Task LimitAsync(string kind, int limit) =>
        await _client.CreateOrSetAsync($"{Quota}/zookeeper_limits", Invariant($"count=-1,bytes=-1=;{kind}HardLimit={limit}"));
}

public sealed class PartitionQuotaOnEmbeddedServerTests : PartitionQuotaContract
{
    protected override async Task<(IAsyncDisposable Server, CoordinationClient Client)> StartAsync()
    {
        Server.EmbeddedServer server = await FrozenTime.StartServerAsync(new() { Configure = static options => options.EnforceQuota = true });
        return (server, FrozenTime.CreateClient(server.ConnectionString));
    }
}
