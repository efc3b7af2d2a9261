using System.Buffers;
using Coordination.Protocol;

namespace Coordination.Client.Tests;

public sealed class ListingTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(300)]
    [InlineData(5000)]
    public void Every_name_is_returned_exactly_and_in_order(int count)
    {
        // Names that differ only in the middle compete for one slot.
        string[] middles = ["a", "A", "ü", "日本", new('x', 100)];
        string[] names = [.. Enumerable.Range(0, count).Select(i => i % 7 == 0 ? $"{i}" : $"same-start-{middles[i % 5]}{i / 5}-same-end")];

        for (int round = 0; round < 2; round++)
            Assert.Equal(names.Order(StringComparer.Ordinal), Decode(names), StringComparer.Ordinal);
    }

    [Fact]
    public void A_name_that_arrives_again_is_not_allocated_again()
    {
        // Other tests share the slots, so one name repeats at once instead of in a second listing.
        string[] names = [.. Enumerable.Repeat("_c_8b8f9c0e-0000-0000-0000-000000000000-__READ__0000000042", 300)];

        Assert.InRange(Decode(names).Distinct(ReferenceEqualityComparer.Instance).Count(), 1, names.Length / 2);
    }

    private static IReadOnlyList<string> Decode(string[] names)
    {
        var buffer = new ArrayBufferWriter<byte>();
        var writer = new JuteWriter(buffer);
        new GetChildren2Response(names, default).Write(ref writer);
        writer.Flush();
        var reader = new JuteReader(buffer.WrittenSpan);
        return Listing.Read(ref reader).ToChildren("/parent").Names;
    }
}
