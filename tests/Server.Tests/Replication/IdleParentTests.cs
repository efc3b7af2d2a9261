using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;

namespace Coordination.Server.Tests.Replication;

/// <summary>The leader deletes the parents that queue entries have created.</summary>
public sealed class IdleParentTests
{
    private const int Wait = IdleParents.Wait + IdleParents.BatchWait;
    private const int ReusedWait = IdleParents.ReusedWait + IdleParents.BatchWait;

    private static readonly ReplicaOptions Options = new() { TickMilliseconds = 200_000, Rules = new WriteRules { EnforceQuota = true } };

    private ReplicaDriver _driver = null!;
    private TestClient _client = null!;

    public IdleParentTests() => Start(Options);

    [Fact]
    public void Idle_parents_are_deleted_together_after_a_second_and_the_base_path_stays()
    {
        _client.EnterAndLeave("/locks/a");
        _client.EnterAndLeave("/locks/b/c");
        _client.Enter("/locks/held");
        Assert.Equal(_driver.Now + Wait, _driver.Replica.NextTickAt);

        _driver.Advance(IdleParents.Wait - 1);
        Assert.Equal(["a", "b", "held"], _client.Children("/locks"));
        int transactions = _driver.Log.Count;
        _driver.Advance(IdleParents.BatchWait + 1);

        Assert.Equal(["held"], _client.Children("/locks"));
        Assert.Equal(1, _driver.Log.Count - transactions);
        _client.Delete("/locks/held/q0000000000");
        _driver.Advance(ReusedWait);
        Assert.Empty(_client.Children("/locks"));
    }

    [Fact]
    public void A_parent_that_was_used_again_stays_for_ten_seconds_after_its_last_use()
    {
        for (int i = 0; i < 3; i++)
        {
            _client.EnterAndLeave("/locks/a");
            _driver.Advance(i == 0 ? 0 : IdleParents.ReusedWait - 1);
        }

        Assert.Equal(6, _client.Stat("/locks/a").Cversion);
        _driver.Advance(IdleParents.BatchWait + 1);
        Assert.Empty(_client.Children("/locks"));
    }

    [Fact]
    public void A_parent_is_deleted_after_the_session_of_its_holder_has_ended()
    {
        TestClient holder = _driver.Connect();
        holder.Enter("/locks/a");
        holder.Call(OpCode.CloseSession, default(EmptyRecord));

        _driver.Advance(Wait);

        Assert.Empty(_client.Children("/locks"));
    }

    [Fact]
    public void A_parent_stays_if_it_existed_was_changed_or_replaced_or_has_a_child_in_flight()
    {
        _client.CreateOrFail("/locks");
        _client.Call(OpCode.CreateContainer, new CreateRequest("/locks/foreign", [], Acl.Open, CreateMode.Container));
        foreach (string name in (string[])["acl", "busy", "data", "foreign", "replaced", "unchanged"])
            _client.EnterAndLeave("/locks/" + name);
        _client.SetData("/locks/data", [1]);
        _client.Call(OpCode.SetAcl, new SetAclRequest("/locks/acl", Acl.Open, -1));
        _client.Multi(new(OpCode.Delete, "/locks/replaced", Version: -1), new(OpCode.Create, "/locks/replaced", [], Acl.Open));
        _driver.AutoPersist = false;
        _client.Send(OpCode.Create2, QueueEntries.Request("/locks/busy"));

        _driver.Advance(ReusedWait);
        _driver.Persist();

        Assert.Equal(ErrorCode.Ok, _client.Next().Error);
        Assert.Equal(["acl", "busy", "data", "foreign", "replaced"], _client.Children("/locks").Order(StringComparer.Ordinal));
    }

