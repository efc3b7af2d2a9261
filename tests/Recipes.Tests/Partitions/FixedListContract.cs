using Coordination.Client;
using Coordination.Testing;
using static Coordination.Recipes.Tests.PartitionInstances;

namespace Coordination.Recipes.Tests;

/// <summary>A partitioner with a fixed list stores its assignment only while it passes it to other members.</summary>
public abstract class FixedListContract(RecipeFixture fixture) : RecipeContract(fixture)
{
    private readonly ObservedTimeProvider _first = new();
    private int _writes;

    [Fact]
    public async Task A_single_instance_stores_no_assignment()
    {
        await using PartitionInstances group = new(_first);
        group.StartFixed(_one, Names(6));

        await group.UntilCountsAsync(6);

        Assert.Equal(["members", "partitions"], await RecipeFixture.ChildrenAsync(_one, PartitionInstances.Path));
    }

    [Fact]
    public async Task An_idle_group_stores_no_assignment_and_a_join_or_a_leave_still_moves_one_share()
    {
        await using PartitionInstances group = new(_first);
        await StartAsync(group, 48, 48);
        await StartAsync(group, 48, 24, 24);
        await StartAsync(group, 48, 16, 16, 16);
        await StartAsync(group, 48, 12, 12, 12, 12);
        await group.RequestStopAsync(1);
        await SettleAsync(group, 16, 16, 16);
        await group.RequestStopAsync(3);
        await SettleAsync(group, 24, 24);

        Assert.Equal(24 + 16 + 12 + 12 + 16, group.Interrupted.Count);
        Assert.All(await _one.CreateGroup(Members).GetMembersAsync(), static member => Assert.True(member.Data.IsEmpty));
        Assert.Empty(group.Log.Problems());
    }

    [Fact]
    public async Task An_instance_without_a_share_learns_the_assignment_and_takes_over_after_a_leave()
    {
        await using PartitionInstances group = new(_first);
        await StartAsync(group, 2, 2);
        await StartAsync(group, 2, 1, 1);
        await StartAsync(group, 2, 1, 1);

        await group.RequestStopAsync(1);

        await group.UntilAsync(() => group.Owners.Values.Order().SequenceEqual([0, 2]));
        Assert.Equal(2, group.Interrupted.Count);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_assignment_waits_for_a_slow_member_until_it_reads_or_leaves(bool reads)
    {
        await using PartitionInstances group = new(_first);
        await StartAsync(group, 6, 6);
        string id = PartitionMember.NewId(new PartitionSet(Names(6)).Digest);
        await using IPersistentNode slow = _two.CreateGroup(Members).Join(id);
        await group.UntilCountsAsync(3);

        await _first.WaitForTimerAsync(TimeSpan.FromMilliseconds(50));
        _first.Advance(TimeSpan.FromHours(1));
        await _first.WaitForTimerAsync(TimeSpan.FromMinutes(1));
        Assert.NotNull(await _one.ExistsAsync(Assignment));

        if (reads)
            await _two.CreateAsync($"{Assignment}/{id}.1.1", options: new() { Kind = CreateKind.Ephemeral });
        else
            await slow.DisposeAsync();
        await AdvanceUntilAsync(async () => await _one.ExistsAsync("/work/assignment") is null, "the assignment is deleted", TimeSpan.FromSeconds(10));
    }

    [Fact]
    public async Task A_slow_writer_keeps_the_znode_that_it_has_yet_to_write_and_a_changing_list_keeps_the_assignment()
    {
        await using PartitionInstances group = new(_first);
        await StartAsync(group, 6, 6);
        string child = $"{Assignment}/{Guid.NewGuid()}.1.0";
        await _two.CreateAsync(child, options: new() { Kind = CreateKind.Ephemeral, CreateParents = true });
        _first.Advance(TimeSpan.FromHours(1));

        group.Start(_two, Names(6), new ObservedTimeProvider());
        await group.UntilCountsAsync(3, 3);
        await _first.WaitForTimerAsync(TimeSpan.FromMilliseconds(50));
        _first.Advance(TimeSpan.FromHours(1));
        await _first.WaitForTimerAsync(TimeSpan.FromMinutes(1));

        Assert.NotNull(await _one.ExistsAsync(child));
    }

    /// <summary>Only the first instance's clock runs, so the others never act on a timeout.</summary>
    private async Task StartAsync(PartitionInstances group, int partitions, params int[] counts)
    {
        int before = (await RecipeFixture.ChildrenAsync(_one, Members)).Count;
        group.StartFixed(before % 2 == 0 ? _one : _two, Names(partitions), before == 0 ? _first : new ObservedTimeProvider());
        await (before == 0 ? group.UntilCountsAsync(counts) : SettleAsync(group, counts));
    }

    private async Task SettleAsync(PartitionInstances group, params int[] counts)
    {
        // Each write of the assignment also writes the members' parent.
        _writes++;
        await AdvanceUntilAsync(async () => (await _one.ExistsAsync(Members))!.Value.Version >= _writes, "the assignment is stored");
        await group.UntilCountsAsync(counts);
        await AdvanceUntilAsync(async () => await _one.ExistsAsync("/work/assignment") is null, "the assignment is deleted");
    }

    private Task AdvanceUntilAsync(Func<Task<bool>> condition, string what, TimeSpan? step = null) => RecipeFixture.UntilAsync(
        () =>
        {
            _first.Advance(step ?? TimeSpan.FromMilliseconds(10));
            return condition();
        },
        what);
}

public sealed class FixedListOnEmbeddedServerTests() : FixedListContract(new EmbeddedFixture());
