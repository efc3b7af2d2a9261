using System.Reactive.Subjects;
using System.Text;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;
using static Coordination.Recipes.Tests.PartitionInstances;

namespace Coordination.Recipes.Tests;

public abstract class PartitionSharingContract(RecipeFixture fixture) : RecipeContract(fixture)
{
    [Fact]
    public async Task Counts_are_even_and_a_join_or_a_leave_moves_one_share_with_one_write()
    {
        await using PartitionInstances group = new();
        for (int i = 0; i < 3; i++)
            group.Start(_one, Names(48));
        await group.UntilCountsAsync(16, 16, 16);
        group.Interrupted.Clear();
        int version = (await _one.ExistsAsync(Assignment))!.Value.Version;

        group.Start(_two, Names(48));
        await group.UntilCountsAsync(12, 12, 12, 12);
        await group.RequestStopAsync(0);
        await group.UntilCountsAsync(16, 16, 16);

        Assert.Equal(12 + 12, group.Interrupted.Count);
        Assert.Equal(version + 2, (await _one.ExistsAsync(Assignment))!.Value.Version);
        Assert.Empty(group.Log.Problems());
    }

    [Fact]
    public async Task Partitions_that_only_one_instance_lists_run_there()
    {
        await using PartitionInstances group = new();
        group.Start(_one, Names(6));
        group.Start(_one, Names(6));
        group.Start(_two, Names(18));

        await group.UntilCountsAsync(14, 2, 2);
        Assert.All(Names(18)[6..], name => Assert.Equal(2, group.Owners[name]));
    }

    [Fact]
    public async Task A_partition_runs_from_when_the_first_instance_lists_it_until_the_last_one_removes_it()
    {
        await using PartitionInstances group = new();
        BehaviorSubject<string[]> first = group.Start(_one, Names(8)), second = group.Start(_two, Names(8));
        await group.UntilCountsAsync(4, 4);
        group.Interrupted.Clear();

        first.OnNext(Names(9));
        await group.UntilCountsAsync(5, 4);
        second.OnNext(Names(9));
        first.OnNext(Names(8));
        await group.UntilAsync(() => group.Owners.GetValueOrDefault("p8") == 1);
        second.OnNext(Names(8));
        await group.UntilCountsAsync(4, 4);

        Assert.Equal(["p8", "p8"], group.Interrupted);
    }

    [Fact]
    public async Task Neither_hung_work_nor_a_crashed_member_delays_other_partitions()
    {
        // This member is the first that should write, but never does.
        byte[] digest = Encoding.UTF8.GetBytes(new PartitionSet(Names(12)).Digest);
        await using IPersistentNode crashed = _two.CreateGroup(Members).Join(PartitionMember.NewId(new('0', PartitionSet.DigestLength)), digest);
        await crashed.WaitUntilPresentAsync();
        await using PartitionInstances group = new();
        group.Start(_one, Names(12));
        group.Start(_two, Names(12));
        await group.UntilCountsAsync(4, 4);
        var mayStop = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        string hung = group.Owners.First(static owner => owner.Value == 0).Key;
        group.Stopping = name => name == hung ? mayStop.Task : Task.CompletedTask;

        await group.RequestStopAsync(0);
        await group.UntilAsync(() => group.Owners.Values.Count(static index => index == 1) >= 5);
        await crashed.DisposeAsync();
        await group.UntilCountsAsync(11, 1);
        mayStop.SetResult();
        await group.UntilCountsAsync(12);
    }

    [Fact]
    public async Task The_group_hashes_without_a_warning_while_a_released_member_is_in_it()
    {
        await using PartitionInstances group = new();
        group.Start(_one, Names(40));
        group.Start(_two, Names(40));
        await group.UntilCountsAsync(20, 20);

        await using (IPersistentNode released = _two.CreateGroup(Members).Join("released"))
        {
            await released.WaitUntilPresentAsync();
            IReadOnlyList<string> ids = await RecipeFixture.ChildrenAsync(_two, Members);
            var expected = Names(40).Where(name => RendezvousHash.OwnerOf(ids, name) != "released").ToHashSet(StringComparer.Ordinal);
            await group.UntilAsync(() => expected.SetEquals(group.Owners.Keys));
            await RecipeFixture.UntilAsync(async () => await _two.ExistsAsync(Assignment) is not { DataLength: > 0 }, "the assignment is cleared");
        }

        await group.UntilCountsAsync(20, 20);
        Assert.Empty(group.Log.Problems());
    }