    [Fact]
    public void A_full_disk_postpones_the_deletions()
    {
        _client.EnterAndLeave("/locks/a");
        _driver.RunIteration(() => _driver.Replica.SetDiskReserve(true));
        _driver.Advance(Wait);
        Assert.Single(_client.Children("/locks"));
        Assert.True(_driver.Replica.NextTickAt > _driver.Now);

        _driver.RunIteration(() => _driver.Replica.SetDiskReserve(false));
        _driver.Advance(0);

        Assert.Empty(_client.Children("/locks"));
    }

    [Fact]
    public void A_tree_that_is_half_full_shortens_the_wait()
    {
        Start(Options with { MaxTreeBytes = 100_000 });
        _client.CreateOrFail("/large", data: new byte[60_000]);
        _client.EnterAndLeave("/locks/a");
        _client.EnterAndLeave("/locks/a");

        _driver.Advance(CleanupPressure.CheckInterval + IdleParents.BatchWait);

        Assert.Empty(_client.Children("/locks"));
    }

    [Fact]
    public void Deletions_are_split_to_fit_into_log_entries()
    {
        Start(Options with { MaxBufferBytes = 4096 });
        for (int i = 0; i < 50; i++)
            _client.EnterAndLeave($"/locks/{i}".PadRight(300, 'n'));

        _driver.Advance(Wait);
        while (_driver.Replica.NextTickAt <= _driver.Now)
            _driver.Advance(0);

        Assert.Empty(_client.Children("/locks"));
        Assert.All(_driver.Log, static entry => Assert.InRange(entry.Length, 0, 4096));
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("", false)]
    [InlineData("/orders/7", true)]
    public void Idle_parents_do_not_cost_a_lock_under_a_small_quota(string below, bool isCleanupPrompt)
    {
        QueueEntryTests.SetQuota(_client, "/locks", 2);

        for (int i = 0; i < 20; i++)
        {
            _client.EnterAndLeave($"/locks/{i}{below}");
            if (isCleanupPrompt)
                _driver.Advance(0);
        }

        _driver.Advance(0);
        Assert.Single(_client.Children("/locks"));
    }

    [Fact]
    public void Parents_whose_deletion_is_in_flight_do_not_cost_a_lock_and_held_locks_still_fill_the_quota()
    {
        QueueEntryTests.SetQuota(_client, "/locks", 2);
        _client.EnterAndLeave("/locks/a");
        _driver.AutoPersist = false;
        _driver.Advance(Wait);
        _client.Send(OpCode.Create2, QueueEntries.Request("/locks/b"));
        _driver.AutoPersist = true;
        _driver.Persist();

        Assert.Equal(ErrorCode.Ok, _client.Next().Error);
        Assert.Equal(ErrorCode.QuotaExceeded, _client.Error(OpCode.Create2, QueueEntries.Request("/locks/b")));
        Assert.Equal(ErrorCode.NoNode, _client.Error(OpCode.Create2, QueueEntries.Request("/locks/c")));
    }

    [Fact]
    public void A_full_quota_is_searched_again_only_after_a_delete_that_can_leave_an_idle_parent()
    {
        QueueEntryTests.SetQuota(_client, "/locks", 4);
        _client.Enter("/locks/a");
        _client.CreateOrFail("/locks/plain");
        Assert.Equal(ErrorCode.QuotaExceeded, _client.Error(OpCode.Create2, QueueEntries.Request("/locks/a")));
        Quota quota = _driver.Replica.State.Quotas.Find("/locks")!;

        _client.Delete("/locks/plain");
        Assert.Equal(0, quota.IdleZnodes);

        _client.Delete("/locks/a/q0000000000");
        Assert.Null(quota.IdleZnodes);
    }

    [Fact]
    public void The_largest_searched_quota_is_searched_although_concurrent_creates_have_exceeded_it()
    {
        QueueEntryTests.SetQuota(_client, "/locks", 10_000);
        for (int i = 0; i < 10; i++)
            _client.Multi([.. Enumerable.Range(0, 999).Select(j => new MultiOperation(OpCode.Create, $"/locks/{i}-{j}", [], Acl.Open))]);
        _driver.AutoPersist = false;
        for (int i = 0; i < 20; i++)
            _client.Send(OpCode.Create2, QueueEntries.Request($"/locks/{i}", lists: false));
        _driver.AutoPersist = true;
        _driver.Persist();
        string[] held = [.. Enumerable.Range(0, 20).Select(_ => _client.Next().Read<EntryResponse>().Path)];
        Array.ForEach(held, path => _client.Delete(path));

        Assert.Equal(ErrorCode.Ok, _client.Error(OpCode.Create2, QueueEntries.Request("/locks/next")));
    }

