using System.Text;
using Coordination.Testing;
using static Coordination.Recipes.Tests.PartitionInstances;

namespace Coordination.Recipes.Tests;

/// <summary>An instance that restarts faster than its sessions expire always has a dead member in the group.</summary>
public abstract class CrashLoopContract(RecipeFixture fixture) : RecipeContract(fixture)
{
    private const int StandingIn = 3421;
    private const int CrashLoop = 3422;
    private const int StandbyEnded = 3425;

    private static readonly TimeSpan FreeLimit = TimeSpan.FromSeconds(6);

    private readonly ObservedTimeProvider _time = new();

    [Fact]
    public async Task The_oldest_instance_runs_a_partition_of_dead_members_until_a_live_owner_wants_it()
    {
        await using PartitionInstances group = new();
        group.Start(_one, Names(2), _time);
        IPersistentNode dead = await LoopAsync(group);

        await _time.AdvanceToTimerAsync(FreeLimit);
        await group.UntilCountsAsync(2);
        group.Interrupted.Clear();
        dead = await RestartAsync(dead);
        await RecipeFixture.UntilAsync(IsLoopReportedAsync, "the loop is reported");
        var clock = new ObservedTimeProvider();
        group.StartFixed(_two, Names(2), clock);
        await RecipeFixture.UntilAsync(async () => (await RecipeFixture.ChildrenAsync(_one, Members)).Count == 3, "the instance has joined");
        await clock.AdvanceUntilAsync(TimeSpan.FromSeconds(10), () => group.CountOf(StandbyEnded) == 1, "the instance no longer stands by");
        await dead.DisposeAsync();

        await clock.AdvanceUntilAsync(group.UntilCountsAsync(1, 1), TimeSpan.FromMilliseconds(100));
        Assert.Single(group.Interrupted);
        Assert.Equal(2, group.Log.Problems().Length);
        Assert.Equal((1, 1), (group.CountOf(StandingIn), group.CountOf(CrashLoop)));
    }

    [Fact]
    public async Task An_owner_that_rests_between_two_runs_keeps_its_partition()
    {
        await using PartitionInstances group = new();
        group.Start(_one, Names(2), _time);
        await using IPersistentNode owner = await LoopAsync(group);
        string name = Assert.Single(Names(2).Except(group.Owners.Keys, StringComparer.Ordinal));

        for (int run = 0; run < 3; run++)
        {
            await _time.WaitForTimerAsync(FreeLimit);
            _time.Advance(FreeLimit - TimeSpan.FromSeconds(1));
            await _two.CreateAsync($"/work/partitions/{name}/lock-0000000000", default, new() { CreateParents = true });
            await _two.DeleteAsync($"/work/partitions/{name}/lock-0000000000");
        }

        await _time.WaitForTimerAsync(FreeLimit);
        Assert.Single(group.Owners);
        Assert.Single(group.Log.Problems());
        Assert.Equal(1, group.CountOf(CrashLoop));
    }

    [Fact]
    public async Task An_instance_that_becomes_the_owner_waits_for_its_own_lost_run()
    {
        await using PartitionInstances group = new();
        group.Start(_one, Names(2), _time);
        IPersistentNode dead = await LoopAsync(group);
        string name = Assert.Single(Names(2).Except(group.Owners.Keys, StringComparer.Ordinal));
        await _time.AdvanceToTimerAsync(FreeLimit);
        await group.UntilCountsAsync(2);
        var mayStop = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        group.Stopping = _ => mayStop.Task;
        string guard = $"/work/partitions/{name}";
        await _two.DeleteAsync($"{guard}/{Assert.Single(await RecipeFixture.ChildrenAsync(_two, guard))}");

        await dead.DisposeAsync();
        await RecipeFixture.UntilAsync(async () => await ReadAssignmentAsync() is { Shares.Length: 1 }, "the instance owns both");
        await _one.SyncAsync(guard);
        IReadOnlyList<string> early = await RecipeFixture.ChildrenAsync(_one, guard);
        mayStop.SetResult();

        Assert.Empty(early);
        await RecipeFixture.UntilAsync(async () => await RecipeFixture.ChildrenAsync(_two, guard) is [_], "the owner has the lock");
    }

    [Theory]
    [InlineData(20, 20)]
    [InlineData(21, 0)]
    public void An_instance_stands_in_only_for_a_short_list(int partitions, int watched)
    {
        RecipeContext context = RecipeContext.Of(_one) with { Time = _time };
        using var failures = new FailureTracker(context, RecipeNames.Partition, PartitionInstances.Path, "self");
        var standIn = new PartitionStandIn(context, new(context, PartitionInstances.Path, new(), static (_, _) => Task.CompletedTask, failures));
        var set = new PartitionSet(Names(partitions));
        HashSet<string> names = [];

        foreach (string other in (string[])["a", "b", "c", "d"])
        {
            PartitionGroupView view = new([new("self", set.Digest), new(other, set.Digest)], PartitionAssignment.None, Version: 0) { Oldest = "self" };
            names = standIn.Update(new(view, set), "self");
        }

        Assert.Equal(watched, names.Count);
    }

    /// <summary>Returns the third dead member, which has inherited one of two partitions.</summary>
    private async Task<IPersistentNode> LoopAsync(PartitionInstances group)
    {
        await group.UntilCountsAsync(2);
        IPersistentNode first = await JoinAsync();
        await UntilOwnerAsync(first);
        await group.UntilCountsAsync(1);
        return await RestartAsync(await RestartAsync(first));
    }

    private async Task<IPersistentNode> RestartAsync(IPersistentNode dead)
    {
        IPersistentNode next = await JoinAsync();
        await dead.DisposeAsync();
        await UntilOwnerAsync(next);
        return next;
    }

    // With the highest ID, the live instance writes the assignment without a delay.
    private async Task<IPersistentNode> JoinAsync()
    {
        byte[] digest = Encoding.UTF8.GetBytes(new PartitionSet(Names(2)).Digest);
        IPersistentNode member = _two.CreateGroup(Members).Join(PartitionMember.NewId(new('f', PartitionSet.DigestLength)), digest);
        await member.WaitUntilPresentAsync();
        return member;
    }

    private Task UntilOwnerAsync(IPersistentNode member) => RecipeFixture.UntilAsync(
        async () => (await ReadAssignmentAsync())?.PartitionsOf(member.Path.Name).Any() ?? false, "the dead member has a partition");

    private async Task<bool> IsLoopReportedAsync() =>
        (await new Group(RecipeContext.Of(_two), Members).ReadZnodesAsync(CancellationToken.None)).Any(static one => MemberNotes.Of(one).SeesCrashLoop);

    private async Task<PartitionAssignment?> ReadAssignmentAsync() =>
        await _two.TryGetAsync(Assignment) is { } znode ? PartitionAssignment.Read(znode.Data) : null;
}

public sealed class CrashLoopOnEmbeddedServerTests() : CrashLoopContract(new EmbeddedFixture());
