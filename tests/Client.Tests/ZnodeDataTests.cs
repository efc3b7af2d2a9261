using System.IO.Compression;
using System.Text.Json.Serialization;
using Coordination.Protocol;

namespace Coordination.Client.Tests;

public sealed class ZnodeDataTests
{
    [Fact]
    public void Gunzip_returns_uncompressed_data_unchanged_and_reverses_Gzip()
    {
        byte[] data = [1, 2, 3];

        Assert.Equal(data, ZnodeData.Gunzip(data).ToArray());
        Assert.Equal(data, ZnodeData.Gunzip(ZnodeData.Gzip(data)).ToArray());
        Assert.True(ZnodeData.Gunzip(default).IsEmpty);
    }

    [Fact]
    public void Gunzip_rejects_data_that_expands_beyond_the_limit()
    {
        ReadOnlyMemory<byte> bomb = ZnodeData.Gzip(new byte[ZnodeData.MostUnpacked + 1]);

        Assert.True(bomb.Length < 100_000);
        Assert.Throws<InvalidDataException>(() => ZnodeData.Gunzip(bomb));
    }

    [Fact]
    public void Gunzip_rejects_truncated_data()
    {
        ReadOnlyMemory<byte> packed = ZnodeData.Gzip("hello, hello, hello"u8.ToArray());

        for (int length = 2; length < packed.Length; length++)
            Assert.Throws<InvalidDataException>(() => ZnodeData.Gunzip(packed[..length]));
        Assert.True(ZnodeData.Gunzip(ZnodeData.Gzip(default)).IsEmpty);
    }

    [Theory]
    [InlineData("{")]
    [InlineData("[1]")]
    [InlineData("\u001f\u008b")]
    public void Reading_an_invalid_value_throws_and_names_the_znode(string text)
    {
        var znode = new Znode("/price", text.Select(static c => (byte)c).ToArray(), default);

        var error = Assert.Throws<InvalidDataException>(() => znode.Read(PriceJson.Default.Price));

        Assert.Contains("/price", error.Message, StringComparison.Ordinal);
        Assert.Null(new Znode("/price", default, default).Read(PriceJson.Default.Price));
    }

    [Fact]
    public void A_JSON_value_rejected_by_the_target_types_constructor_throws_InvalidDataException()
    {
        var znode = new Znode("/stock", """{"Amount":-1}"""u8.ToArray(), default);

        var error = Assert.Throws<InvalidDataException>(() => znode.Read(StockJson.Default.Stock));

        Assert.IsType<ArgumentOutOfRangeException>(error.InnerException);
    }
}

internal sealed record Stock
{
    public Stock(int amount)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(amount);
        Amount = amount;
    }

    public int Amount { get; }
}

[JsonSerializable(typeof(Stock))]
internal sealed partial class StockJson : JsonSerializerContext;
