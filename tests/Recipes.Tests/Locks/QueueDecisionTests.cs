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
}
