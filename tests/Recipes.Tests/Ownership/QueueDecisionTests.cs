namespace Coordination.Recipes.Tests;

public sealed class QueueDecisionTests
{
    [Theory]
    [InlineData(true, true, 0, 1, nameof(WaitOutcome.First))]
    [InlineData(true, true, 1, 1, nameof(WaitOutcome.Behind))]
    [InlineData(true, true, 2, 3, nameof(WaitOutcome.First))]
    [InlineData(true, true, 3, 3, nameof(WaitOutcome.Behind))]
    [InlineData(false, true, 0, 1, nameof(WaitOutcome.Gone))]
    [InlineData(true, false, 0, 1, nameof(WaitOutcome.Gone))]
    [InlineData(true, false, 1, 1, nameof(WaitOutcome.Gone))]
    public void Contender_acquires_only_if_its_session_owns_its_znode_and_a_slot_is_free(
        bool isPresent, bool isOwned, int ahead, int places, string expected) =>
        Assert.Equal(expected, ContenderQueue.Decide(new(isPresent, ahead, Nearest: null), places, isOwned).ToString());

    [Fact]
    public void Both_znodes_of_a_downgrading_writer_count_as_holders()
    {
        QueueSnapshot queue = new(["__WRIT__0000000001", "__READ__0000000001", "__WRIT__0000000002"], QueueRules.ReaderWriter());

        Assert.Equal([true, true, false], queue.Entries.Select(entry => queue.Holds(entry)));
    }

    [Fact]
    public void The_first_waiter_is_no_holder()
    {
        QueueSnapshot queue = new(["lock-0000000001", "lock-0000000002"], QueueRules.Mutex());

        Assert.Equal([true, false], queue.Entries.Select(entry => queue.Holds(entry)));
    }

    [Theory]
    [InlineData("b-lock-0000000001", "a-lock-0000000002")]
    [InlineData("a-lock-0000000001", "b-lock-0000000001")]
    public void Contenders_are_ordered_by_number_and_then_by_name_however_the_server_lists_them(string first, string second)
    {
        foreach (string[] listed in (string[][])[[first, second], [second, first]])
        {
            QueueSnapshot queue = new(listed, QueueRules.Mutex());

            Assert.Equal(first, queue.First);
            Assert.Equal([first, second], queue.InOrder().Select(static entry => entry.Name));
        }
    }

    [Fact]
    public void A_contender_whose_znode_was_deleted_is_not_in_the_queue()
    {
        QueueSnapshot queue = new(["lock-0000000002"], QueueRules.Mutex());

        Assert.False(queue.Find("lock-0000000001", 1, QueueRules.Mutex().Kinds[0]).IsPresent);
    }

    [Fact]
    public void Every_foreign_child_is_reported()
    {
        QueueSnapshot queue = new(["__lock__0000000001", "lock-0000000002", "notes"], QueueRules.Mutex());

        Assert.Equal(["__lock__0000000001", "notes"], queue.Foreign);
    }

    [Fact]
    public void A_downgrade_admits_readers_but_not_writers()
    {
        QueueRules rules = QueueRules.ReaderWriter();

        Assert.Equal([false, true], rules.Kinds.Select(rules.DowngradeBlocks));
    }

    [Fact]
    public void Medallion_contenders_have_no_prefix()
    {
        Assert.True(QueueRules.Mutex(ContenderNaming.Medallion).HasUnprefixedNames);
        Assert.True(QueueRules.ReaderWriter(ContenderNaming.Medallion).HasUnprefixedNames);
    }
}