    [Fact]
    public void The_next_leader_takes_over_the_parents_under_a_quota_and_leaves_the_others_to_its_scan()
    {
        QueueEntryTests.SetQuota(_client, "/locks", 2);
        _client.EnterAndLeave("/locks/a");
        _client.EnterAndLeave("/other/a");

        Start(Options, _driver.Recover());

        _client.Enter("/locks/b");
        _driver.Advance(ReusedWait);
        Assert.Equal(["b"], _client.Children("/locks"));
        Assert.Single(_client.Children("/other"));
        _driver.Advance(Options.ContainerCheckIntervalMilliseconds);
        Assert.Equal(ErrorCode.NoNode, _client.Exists("/other/a").Error);
    }

    [Fact]
    public void A_container_from_before_the_leader_waits_for_the_scan_while_its_quota_has_room()
    {
        QueueEntryTests.SetQuota(_client, "/locks", 10);
        _client.EnterAndLeave("/locks/a");

        Start(Options, _driver.Recover());
        _driver.Advance(ReusedWait);

        Assert.Equal(["a"], _client.Children("/locks"));
    }

    [Fact]
    public void Idle_parents_do_not_exceed_a_soft_quota()
    {
        QueueEntryTests.SetQuota(_client, "/locks", -1);
        _client.SetData(QuotaTable.LimitsOf("/locks"), "count=2,bytes=-1"u8.ToArray());

        for (int i = 0; i < 20; i++)
            _client.EnterAndLeave($"/locks/{i}");
        _driver.Advance(0);

        Assert.DoesNotContain(_driver.Trace, static trace => trace.Kind == TraceKind.QuotaExceeded);
        Assert.Single(_client.Children("/locks"));
    }

    [Fact]
    public void A_full_quota_is_searched_again_after_a_release_and_gives_no_credit_for_a_container_with_data()
    {
        QueueEntryTests.SetQuota(_client, "/locks", 3);
        _client.Call(OpCode.CreateContainer, new CreateRequest("/locks/data", [1], Acl.Open, CreateMode.Container));
        _client.EnterAndLeave("/locks/data");
        string held = _client.Enter("/locks/a").Path;
        _client.Delete(held);
        held = _client.Enter("/locks/a").Path;
        _driver.Advance(0);
        Assert.Equal(ErrorCode.NoNode, _client.Error(OpCode.Create2, QueueEntries.Request("/locks/b")));

        _client.Delete(held);
        _client.EnterAndLeave("/locks/b");
        _driver.Advance(0);

        Assert.Equal(["data", "b"], _client.Children("/locks"));
    }

    [Fact]
    public void A_parent_that_is_held_at_its_check_is_deleted_after_its_release()
    {
        _client.EnterAndLeave("/locks/a");
        string held = _client.Enter("/locks/a").Path;
        _driver.Advance(ReusedWait);

        _client.Delete(held);
        _driver.Advance(ReusedWait);

        Assert.Empty(_client.Children("/locks"));
    }

    [Fact]
    public void The_waits_of_several_levels_do_not_add_up()
    {
        foreach (string name in (string[])["1", "1", "2", "2"])
            _client.EnterAndLeave("/locks/accounts/" + name);

        _driver.Advance(ReusedWait);

        Assert.Empty(_client.Children("/locks"));
    }

    private void Start(ReplicaOptions options, RecoveredState? state = null)
    {
        _driver = new(options, state);
        _client = _driver.Connect(int.MaxValue);
    }
}