    [Theory]
    [InlineData(Permissions.Write)]
    [InlineData(Permissions.Create)]
    public async Task A_denied_write_means_hashing_until_the_permission_is_granted(Permissions denied)
    {
        await _one.CreateOrSetAsync(Assignment, "");
        await _one.SetAclAsync(Assignment, [new(Permissions.All & ~denied, "world", "anyone")]);
        var time = new ObservedTimeProvider();
        await using PartitionInstances group = new(time);
        group.Start(_one, Names(6));
        await group.UntilCountsAsync(6);
        await time.AdvanceToTimerAsync(AssignmentKeeper.ProbeInterval);
        await time.WaitForTimerAsync(AssignmentKeeper.ProbeInterval);

        await _one.SetAclAsync(Assignment, Acl.Open);
        time.Advance(AssignmentKeeper.ProbeInterval);
        await RecipeFixture.UntilAsync(async () => await _one.ExistsAsync(Assignment) is { DataLength: > 0 }, "the assignment is stored");

        Assert.Contains("access is denied", Assert.Single(group.Log.Problems()), StringComparison.Ordinal);
        Assert.Empty(group.Interrupted);
    }

    [Fact]
    public async Task A_member_that_may_not_write_its_own_znode_can_change_its_set()
    {
        await using PartitionInstances group = new();
        BehaviorSubject<string[]> source = group.Start(_one, Names(2));
        await group.UntilCountsAsync(2);
        string id = Assert.Single(await RecipeFixture.ChildrenAsync(_one, Members));
        await _one.SetAclAsync($"{Members}/{id}", [new(Permissions.Read, "world", "anyone")]);

        source.OnNext(Names(3));

        await group.UntilCountsAsync(3);
        Assert.Empty(group.Interrupted);
        Assert.Empty(group.Log.Problems());
    }

    [Fact]
    public async Task A_member_that_may_not_read_the_assignment_makes_the_group_hash()
    {
        await _one.CreateOrSetAsync(Assignment, "");
        await _one.SetAclAsync(Assignment, [new(Permissions.All & ~Permissions.Read, "world", "anyone")]);
        var time = new ObservedTimeProvider();
        await using PartitionInstances group = new(time);
        group.Start(_one, Names(6));

        await group.UntilCountsAsync(6);
        Znode member = Assert.Single(await new Group(RecipeContext.Of(_one), Members).ReadZnodesAsync(CancellationToken.None));
        Assert.True(PartitionMember.IsHashing(PartitionMember.DigestOf(member)));
        Assert.True(member.Data.IsEmpty);

        await _one.SetAclAsync(Assignment, Acl.Open);
        await time.AdvanceToTimerAsync(AssignmentKeeper.ProbeInterval);
        await RecipeFixture.UntilAsync(async () => await _one.ExistsAsync(Assignment) is { DataLength: > 0 }, "the assignment is stored");
        Assert.Contains("cannot read", Assert.Single(group.Log.Problems()), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_member_that_hashes_says_so_again_after_it_has_rejoined()
    {
        await _one.CreateOrSetAsync(Assignment, "a note");
        await using PartitionInstances group = new();
        group.Start(_one, Names(3));
        await group.UntilCountsAsync(3);
        string member = $"{Members}/{Assert.Single(await RecipeFixture.ChildrenAsync(_one, Members))}";

        await _two.DeleteAsync(member);

        await RecipeFixture.UntilAsync(
            async () => await _two.TryGetAsync(member) is { } znode && PartitionMember.IsHashing(PartitionMember.DigestOf(znode)), "the member hashes");
        await group.UntilCountsAsync(3);
    }

    [Fact]
    public async Task Other_data_in_the_assignments_znode_is_kept()
    {
        await _one.CreateOrSetAsync(Assignment, "a note");
        await using PartitionInstances group = new();
        group.Start(_one, Names(3));

        await group.UntilCountsAsync(3);
        Assert.Equal("a note", (await _one.TryGetAsync(Assignment))!.ReadText());
        Assert.Equal(1, group.CountOf(3411));
    }

    [Fact]
    public async Task Unusual_names_run_and_a_group_at_the_same_path_has_no_extra_member()
    {
        string[] names = ["a/b", "..", "100%", "größe", "A", "a b", "\0\n", "😀", "half\ud83d"];
        await using PartitionInstances group = new();
        group.Start(_one, [.. names, "", null!, "A"]);

        await group.UntilCountsAsync(names.Length);
        Assert.All(names, name => Assert.True(group.Owners.ContainsKey(name)));
        Assert.Equal(1, group.CountOf(3415));
        Assert.Empty(await _one.CreateGroup(PartitionInstances.Path).GetMembersAsync());

        // Released versions take any child with data for a member.
        foreach (string child in await RecipeFixture.ChildrenAsync(_one, PartitionInstances.Path))
            Assert.Equal(0, (await _one.ExistsAsync($"{PartitionInstances.Path}/{child}"))!.Value.DataLength);
    }
}

public sealed class PartitionSharingOnEmbeddedServerTests() : PartitionSharingContract(new EmbeddedFixture());
