using System.Security.Cryptography;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

public sealed class PartitionFallbackTests
{
    // Their assignment takes over 4 KiB, even compressed.
    private static readonly string[] Names = [.. Enumerable.Range(0, 70).Select(static i => Convert.ToHexString(SHA512.HashData([(byte)i])))];

    [Theory]
    [InlineData("exceed a size limit")]
    [InlineData("MaxReplySize")]
    [InlineData("exceed a quota")]
    [InlineData("closes the connection")]
    public async Task All_partitions_run_with_a_warning_if_the_assignment_is_too_large(string reason)
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync(new()
        {
            Configure = options =>
            {
                options.EnforceQuota = true;
                options.MaxEphemeralBytes = 1 << 20;
                options.MaxRequestSize = reason == "closes the connection" ? 4096 : 65536;
            },
        });
        await using CoordinationClient client = FrozenTime.CreateClient(server.ConnectionString, options =>
        {
            options.MaxRequestSize = reason == "exceed a size limit" ? 4096 : 65536;
            options.MaxReplySize = reason == "MaxReplySize" ? 4096 : 65536;
        });
        if (reason == "exceed a quota")
        {
            await client.CreateOrSetAsync("/work/assignment", "");
            await client.CreateOrSetAsync("/zookeeper/quota/work/assignment/zookeeper_limits", "count=-1,bytes=-1=;byteHardLimit=1000");
            await client.CreateOrSetAsync("/zookeeper/quota/work/assignment/zookeeper_stats", "count=0,bytes=0");
        }

        await using PartitionInstances group = new();
        group.Start(client, Names);

        await group.UntilCountsAsync(Names.Length);
        Assert.Contains(reason, Assert.Single(group.Log.Problems()), StringComparison.Ordinal);
        Assert.Empty(group.Interrupted);
    }

    [Fact]
    public async Task The_warning_names_the_limit_on_a_sessions_ephemeral_znodes()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync(new() { Configure = static options => options.MaxEphemeralBytes = 2000 });
        await using CoordinationClient client = FrozenTime.CreateClient(server.ConnectionString);
        await client.CreateAsync("/" + new string('x', 1910), default, new() { Kind = CreateKind.Ephemeral });
        await using PartitionInstances group = new();

        group.Start(client, ["a"]);

        await group.UntilAsync(() => group.CountOf(3411) > 0);
        Assert.Contains("maxEphemeralBytesPerSession", group.Log.GetSnapshot().First(static record => record.Id.Id == 3411).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(7, false)]
    [InlineData(8, true)]
    public void A_deleted_assignment_is_stored_again_only_by_a_member_that_has_missed_a_write(long lastWrite, bool isStored)
    {
        var set = new PartitionSet(Names);
        PartitionGroupView absent = new([new("a", set.Digest), new("b", set.Digest)], PartitionAssignment.None, Version: 0)
        {
            Directory = new(PartitionInstances.Members, default, default(ZnodeStat) with { Mzxid = lastWrite }),
        };
        PartitionGroupView seen = absent with { Assignment = absent.Correction(set), Version = 1, Written = 7 };

        PartitionGroupView view = absent.After(absent.After(seen));

        Assert.Same(seen.Assignment, view.Assignment);
        Assert.Equal(isStored, view.Correction(set) is not null);
    }

    [Theory]
    [InlineData(ErrorCode.ConnectionLoss, 6, 0)]
    [InlineData(ErrorCode.NotReadOnly, 6, 0)]
    [InlineData(ErrorCode.NotReadOnly, 1, 1)]
    public async Task A_failed_write_means_hashing_only_if_an_empty_write_passes(ErrorCode error, int failures, int warnings)
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        client.Before = (operation, _, _) => operation == "multi" && Interlocked.Decrement(ref failures) >= 0
            ? throw (error == ErrorCode.ConnectionLoss ? new OutcomeUnknownException("Lost.") : new CoordinationException(error, "Full."))
            : Task.CompletedTask;
        var time = new ObservedTimeProvider();
        await using PartitionInstances group = new(time);
        group.Start(client, Names);

        await time.AdvanceUntilAsync(TimeSpan.FromSeconds(1), () => group.Owners.Count == Names.Length, "all partitions run");
        Assert.Equal(warnings, group.CountOf(3411));
    }

    [Fact]
    public async Task The_assignment_lasts_until_its_last_member_has_stopped()
    {
        await using var fixture = new EmbeddedFixture();
        ICoordinationClient client = await fixture.ConnectAsync();
        await using (PartitionInstances group = new())
        {
            group.Start(client, Names);
            group.Start(client, Names);
            await RecipeFixture.UntilChildrenAsync(client, PartitionInstances.Assignment, 2);
            await group.RequestStopAsync(0);
            await RecipeFixture.UntilChildrenAsync(client, PartitionInstances.Assignment, 1);
        }

        Assert.Empty(await RecipeFixture.ChildrenAsync(client, PartitionInstances.Assignment));
    }

    [Fact]
    public async Task A_running_member_stores_its_assignment_if_it_finds_the_trace_of_a_write_that_it_has_missed()
    {
        await using var fixture = new EmbeddedFixture();
        ICoordinationClient client = await fixture.ConnectAsync();
        await using PartitionInstances group = new();
        group.Start(client, ["a"]);
        await group.UntilCountsAsync(1);
        await client.DeleteRecursiveAsync(PartitionInstances.Assignment, includeEphemeral: true);

        await (await fixture.ConnectAsync()).CreateOrSetAsync(PartitionInstances.Members, "a note");

        await RecipeFixture.UntilAsync(async () => await client.ExistsAsync(PartitionInstances.Assignment) is { DataLength: > 0 }, "it is stored");
        Assert.Equal("a note", (await client.TryGetAsync(PartitionInstances.Members))!.ReadText());
    }

    [Fact]
    public async Task A_writer_with_an_outdated_view_undoes_neither_a_join_nor_a_newer_assignment()
    {
        await using var fixture = new EmbeddedFixture();
        ICoordinationClient client = await fixture.ConnectAsync();
        await using PartitionInstances group = new();
        group.Start(client, Names);
        group.Start(client, Names);
        await group.UntilCountsAsync(35, 35);
        var members = new Group(RecipeContext.Of(client), PartitionInstances.Members);
        PartitionGroupView view = await PartitionGroupView.Observe(RecipeContext.Of(client), members, static _ => { })
            .WaitForAsync(static _ => true, TestContext.Current.CancellationToken);
        Assert.Equal(view.Written, view.Directory!.Stat.Mzxid);
        var store = new AssignmentStore(client, members, new(client, PartitionInstances.Assignment, "writer", "web-1"));

        await store.CorrectAsync(view with { Members = view.Members.Remove(view.Members.Keys.First()) }, new(Names), CancellationToken.None);
        await store.CorrectAsync(view with { Assignment = PartitionAssignment.None, Version = 0 }, new(Names), CancellationToken.None);

        Assert.Equal(view.Version, (await client.ExistsAsync(store.Path))!.Value.Version);
    }
}
