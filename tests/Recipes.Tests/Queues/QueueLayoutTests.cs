using System.Text;
using Coordination.Client;

namespace Coordination.Recipes.Tests;

/// <summary>Item names and data must match those that Curator 5.9 and 5.4 write.</summary>
public sealed class QueueLayoutTests
{
    [Theory]
    [InlineData("queue-|a_b_c|", "a/b|c")]
    [InlineData("queue-||", "")]
    public void An_item_name_encodes_the_id(string name, string id) =>
        Assert.Equal(name, QueueItemName.Of(QueueKind.Identified, new(Id: id)));

    [Theory]
    [InlineData("queue-0FFFFFFFF", -1)]
    [InlineData("queue-100000005", 5)]
    [InlineData("queue-080000000", int.MinValue)]
    [InlineData("queue-17FFFFFFF", int.MaxValue)]
    public void An_item_name_encodes_the_priority(string name, int priority) =>
        Assert.Equal(name, QueueItemName.Of(QueueKind.Priority, new(Priority: priority)));

    [Theory]
    [InlineData("queue-|18BCFE56800|", 1700000000000)]
    [InlineData("queue-|000000FF|", 255)]
    public void An_item_name_encodes_the_due_time(string name, long milliseconds) =>
        Assert.Equal(name, QueueItemName.Of(QueueKind.Delay, new(DueAt: DateTimeOffset.FromUnixTimeMilliseconds(milliseconds))));

    [Fact]
    public void A_priority_or_id_that_does_not_match_the_queue_kind_is_rejected()
    {
        Assert.Throws<ArgumentException>(static () => QueueItemName.Of(QueueKind.Fifo, new(Priority: 1)));
        Assert.Throws<ArgumentException>(static () => QueueItemName.Of(QueueKind.Priority, default));
        Assert.Throws<ArgumentException>(static () => QueueItemName.Of(QueueKind.Delay, new(Id: "x")));
    }

    [Fact]
    public void Each_kind_of_queue_sorts_its_items_and_ignores_children_that_are_not_items()
    {
        Assert.Equal(
            ["queue-0000000001", "queue-0000000002"],
            Names(QueueKind.Fifo, "queue-0000000002", "x", "queue-", "queue-0000000001"));
        Assert.Equal(
            ["queue-0800000000000000009", "queue-0FFFFFFFF0000000003", "queue-1000000050000000001", "queue-1000000050000000002"],
            Names(
                QueueKind.Priority,
                "queue-1000000050000000002",
                "queue-0FFFFFFFF0000000003",
                "queue-1000000050000000001",
                "queue-0800000000000000009"));
        Assert.Equal(
            ["queue-0000000007", "queue-|000000FF|0000000001", "queue-|18BCFE56800|0000000000"],
            Names(QueueKind.Delay, "queue-|18BCFE56800|0000000000", "queue-|000000FF|0000000001", "queue-0000000007"));
        Assert.Equal(
            ["queue-|b|0000000000", "queue-|a|0000000001"],
            Names(QueueKind.Identified, "queue-|a|0000000001", "queue-|b|0000000000"));
        Assert.Equal(["qn-0000000001"], Names(QueueKind.Simple, "queue-0000000000", "qn-0000000001"));
        Assert.Equal("queue-|a|", QueueItemName.WithoutSequence("queue-|a|0000000001"));
    }

    [Fact]
    public void The_item_envelope_matches_the_Curator_format()
    {
        Assert.Equal("000100010100000002616202", Convert.ToHexString(QueueEnvelope.Wrap("ab"u8)));
        Assert.Equal(["ab"], Unwrap("000100010100000002616202"));
        Assert.Equal(["c", "d"], Unwrap("00010001010000000163010000000164" + "02"));
        Assert.Equal([""], Unwrap(Convert.ToHexString(QueueEnvelope.Wrap(default))));
    }

    [Theory]
    [InlineData("")]
    [InlineData("000100")]
    [InlineData("00010002010000000261620200")]
    [InlineData("0001000102")]
    [InlineData("0001000101000000026162")]
    [InlineData("00010001017FFFFFFF616202")]
    [InlineData("0001000101FFFFFFFF616202")]
    [InlineData("000100010100000002616203")]
    [InlineData("00010001010000000261620200")]
    public void A_malformed_envelope_is_rejected(string data) => Assert.Throws<UnreadableValueException>(() => Unwrap(data));

    private static IEnumerable<string> Names(QueueKind kind, params string[] names)
    {
        var index = new QueueIndex(kind, new(TimeProvider.System));
        foreach (string name in names)
            index.Add(name);
        while (index.FirstFree is { } first)
        {
            yield return first.Name;
            index.Remove(first.Name);
        }
    }

    private static IEnumerable<string> Unwrap(string data) =>
        QueueEnvelope.Unwrap(new Znode("/q/x", Convert.FromHexString(data), default)).Select(static e => Encoding.UTF8.GetString(e.Span));
}
