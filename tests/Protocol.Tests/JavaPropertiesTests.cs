namespace Coordination.Protocol.Tests;

public sealed class JavaPropertiesTests
{
    [Fact]
    public void Properties_are_read_as_Java_reads_them()
    {
        IReadOnlyList<PropertyEntry> entries = JavaProperties.Parse("! c\n\n a\\=b = c\\\n   d\\u0041\\n \r\nlast\\\\=x\nempty\n");
        Assert.Equal([new("a=b", "cdA", 3), new("last\\", "x", 5), new("empty", "", 6)], entries);
    }

    [Theory]
    [InlineData("a=b\\", "b")]
    [InlineData("a=b\\\\", "b\\")]
    [InlineData("a=\\\n\\\n  b", "b")]
    public void A_line_continues_after_an_odd_number_of_backslashes(string text, string value) =>
        Assert.Equal([new("a", value, 1)], JavaProperties.Parse(text));

    [Fact]
    public void Only_carriage_returns_and_line_feeds_end_lines()
    {
        const string value = "1\f2\u00853\u20284\u20295";
        Assert.Equal([new("a", value, 1), new("b", "6", 2), new("c", "7", 3), new("d", "8", 5)], JavaProperties.Parse($"a={value}\rb=6\r\nc=7\n\rd=8"));
    }

    /// <summary>A peer can send half a megabyte of configuration text, and joining its lines one at a time would copy gigabytes.</summary>
    [Fact]
    public void A_hundred_thousand_continuation_lines_are_parsed_with_bounded_allocation()
    {
        string text = "a=" + string.Concat(Enumerable.Repeat("x\\\n", 100_000));
        long before = GC.GetAllocatedBytesForCurrentThread();
        PropertyEntry entry = Assert.Single(JavaProperties.Parse(text));
        Assert.Equal(100_000, entry.Value.Length);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 64 << 20);
    }
}
